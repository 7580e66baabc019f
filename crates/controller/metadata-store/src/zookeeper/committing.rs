//! Pipelines commits to ZooKeeper and reports their results.
//!
//! Each write expects the version of `/highwater/commit` that the previous write produces, so one
//! failure also fails all later writes. After a disconnect, that znode shows which writes
//! succeeded.

use bytes::Bytes;
use environment::{Answer, EnsembleError, Operation, Write};
use types::{Now, Offset};

use super::asking::Asked;
use super::lead::{Flying, Origin};
use super::{Role, Zookeeper};
use crate::{CommittedBatch, Effects, StoreEvent};

/// Maximum number of in-flight writes.
// RENAME FLIGHT_MAX IN_FLIGHT_MAX
const FLIGHT_MAX: usize = 8;

impl Zookeeper {
    /// Sends queued writes until the in-flight limit is reached.
    // RENAME pump send_queued_writes
    pub(super) fn pump(&mut self, now: Now, effects: &mut Effects) {
        loop {
            let Role::Active(lead) = &mut self.role else {
                return;
            };
            if !self.connected || lead.ending || lead.is_in_doubt || lead.flight.len() >= FLIGHT_MAX
            {
                break;
            }
            let planned = lead.plan(now);
            effects.events.append(&mut lead.broken);
            let Some(sent) = planned else { break };
            self.send(sent, effects);
        }
        self.end_when_answered(now, effects);
    }

    fn send(&mut self, sent: Flying, effects: &mut Effects) {
        for path in sent.folders {
            let create = Write::Create {
                path: path.clone(),
                data: Bytes::new(),
                ephemeral: false,
            };
            self.ask(Asked::Folder(path), Operation::Write(vec![create]), effects);
        }
        let purpose = Asked::Commit(sent.sequence);
        self.ask(purpose, Operation::Write(sent.writes), effects);
    }

    pub(super) fn on_committed(
        &mut self,
        now: Now,
        sequence: u64,
        result: Result<Answer, EnsembleError>,
        effects: &mut Effects,
    ) {
        let Role::Active(lead) = &mut self.role else {
            return;
        };
        match result {
            Ok(_) => self.confirm(sequence, effects),
            Err(error) => {
                if !lead.ending {
                    match lead.changed_by_others(sequence, &error) {
                        Some(path) => tracing::warn!(
                            "another program changed the znode {path} at the same time as this controller: reloading the metadata"
                        ),
                        None => tracing::warn!(
                            "ZooKeeper rejected a write, because another controller is active: {error}. This node stops being the \
                             active controller"
                        ),
                    }
                }
                // All later writes depend on this one, so they fail too.
                lead.ending = true;
                lead.ground();
            }
        }
        self.pump(now, effects);
    }

    /// Reports all in-flight writes up to and including `sequence` as committed.
    // RENAME confirm confirm_writes
    fn confirm(&mut self, sequence: u64, effects: &mut Effects) {
        let Role::Active(lead) = &mut self.role else {
            return;
        };
        while lead
            .flight
            .front()
            .is_some_and(|sent| sent.sequence <= sequence)
        {
            let Some(sent) = lead.flight.pop_front() else {
                return;
            };
            if sent.records.is_empty() {
                continue;
            }
            let count = sent.records.len();
            let last_offset = sent.base_offset + (i64::try_from(count).unwrap_or(i64::MAX) - 1);
            let batch = CommittedBatch {
                base_offset: sent.base_offset,
                last_offset,
                epoch: lead.term.epoch,
                written_at: sent.written_at,
                records: sent.records,
            };
            lead.log.append(&batch);
            effects.events.push(StoreEvent::Batch(batch));
            if sent.origin == Origin::External {
                continue;
            }
            let is_unfinished = sent.assigned.is_some();
            effects
                .events
                .extend(lead.reported(count, last_offset, is_unfinished));
        }
    }

    /// Resolves the writes that were in flight when the connection was lost. `last` is the last
    /// commit that ZooKeeper has. Later writes were not applied and can no longer arrive over the
    /// old connection, so it is safe to resend them.
    // RENAME resolve_doubt resolve_in_doubt_writes
    pub(super) fn resolve_doubt(
        &mut self,
        now: Now,
        last: Option<(types::ControllerEpoch, u64)>,
        effects: &mut Effects,
    ) {
        let Role::Active(lead) = &mut self.role else {
            return;
        };
        if !std::mem::take(&mut lead.is_in_doubt) {
            return;
        }
        match last {
            Some((epoch, sequence)) if epoch == lead.term.epoch => self.confirm(sequence, effects),
            // A newer controller has overwritten this node's last commit.
            _ => return self.lose(now, effects),
        }
        let Role::Active(lead) = &mut self.role else {
            return;
        };
        if lead.ending {
            lead.ground();
        } else {
            let again: Vec<_> = lead.flight.iter().cloned().collect();
            for sent in again {
                self.send(sent, effects);
            }
            self.look_at_all_shared(effects);
        }
        self.pump(now, effects);
    }

    /// Returns the end offset of the served metadata log, or `None` if this node is not active.
    pub(super) fn log_end(&self) -> Option<Offset> {
        match &self.role {
            Role::Active(lead) => Some(lead.log.end()),
            _ => None,
        }
    }
}
