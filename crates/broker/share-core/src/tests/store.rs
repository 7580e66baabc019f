//! Fencing, duplicates and pruning in the share coordinator.

use std::sync::Arc;
use std::time::Duration;

use coordinator_core::{AppendedBatch, Coordinator, Log, Shard, Step, Ticket, WriteFailure};
use types::{Instant, LeaderEpoch, Now, Offset, PartitionIndex, Timestamp, TopicId};

use crate::*;

const SETTINGS: StoreSettings = StoreSettings {
    updates_per_snapshot: 3,
    prune_interval: Duration::from_nanos(10),
};
const NOW: Now = Now {
    instant: Instant(0),
    wall: Timestamp(1),
};

struct EveryTopic(usize);

impl ClusterTopics for EveryTopic {
    fn partition_count(&self, _: TopicId) -> usize {
        self.0
    }
}

#[derive(Default)]
struct MemoryLog {
    records: Vec<StateRecord>,
    is_stalled: bool,
}

impl Log<ShareStates> for MemoryLog {
    fn append(&mut self, records: &[StateRecord]) -> Result<AppendedBatch, WriteFailure> {
        self.records.extend_from_slice(records);
        Ok(AppendedBatch {
            end_offset: Offset(self.records.len() as i64),
            is_committed: !self.is_stalled,
        })
    }
}

struct Fixture(Coordinator<ShareStates>, MemoryLog);

fn key() -> ShareKey {
    ShareKey {
        group: "g".into(),
        topic: TopicId::from_u128(7),
        partition: PartitionIndex(0),
    }
}

impl Fixture {
    fn load(records: &[StateRecord]) -> Self {
        let mut states = ShareStates::new(SETTINGS);
        records
            .iter()
            .for_each(|record| states.replay(record, None));
        states.set_topics(Arc::new(EveryTopic(1)));
        let mut fixture = Self(
            Coordinator::new(states, Duration::from_secs(5)),
            MemoryLog::default(),
        );
        fixture
            .0
            .execute(NOW, &mut fixture.1, ShareStates::on_loaded);
        fixture
    }

    fn initialized() -> Self {
        let mut fixture = Self::load(&[]);
        fixture
            .run(|it, step| it.initialize(key(), 2, Offset::NONE, LeaderEpoch(0), step))
            .unwrap();
        fixture
    }

