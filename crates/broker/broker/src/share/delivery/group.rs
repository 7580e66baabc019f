//! The state of one share group on this broker, and the loop that makes its requests progress.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use metadata::{Image, Position};
use replicas::runtime::context::Context;
use settings::DeliveryConfig;
use share_core::{DeliverySettings, StateUpdate};
use types::{Instant, LeaderEpoch};

use super::dead_letters::DeadLetterJob;
use super::partitions::Slot;
use super::response::PendingRequest;
use super::sessions::Session;
use crate::share::calls::{ReadState, StateReader, WriteState};
use crate::share::{PartitionKey, Shares};

/// The `share.version` that adds dead-letter topics (KIP-1191).
const DEAD_LETTER_VERSION: i16 = 2;

pub(super) struct Group {
    pub(super) id: Arc<str>,
    pub(super) sessions: BTreeMap<Arc<str>, Session>,
    pub(super) partitions: BTreeMap<PartitionKey, Slot>,
    /// The waiting requests. The oldest gets new records first.
    pub(super) requests: VecDeque<PendingRequest>,
    /// The partitions that have changed since the last [`Group::advance`].
    pub(super) changed: BTreeSet<PartitionKey>,
    /// No lock expires before this time.
    pub(super) next_expiry: Instant,
    timer: Instant,
    /// The group's settings, and the metadata that they come from.
    config: Option<(Position, Arc<DeliveryConfig>)>,
    /// Set when the group leaves the registry. A thread that has looked it up earlier starts again.
    pub(super) is_removed: bool,
}

/// The inputs and outputs of one event, while its group is locked.
pub(super) struct Turn<'a, 'c> {
    pub(super) shares: &'a Arc<Shares>,
    pub(super) cx: &'a mut Context<'c>,
    pub(super) image: Arc<Image>,
    pub(super) config: Arc<DeliveryConfig>,
    pub(super) settings: DeliverySettings,
    /// The serial number of each slot that has a read or write in this turn.
    pub(super) serials: BTreeMap<PartitionKey, u64>,
    pub(super) reads: BTreeMap<PartitionKey, StateReader>,
    pub(super) writes: BTreeMap<PartitionKey, (i32, LeaderEpoch, StateUpdate)>,
    pub(super) dead_letters: Vec<DeadLetterJob>,
}

impl Group {
    pub(super) fn new(id: Arc<str>) -> Self {
        Self {
            id,
            sessions: BTreeMap::new(),
            partitions: BTreeMap::new(),
            requests: VecDeque::new(),
            changed: BTreeSet::new(),
            next_expiry: Instant::NEVER,
            timer: Instant::NEVER,
            config: None,
            is_removed: false,
        }
    }

    pub(super) fn begin_turn<'a, 'c>(
        &mut self,
        shares: &'a Arc<Shares>,
        cx: &'a mut Context<'c>,
    ) -> Turn<'a, 'c> {
        let image = shares.shared.image.load_full();
        self.config
            .take_if(|(position, _)| *position != image.position());
        let (_, config) = self.config.get_or_insert_with(|| {
            let overrides = image.group_config(&self.id);
            let defaults = &shares.shared.config.share_group;
            let mut config = defaults.delivery(|key| overrides?.get(key).map(|it| &**it));
            if image.feature_level(metadata::SHARE_VERSION) < DEAD_LETTER_VERSION {
                config.dead_letter_topic = None;
            }
            (image.position(), Arc::new(config))
        });
        let mut turn = Turn {
            shares,
            cx,
            image,
            config: Arc::clone(config),
            settings: DeliverySettings {
                lock_duration: config.lock_duration,
                delivery_count_max: config.delivery_count_max,
                in_flight_max: config.in_flight_max,
                allows_renewal: config.allows_renewal,
                has_dead_letter_topic: config.dead_letter_topic.is_some(),
            },
            serials: BTreeMap::new(),
            reads: BTreeMap::new(),
            writes: BTreeMap::new(),
            dead_letters: Vec::new(),
        };
        self.expire_locks(&mut turn);
        turn
    }

    pub(super) fn is_unused(&self) -> bool {
        self.sessions.is_empty() && self.requests.is_empty() && self.partitions.is_empty()
    }

    /// Completes the requests that can be completed, starts the writes that are due and sets the
    /// group's timer.
    pub(super) fn advance(&mut self, turn: &mut Turn<'_, '_>) {
        let mut deadline = Instant::NEVER;
        for _ in 0..self.requests.len() {
            let Some(mut request) = self.requests.pop_front() else {
                break;
            };
            if self.try_complete(&mut request, turn) {
                request.respond(turn);
            } else {
                deadline = deadline.min(request.deadline());
                self.requests.push_back(request);
            }
        }
        for key in std::mem::take(&mut self.changed) {
            self.start_background_work(key, turn);
        }
        if self.sessions.is_empty() && self.requests.is_empty() {
            self.partitions.retain(|_, slot| !slot.is_idle());
        }
        let deadline = deadline.min(self.next_expiry);
        if deadline < self.timer && !self.is_unused() {
            self.timer = deadline;
            let id = Arc::clone(&self.id);
            turn.shares.run_at(turn.cx, deadline, move |shares, cx| {
                shares.with_group(cx, &id, |group, _| {
                    if group.timer == deadline {
                        group.timer = Instant::NEVER;
                    }
                });
            });
        }
    }

    fn try_complete(&mut self, request: &mut PendingRequest, turn: &mut Turn<'_, '_>) -> bool {
        if !request.awaited_writes.is_empty() {
            return false;
        }
        let Some(fetch) = &mut request.fetch else {
            return true;
        };
        let is_due = std::mem::take(&mut fetch.is_due)
            || fetch.deadline <= turn.cx.now.instant
            || self
                .changed
                .iter()
                .any(|it| fetch.partitions.binary_search(it).is_ok());
        is_due && self.fetch(request, turn)
    }
}

impl Turn<'_, '_> {
    /// Sends the requests that the turn has collected. The group must not be locked.
    pub(super) fn send_requests(self, group: &Arc<str>) {
        let Self {
            shares,
            cx,
            serials,
            reads,
            writes,
            ..
        } = self;
        if !reads.is_empty() {
            let (id, serials) = (Arc::clone(group), serials.clone());
            shares.send_each::<ReadState>(cx, group, reads, move |shares, cx, results| {
                shares.with_group(cx, &id, |group, turn| {
                    for (key, result) in results {
                        group.on_loaded(key, serials[&key], result, turn);
                    }
                });
            });
        }
        if !writes.is_empty() {
            let id = Arc::clone(group);
            shares.send_each::<WriteState>(cx, group, writes, move |shares, cx, results| {
                shares.with_group(cx, &id, |group, _| {
                    for (key, result) in results {
                        group.on_written(key, serials[&key], result);
                    }
                });
            });
        }
        for job in self.dead_letters {
            job.start(shares, cx);
        }
    }
}
