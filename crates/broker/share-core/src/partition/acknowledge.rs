//! Applies a member's acknowledgements: either all of them, or none.

use std::fmt;
use std::ops::Range;

use types::{Instant, Offset};

use super::window::Delivery;
use super::{DeliverySettings, SharePartition, released, undeliverable};
use crate::DeliveryState;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AcknowledgeType {
    /// The offset has no record, for example because of compaction.
    Gap,
    Accept,
    Release,
    Reject,
    /// Restarts the lock's timeout (KIP-1222).
    Renew,
}

impl AcknowledgeType {
    fn from_code(code: i8) -> Option<Self> {
        let types = [
            Self::Gap,
            Self::Accept,
            Self::Release,
            Self::Reject,
            Self::Renew,
        ];
        types.get(usize::try_from(code).ok()?).copied()
    }
}

/// The outcome of consecutive records.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Acknowledgement {
    pub offsets: Range<Offset>,
    pub kind: AcknowledgeType,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AcknowledgeError {
    /// The batches of the request are invalid, for the given reason.
    Malformed(&'static str),
    /// The offset has not been delivered yet.
    NotDelivered(Offset),
    /// The member does not hold the offset, or acknowledges it twice.
    NotHeld(Offset),
    RenewalDisabled,
}

impl fmt::Display for AcknowledgeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Malformed(reason) => write!(f, "The acknowledgements are invalid: {reason}"),
            Self::NotDelivered(offset) => write!(f, "Offset {offset} has not been delivered"),
            Self::NotHeld(offset) => write!(
                f,
                "The member does not hold offset {offset}. If its lock has expired, acknowledge \
                 or renew sooner, or raise share.record.lock.duration.ms of the group"
            ),
            Self::RenewalDisabled => f.write_str(
                "The group does not allow renewing locks; set share.renew.acknowledge.enable=true",
            ),
        }
    }
}

impl Acknowledgement {
    /// Converts the batches of a request. Each has its first and last offset, and either one type
    /// code or one for each offset. `may_renew` is the request's `IsRenewAck` flag.
    pub fn parse<'a>(
        batches: impl Iterator<Item = (i64, i64, &'a [i8])>,
        may_renew: bool,
    ) -> Result<Vec<Self>, AcknowledgeError> {
        use AcknowledgeError::Malformed;
        let mut parsed: Vec<Self> = Vec::new();
        let mut previous_last = -1;
        for (first, last, codes) in batches {
            if first > last || last == i64::MAX {
                return Err(Malformed("a batch ends before its first offset"));
            }
            if first < previous_last {
                return Err(Malformed(
                    "the batches overlap or are not in ascending order",
                ));
            }
            let count = last.saturating_sub(first).saturating_add(1);
            if codes.len() != 1 && i64::try_from(codes.len()) != Ok(count) {
                return Err(Malformed("a batch needs one type, or one for each offset"));
            }
            previous_last = last;
            let mut start = Offset(first);
            for same in codes.chunk_by(i8::eq) {
                let kind = AcknowledgeType::from_code(same[0]);
                let kind = kind.ok_or(Malformed("the type must be between 0 and 4"))?;
                if kind == AcknowledgeType::Renew && !may_renew {
                    return Err(Malformed("renewing requires IsRenewAck and version 2"));
                }
                let end = match same.len() == codes.len() {
                    true => Offset(last + 1),
                    false => start + i64::try_from(same.len()).unwrap_or(0),
                };
                let offsets = std::mem::replace(&mut start, end)..end;
                parsed.push(Self { offsets, kind });
            }
        }
        Ok(parsed)
    }
}

impl SharePartition {
    /// Applies acknowledgements, which are confirmed once [`Self::pending_write`] has completed. As
    /// in Kafka, offsets below the start offset are ignored.
    pub fn acknowledge(
        &mut self,
        member: &str,
        acknowledgements: &[Acknowledgement],
        settings: &DeliverySettings,
        now: Instant,
    ) -> Result<(), AcknowledgeError> {
        let mut previous_end = Offset::ZERO;
        for acknowledgement in acknowledgements {
            let range = &acknowledgement.offsets;
            if range.end <= self.window.start() {
                continue;
            }
            if range.start.max(self.window.start()) < previous_end {
                return Err(AcknowledgeError::NotHeld(range.start));
            }
            previous_end = range.end;
            self.check_held(member, range)?;
            if acknowledgement.kind == AcknowledgeType::Renew && !settings.allows_renewal {
                return Err(AcknowledgeError::RenewalDisabled);
            }
        }
        for Acknowledgement { offsets, kind } in acknowledgements {
            let completed = |delivery: &Delivery, state| Delivery {
                state,
                count: delivery.count,
                ..Delivery::NEW
            };
            let offsets = offsets.clone();
            match kind {
                AcknowledgeType::Gap => {
                    self.update(offsets, |it| Some(completed(it, DeliveryState::Archived)));
                }
                AcknowledgeType::Accept => {
                    self.update(offsets, |it| {
                        Some(completed(it, DeliveryState::Acknowledged))
                    });
                }
                AcknowledgeType::Release => self.update(offsets, |it| Some(released(it, settings))),
                AcknowledgeType::Reject => self.update(offsets, |it| {
                    Some(Delivery {
                        was_rejected: settings.has_dead_letter_topic,
                        ..undeliverable(it, settings)
                    })
                }),
                AcknowledgeType::Renew => self.renew(offsets, now + settings.lock_duration),
            }
        }
        Ok(())
    }

    fn check_held(&self, member: &str, range: &Range<Offset>) -> Result<(), AcknowledgeError> {
        if self.window.start() == self.window.end() {
            return Err(AcknowledgeError::NotHeld(Offset(range.end.0 - 1)));
        }
        if range.end > self.window.end() {
            return Err(AcknowledgeError::NotDelivered(Offset(range.end.0 - 1)));
        }
        let mut runs = self.window.within(range.clone());
        match runs.find(|(_, delivery)| !delivery.is_held_by(member)) {
            Some((run, _)) => Err(AcknowledgeError::NotHeld(run.start)),
            None => Ok(()),
        }
    }

    fn renew(&mut self, offsets: Range<Offset>, expires_at: Instant) {
        let runs = self.window.within(offsets);
        for (range, mut delivery) in runs.map(|(at, it)| (at, it.clone())).collect::<Vec<_>>() {
            if let Some(lock) = &mut delivery.lock {
                lock.expires_at = expires_at;
            }
            self.window.set(range, delivery);
        }
        self.next_expiry = self.next_expiry.min(expires_at);
    }
}
