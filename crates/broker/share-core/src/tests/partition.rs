//! Acquiring, acknowledging and expiring records.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use types::{Instant, Offset};

use crate::AcknowledgeType::{Accept, Reject, Release, Renew};
use crate::state::merge_batches;
use crate::*;

const SETTINGS: DeliverySettings = DeliverySettings {
    lock_duration: Duration::from_nanos(100),
    delivery_count_max: 5,
    in_flight_max: 100,
    allows_renewal: true,
    has_dead_letter_topic: false,
};

/// A share partition on a log whose batches have ten offsets each, unless a test replaces them.
struct Fixture {
    partition: SharePartition,
    log: Vec<LogBatch>,
    settings: DeliverySettings,
    now: Instant,
}

fn offsets(range: Range<i64>) -> Range<Offset> {
    Offset(range.start)..Offset(range.end)
}

fn batch(range: Range<i64>, is_deliverable: bool) -> LogBatch {
    LogBatch {
        offsets: offsets(range),
        is_deliverable,
    }
}

impl Fixture {
    fn new(records: i64) -> Self {
        Self {
            partition: SharePartition::load(Offset::ZERO, Vec::new(), &SETTINGS),
            log: (0..records / 10)
                .map(|it| batch(it * 10..it * 10 + 10, true))
                .collect(),
            settings: SETTINGS,
            now: Instant(0),
        }
    }

    fn fetch(&mut self, member: &str, records_max: i64, is_exact: bool) -> Vec<(i64, i64, i16)> {
        let Some(wanted) = self.partition.next_range(records_max, &self.settings) else {
            return Vec::new();
        };
        let mut batches = Vec::new();
        for batch in self.log.iter().filter(|it| it.offsets.end > wanted.start) {
            batches.push(batch.clone());
            if batch.offsets.end >= wanted.end {
                break;
            }
        }
        let end = batches.last().map_or(wanted.start, |it| it.offsets.end);
        let limits = AcquireLimits {
            records_max,
            is_exact,
        };
        let read = (wanted.start..end, &*batches);
        let acquired =
            self.partition
                .acquire(&member.into(), read, limits, &self.settings, self.now);
        acquired
            .iter()
            .map(|it| (it.first.0, it.last.0, it.delivery_count))
            .collect()
    }

    fn ack(
        &mut self,
        member: &str,
        acks: &[(Range<i64>, AcknowledgeType)],
    ) -> Result<(), AcknowledgeError> {
        let acks = acks.iter().cloned();
        let acks: Vec<_> = acks
            .map(|(range, kind)| Acknowledgement {
                offsets: offsets(range),
                kind,
            })
            .collect();
        self.partition
            .acknowledge(member, &acks, &self.settings, self.now)
    }

    fn advance(&mut self, nanos: u64) {
        self.now = Instant(self.now.0 + nanos);
        self.partition.expire_locks(self.now, &self.settings);
    }
}

#[test]
fn acquire_modes_differ_at_batch_boundaries() {
    let mut fixture = Fixture::new(50);
    assert_eq!(fixture.fetch("a", 15, false), [(0, 19, 1)]);
    assert_eq!(fixture.fetch("b", 15, true), [(20, 34, 1)]);
    assert_eq!(fixture.fetch("c", 100, true), [(35, 49, 1)]);
    assert_eq!(fixture.fetch("c", 100, true), []);
}

#[test]
fn full_window_only_redelivers() {
    let mut fixture = Fixture::new(300);
    assert_eq!(fixture.fetch("a", 500, false), [(0, 99, 1)]);
    fixture.ack("a", &[(1..100, Accept)]).unwrap();
    assert_eq!(fixture.fetch("b", 500, false), []);
    fixture.ack("a", &[(0..1, Release)]).unwrap();
    assert_eq!(fixture.fetch("b", 500, false), [(0, 0, 2)]);
    fixture.ack("b", &[(0..1, Accept)]).unwrap();
    assert_eq!(fixture.fetch("b", 500, false), [(100, 199, 1)]);
}