    fn run(
        &mut self,
        act: impl FnOnce(&mut ShareStates, &mut Step<'_, ShareStates>) -> StateResult,
    ) -> StateResult {
        let mut responses = self.0.execute(NOW, &mut self.1, |states, step| {
            let result = act(states, step);
            step.respond(Ticket(1), result);
        });
        responses.remove(0).1
    }

    fn write(
        &mut self,
        epochs: (i32, i32),
        start: i64,
        batch: (i64, i64, DeliveryState, i16),
    ) -> StateResult {
        let (first, last, state, delivery_count) = batch;
        let batches = vec![StateBatch {
            first: Offset(first),
            last: Offset(last),
            state,
            delivery_count,
        }];
        let update = StateUpdate {
            start_offset: Offset(start),
            complete_count: 0,
            batches,
        };
        self.run(|it, step| it.write(key(), (epochs.0, LeaderEpoch(epochs.1)), update, step))
    }

    fn read(&mut self, epoch: i32) -> (i64, Vec<(i64, i64, DeliveryState)>) {
        let state = self
            .run(|it, step| it.read(key(), LeaderEpoch(epoch), &[], step))
            .unwrap()
            .unwrap();
        let batches = state
            .batches
            .iter()
            .map(|it| (it.first.0, it.last.0, it.state));
        (state.start_offset.0, batches.collect())
    }
}

const ACCEPTED: (i64, i64, DeliveryState, i16) = (12, 14, DeliveryState::Acknowledged, 1);

#[test]
fn earlier_leaders_and_states_are_fenced() {
    let mut fixture = Fixture::initialized();
    fixture.read(4);
    let mut fixture = Fixture::load(&fixture.1.records);
    assert_eq!(
        fixture.write((2, 3), 10, ACCEPTED),
        Err(StateError::FencedLeaderEpoch)
    );
    fixture
        .run(|it, step| it.initialize(key(), 3, Offset(0), LeaderEpoch(0), step))
        .unwrap();
    assert_eq!(
        fixture.write((2, 4), 10, ACCEPTED),
        Err(StateError::FencedStateEpoch)
    );
    assert_eq!(fixture.read(4), (0, vec![]));
}

#[test]
fn delayed_requests_undo_nothing() {
    use DeliveryState::{Acknowledged, Available};
    let mut fixture = Fixture::initialized();
    fixture.write((2, 0), 10, ACCEPTED).unwrap();
    fixture.write((2, 0), 5, (5, 20, Available, 3)).unwrap();
    fixture
        .run(|it, step| it.initialize(key(), 2, Offset::NONE, LeaderEpoch(0), step))
        .unwrap();
    let expected = vec![
        (10, 11, Available),
        (12, 14, Acknowledged),
        (15, 20, Available),
    ];
    assert_eq!(Fixture::load(&fixture.1.records).read(0), (10, expected));
}

#[test]
fn records_are_obsolete_only_after_the_snapshots_are_committed() {
    let mut fixture = Fixture::initialized();
    (0..8).for_each(|start| drop(fixture.write((2, 0), start, ACCEPTED).unwrap()));
    let Fixture(coordinator, log) = &mut fixture;
    coordinator.tick(
        Now {
            instant: Instant(10),
            ..NOW
        },
        log,
    );
    log.is_stalled = true;
    coordinator.execute(NOW, log, |states, step| {
        assert!(states.take_prune_request());
        states.write_snapshots(Offset(9), step);
    });
    assert!(!coordinator.shard().has_work());
    coordinator.on_high_watermark(NOW, Offset(10), log);
    coordinator.execute(NOW, log, |it, _| {
        assert_eq!(it.take_obsolete_end(), Some(Offset(9)))
    });
    let expected = (7, vec![(12, 14, DeliveryState::Acknowledged)]);
    assert_eq!(Fixture::load(&log.records[9..]).read(0), expected);
}

#[test]
fn state_of_deleted_topic_is_removed_at_second_check() {
    let mut fixture = Fixture::initialized();
    fixture.0.execute(NOW, &mut fixture.1, |states, _| {
        states.set_topics(Arc::new(EveryTopic(0)))
    });
    for (instant, is_removed) in [(Instant(10), false), (Instant(20), true)] {
        fixture.0.tick(Now { instant, ..NOW }, &mut fixture.1);
        assert_eq!(
            fixture.1.records.last() == Some(&StateRecord::Snapshot(key(), None)),
            is_removed
        );
    }
}

#[test]
fn repeated_initialization_keeps_the_progress() {
    let mut fixture = Fixture::load(&[]);
    let initialize = |fixture: &mut Fixture, offset| {
        fixture
            .run(|it, step| it.initialize(key(), 2, Offset(offset), LeaderEpoch(0), step))
            .unwrap();
        fixture.read(0).0
    };
    // Kafka's group coordinator uses one epoch for consecutive resets.
    assert_eq!([0, 7, 0].map(|it| initialize(&mut fixture, it)), [0, 7, 0]);
    for start in 1..10 {
        fixture.write((2, 0), start, ACCEPTED).unwrap();
    }
    assert_eq!(initialize(&mut fixture, 0), 9);
}

/// Reads as the leader of epoch 5, whose log has epoch 3 from `start` on. Then reloads the shard.
fn read_with_epoch_at(mut fixture: Fixture, start: i64) -> Fixture {
    let epochs = [(1, 0), (3, start), (5, 100)].map(|it| (LeaderEpoch(it.0), Offset(it.1)));
    fixture
        .run(|it, step| it.read(key(), LeaderEpoch(5), &epochs, step))
        .unwrap();
    Fixture::load(&fixture.1.records)
}

#[test]
fn state_of_records_that_the_log_has_lost_is_discarded() {
    let state = DeliveryState::Archiving;
    for (end, expected) in [
        (4, (4, vec![])),
        (13, (10, vec![(12, 12, state)])),
        (15, (10, vec![(12, 14, state)])),
    ] {
        let mut fixture = Fixture::initialized();
        fixture.write((2, 1), 10, (12, 14, state, 1)).unwrap();
        // A leader that sends no epochs does not hide the loss from its successor.
        fixture.read(4);
        let mut fixture = read_with_epoch_at(fixture, end);
        assert_eq!(
            fixture.write((2, 4), 20, ACCEPTED),
            Err(StateError::FencedLeaderEpoch)
        );
        assert_eq!(fixture.read(5), expected);
    }
}

#[test]
fn reset_offsets_and_progress_in_later_epochs_are_kept() {
    let mut fixture = Fixture::initialized();
    fixture.read(1);
    fixture.write((2, 3), 10, ACCEPTED).unwrap();
    assert_eq!(read_with_epoch_at(fixture, 4).read(5).0, 10);

    let mut fixture = Fixture::initialized();
    fixture.write((2, 1), 10, ACCEPTED).unwrap();
    fixture
        .run(|it, step| it.initialize(key(), 3, Offset(50), LeaderEpoch(5), step))
        .unwrap();
    assert_eq!(read_with_epoch_at(fixture, 4).read(5).0, 50);
}