#[test]
fn invalid_acknowledgement_changes_nothing() {
    let mut fixture = Fixture::new(20);
    fixture.fetch("a", 10, true);
    fixture.fetch("b", 5, true);
    for (acks, error) in [
        (
            [(0..5, Accept), (9..11, Accept)],
            AcknowledgeError::NotHeld(Offset(10)),
        ),
        (
            [(0..5, Accept), (4..6, Release)],
            AcknowledgeError::NotHeld(Offset(4)),
        ),
        (
            [(0..5, Accept), (15..16, Accept)],
            AcknowledgeError::NotDelivered(Offset(15)),
        ),
    ] {
        assert_eq!(fixture.ack("a", &acks), Err(error));
        assert_eq!(fixture.partition.pending_write(), None);
    }
}

#[test]
fn malformed_batches_are_rejected() {
    let parse =
        |batches: &[(i64, i64, &[i8])]| Acknowledgement::parse(batches.iter().copied(), false);
    for batches in [
        &[(5, 4, &[1_i8][..])][..],
        &[(0, 5, &[1]), (3, 7, &[1])],
        &[(0, 5, &[])],
        &[(0, 5, &[1, 2])],
        &[(0, 0, &[5])],
        &[(0, 0, &[4])],
        &[(0, i64::MAX, &[1])],
    ] {
        assert!(
            matches!(parse(batches), Err(AcknowledgeError::Malformed(_))),
            "{batches:?}"
        );
    }
    let parsed = parse(&[(3, 6, &[1, 1, 3, 1])]).unwrap();
    let parsed: Vec<_> = parsed.into_iter().map(|it| (it.offsets, it.kind)).collect();
    assert_eq!(
        parsed,
        [
            (offsets(3..5), Accept),
            (offsets(5..6), Reject),
            (offsets(6..7), Accept)
        ]
    );
}

#[test]
fn lock_expires_unless_renewed() {
    let mut fixture = Fixture::new(10);
    fixture.fetch("a", 10, true);
    fixture.advance(60);
    fixture.ack("a", &[(0..4, Renew)]).unwrap();
    fixture.advance(60);
    assert_eq!(fixture.fetch("b", 10, true), [(4, 9, 2)]);
    fixture.settings.allows_renewal = false;
    assert_eq!(
        fixture.ack("a", &[(0..4, Renew)]),
        Err(AcknowledgeError::RenewalDisabled)
    );
    fixture.advance(60);
    assert_eq!(fixture.fetch("b", 10, true), [(0, 3, 2)]);
}

#[test]
fn poison_record_does_not_exhaust_its_neighbours() {
    let mut fixture = Fixture::new(100);
    fixture.settings.has_dead_letter_topic = true;
    while let [(first, last, _), ..] = fixture.fetch("a", 100, false)[..] {
        if !(first..=last).contains(&37) {
            fixture.ack("a", &[(first..last + 1, Accept)]).unwrap();
        }
        fixture.advance(100);
    }
    let letters = fixture.partition.dead_letters(100);
    let cause = DeadLetterCause::DeliveryLimit;
    assert_eq!(
        letters,
        [DeadLetter {
            offset: Offset(37),
            delivery_count: 5,
            cause
        }]
    );
    assert_eq!(fixture.partition.start_offset(), Offset(37));
    fixture.partition.archive(&letters);
    assert_eq!(fixture.partition.start_offset(), Offset(100));
}

#[test]
fn gaps_markers_and_deleted_records_are_skipped() {
    let mut fixture = Fixture::new(0);
    let far = 1 << 40;
    fixture.log = vec![
        batch(0..5, false),
        batch(far..far + 5, true),
        batch(far + 5..far + 6, false),
    ];
    assert_eq!(fixture.fetch("a", 10, true), [(far, far + 4, 1)]);
    fixture.partition.skip_deleted(Offset(far + 50));
    assert_eq!(fixture.partition.start_offset(), Offset(far));
    fixture.ack("a", &[(far..far + 5, Accept)]).unwrap();
    assert_eq!(fixture.partition.start_offset(), Offset(far + 50));
}

#[test]
fn nothing_is_delivered_before_the_start_offset_is_stored() {
    let mut fixture = Fixture::new(20);
    fixture.partition = SharePartition::starting_at(Offset(10), &SETTINGS);
    assert_eq!(
        fixture.partition.begin_write().unwrap().start_offset,
        Offset(10)
    );
    assert_eq!(fixture.fetch("a", 10, true), []);
    fixture.partition.complete_write();
    assert_eq!(fixture.fetch("a", 10, true), [(10, 19, 1)]);
}

#[test]
fn memory_is_bounded_for_a_huge_batch_and_a_stalled_write() {
    let mut fixture = Fixture::new(0);
    fixture.log = vec![batch(0..200_000, true)];
    while let [(first, last, _)] = fixture.fetch("a", 500, false)[..] {
        let kinds = [Accept, Reject].into_iter().cycle();
        let mut acks: Vec<_> = (first..=last).map(|it| it..it + 1).zip(kinds).collect();
        let oldest = acks.remove(0);
        fixture.ack("a", &acks).unwrap();
        assert!(fixture.partition.entry_count() < 50_000);
        fixture.ack("a", &[oldest]).unwrap();
        fixture.partition.begin_write();
    }
    assert_eq!(fixture.partition.start_offset(), Offset(200_000));
}

/// Members fetch, acknowledge and time out at random, and the leader is replaced at random.
#[test]
fn stored_state_never_loses_a_record_or_a_confirmed_acceptance() {
    for seed in 1..300_u64 {
        let mut state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let mut below = |limit: i64| {
            state = state
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1);
            (state >> 33).cast_signed() % limit
        };
        let mut fixture = Fixture::new(250);
        fixture.settings.delivery_count_max = i16::MAX;
        let (mut start, mut stored) = (Offset::ZERO, Vec::new());
        let mut holders: BTreeMap<i64, String> = BTreeMap::new();
        let (mut unconfirmed, mut confirmed) = (Vec::new(), [false; 250]);
        while start < Offset(250) {
            let member = below(3).to_string();
            match below(20) {
                0 => {
                    fixture.partition = SharePartition::load(start, stored.clone(), &SETTINGS);
                    (holders, unconfirmed) = Default::default();
                }
                1 => {
                    fixture.advance(100);
                    holders.clear();
                }
                2..8 => {
                    for (first, last, _) in fixture.fetch(&member, 1 + below(25), below(2) == 0) {
                        for offset in first..=last {
                            assert!(!confirmed[offset as usize] && !unconfirmed.contains(&offset));
                            assert_eq!(holders.insert(offset, member.clone()), None, "{seed}");
                        }
                    }
                }
                8..15 => {
                    let held = holders.extract_if(.., |_, it| *it == member && below(3) > 0);
                    for offset in held.map(|(offset, _)| offset).collect::<Vec<_>>() {
                        let kind = if below(4) == 0 { Release } else { Accept };
                        fixture.ack(&member, &[(offset..offset + 1, kind)]).unwrap();
                        unconfirmed.extend((kind == Accept).then_some(offset));
                    }
                }
                _ => {
                    if let Some(update) = fixture.partition.begin_write() {
                        fixture.partition.complete_write();
                        start = update.start_offset;
                        stored = merge_batches(stored.into_iter().chain(update.batches), start);
                        unconfirmed
                            .drain(..)
                            .for_each(|it| confirmed[it as usize] = true);
                    }
                }
            }
        }
        assert_eq!(confirmed, [true; 250], "{seed}");
    }
}
