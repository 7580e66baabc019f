//! Tests the checker with constructed histories: each anomaly alone and combined with a valid
//! history, and valid histories that resemble anomalies.

#![allow(clippy::too_many_lines, reason = "tests")]

mod script;

use history::{AnomalyKind, ClientEvent, Guarantees};

use script::{HistoryBuilder, anomaly_kinds, assert_only_anomaly, send_and_read};

#[test]
fn valid_history_has_no_anomalies() {
    assert_eq!(anomaly_kinds(&Guarantees::default(), |_| {}), []);
    let mut builder = HistoryBuilder::default();
    builder.add_valid_history();
    let report = builder.check(&Guarantees::default());
    assert_eq!((report.acknowledged, report.read), (90, 270));
}

#[test]
fn detects_lost_writes() {
    assert_only_anomaly(
        AnomalyKind::LostWrite,
        &[
            &|s| {
                s.send(0, 1, 1, 1, 0);
                s.send(0, 1, 2, 1, 1);
                s.poll_with("last-1", 0, Some(1), &[(1, 1, 2)], 0..2, true);
            },
            // A record in the middle of the final read is missing.
            &|s| {
                s.send(0, 1, 1, 1, 0);
                s.send(0, 1, 2, 1, 1);
                let op = s.begin_send(0, 2, 1, 1);
                s.push("producer-2", op, ClientEvent::Info("TimedOut".into()));
                s.poll_with("last-1", 0, Some(0), &[(0, 1, 1)], 0..2, true);
                s.poll_with("last-1", 0, Some(2), &[(2, 2, 1)], 0..3, true);
            },
            // Only one of two final readers receives the record.
            &|s| {
                s.send(0, 1, 1, 3, 0);
                s.poll_with(
                    "last-1",
                    0,
                    Some(0),
                    &[(0, 1, 1), (1, 1, 2), (2, 1, 3)],
                    0..3,
                    true,
                );
                s.poll_with("last-2", 0, Some(0), &[(0, 1, 1)], 0..3, true);
                s.poll_with("last-2", 0, Some(2), &[(2, 1, 3)], 0..3, true);
            },
        ],
    );
}

#[test]
fn detects_unseen_writes() {
    assert_only_anomaly(
        AnomalyKind::Unseen,
        &[
            &|s| {
                s.send(0, 1, 1, 2, 0);
                s.final_read(0, &[(0, 1, 1)]);
            },
            &|s| {
                s.send(0, 1, 1, 2, 0);
                s.final_read(0, &[]);
            },
            // The record is delivered to a consumer, never acknowledged, and then lost.
            &|s| {
                let op = s.begin_send(0, 1, 1, 2);
                s.poll("consumer", 0, 0, &[(0, 1, 1), (1, 1, 2)]);
                s.push("producer-1", op, ClientEvent::Info("TimedOut".into()));
                s.final_read(0, &[(0, 1, 1)]);
            },
        ],
    );
}

#[test]
fn detects_duplicates_of_idempotent_producers() {
    assert_only_anomaly(
        AnomalyKind::Duplicate,
        &[
            &|s| {
                s.send(0, 1, 1, 1, 0);
                s.final_read(0, &[(0, 1, 1), (1, 1, 1)]);
            },
            &|s| {
                let op = s.begin_send(0, 1, 1, 1);
                s.push("producer-1", op, ClientEvent::Info("TimedOut".into()));
                s.poll("consumer", 0, 0, &[(0, 1, 1), (1, 1, 1)]);
                s.final_read(0, &[(0, 1, 1), (1, 1, 1)]);
            },
            &|s| {
                s.send(0, 1, 1, 1, 0);
                s.send(0, 2, 1, 1, 1);
                s.final_read(0, &[(0, 1, 1), (1, 2, 1), (2, 1, 1)]);
            },
            // A duplicate is allowed only if the deletion offset lies between the two copies.
            &|s| {
                s.delete(0, 0);
                s.send(0, 1, 1, 1, 0);
                s.final_read(0, &[(0, 1, 1), (1, 1, 1)]);
            },
            &|s| {
                s.send(0, 1, 1, 1, 0);
                s.poll("consumer", 0, 0, &[(0, 1, 1), (1, 1, 1)]);
                s.delete(0, 2);
            },
        ],
    );
    let forgotten = anomaly_kinds(&Guarantees::default(), |s| {
        let op = s.begin_send(0, 1, 1, 1);
        s.poll("consumer", 0, 0, &[(0, 1, 1)]);
        s.delete(0, 1);
        s.acknowledge_send(1, op, 1);
        s.poll("consumer", 0, 1, &[(1, 1, 1)]);
    });
    assert_eq!(forgotten, []);
    // A retry without idempotence may create a duplicate.
    let plain = anomaly_kinds(&Guarantees::default(), |s| {
        let op = s.send_with(0, 1, 1, 1, -1, false);
        s.push("producer-1", op, ClientEvent::Info("TimedOut".into()));
        let op = s.send_with(0, 1, 1, 1, -1, false);
        s.acknowledge_send(1, op, 1);
        s.final_read(0, &[(0, 1, 1), (1, 1, 1)]);
    });
    assert_eq!(plain, []);
}

#[test]
fn detects_two_values_at_one_offset() {
    assert_only_anomaly(
        AnomalyKind::InconsistentOffsets,
        &[
            &|s| {
                let one = s.begin_send(0, 1, 1, 1);
                let two = s.begin_send(0, 2, 1, 1);
                s.push("producer-1", one, ClientEvent::Info("?".into()));
                s.push("producer-2", two, ClientEvent::Info("?".into()));
                s.poll("consumer", 0, 0, &[(0, 1, 1)]);
                s.poll("other", 0, 0, &[(0, 2, 1)]);
            },
            &|s| {
                let one = s.begin_send(0, 1, 1, 1);
                let two = s.begin_send(0, 2, 1, 1);
                s.acknowledge_send(1, one, 0);
                s.acknowledge_send(2, two, 0);
            },
            &|s| {
                let one = s.begin_send(0, 1, 1, 1);
                let two = s.begin_send(0, 2, 1, 1);
                s.acknowledge_send(1, one, 0);
                s.push("producer-2", two, ClientEvent::Info("?".into()));
                s.poll("consumer", 0, 0, &[(0, 2, 1)]);
            },
        ],
    );
}

#[test]
fn detects_reads_of_unsent_and_failed_writes() {
    assert_only_anomaly(
        AnomalyKind::Phantom,
        &[
            &|s| s.poll("consumer", 0, 0, &[(0, 5, 1)]),
            &|s| s.final_read(0, &[(0, 5, 1)]),
            &|s| {
                s.send(0, 1, 1, 1, 0);
                s.final_read(0, &[(0, 1, 1), (1, 1, 2)]);
            },
        ],
    );
    let failed_send = |s: &mut HistoryBuilder, first| {
        let op = s.begin_send(0, 1, first, 1);
        let failure = ClientEvent::Fail("NOT_ENOUGH_REPLICAS".into());
        s.push("producer-1", op, failure);
    };
    assert_only_anomaly(
        AnomalyKind::FailedRead,
        &[
            &|s| {
                failed_send(s, 1);
                s.poll("consumer", 0, 0, &[(0, 1, 1)]);
                s.final_read(0, &[(0, 1, 1)]);
            },
            &|s| {
                failed_send(s, 1);
                s.final_read(0, &[(0, 1, 1)]);
            },
            &|s| {
                s.send(0, 2, 1, 1, 0);
                failed_send(s, 1);
                s.final_read(0, &[(0, 2, 1), (1, 1, 1)]);
            },
        ],
    );
}

#[test]
fn detects_polls_that_skip_or_repeat_offsets() {
    assert_only_anomaly(
        AnomalyKind::PollSkip,
        &[
            &|s| {
                send_and_read(s, 3);
                s.poll("consumer", 0, 0, &[(1, 1, 2)]);
            },
            &|s| {
                send_and_read(s, 3);
                s.poll_with("consumer", 0, None, &[(0, 1, 1)], 0..3, false);
                s.poll_with("consumer", 0, None, &[(2, 1, 3)], 0..3, false);
            },
            &|s| {
                send_and_read(s, 5);
                s.poll_with("consumer", 0, Some(0), &[(4, 1, 5)], 3..5, false);
            },
        ],
    );
    assert_only_anomaly(
        AnomalyKind::NonmonotonicPoll,
        &[
            &|s| {
                send_and_read(s, 3);
                s.poll("consumer", 0, 2, &[(1, 1, 2), (2, 1, 3)]);
            },
            &|s| {
                send_and_read(s, 3);
                s.poll_with("consumer", 0, None, &[(0, 1, 1), (1, 1, 2)], 0..3, false);
                s.poll_with("consumer", 0, None, &[(1, 1, 2)], 0..3, false);
            },
            &|s| {
                send_and_read(s, 3);
                s.poll("consumer", 0, 3, &[(0, 1, 1)]);
            },
        ],
    );
    assert_only_anomaly(
        AnomalyKind::InternalPollSkip,
        &[
            &|s| {
                send_and_read(s, 3);
                s.poll("consumer", 0, 0, &[(0, 1, 1), (2, 1, 3)]);
            },
            &|s| {
                send_and_read(s, 4);
                s.poll("consumer", 0, 0, &[(0, 1, 1), (1, 1, 2), (3, 1, 4)]);
            },
            &|s| {
                send_and_read(s, 9);
                s.poll("consumer", 0, 1, &[(1, 1, 2), (8, 1, 9)]);
            },
        ],
    );
    assert_only_anomaly(
        AnomalyKind::InternalNonmonotonicPoll,
        &[
            &|s| {
                send_and_read(s, 3);
                s.poll("consumer", 0, 0, &[(0, 1, 1), (0, 1, 1), (1, 1, 2)]);
            },
            &|s| {
                send_and_read(s, 3);
                s.poll_with("consumer", 0, Some(1), &[(1, 1, 2), (0, 1, 1)], 0..3, false);
            },
            &|s| {
                send_and_read(s, 3);
                s.poll(
                    "consumer",
                    0,
                    0,
                    &[(0, 1, 1), (1, 1, 2), (1, 1, 2), (2, 1, 3)],
                );
            },
        ],
    );
}

#[test]
fn detects_reordered_sends() {
    assert_only_anomaly(
        AnomalyKind::NonmonotonicSend,
        &[
            &|s| {
                let one = s.begin_send(0, 1, 1, 1);
                let two = s.begin_send(0, 1, 2, 1);
                s.acknowledge_send(1, one, 1);
                s.acknowledge_send(1, two, 0);
            },
            &|s| {
                s.send(0, 1, 1, 2, 4);
                s.send(0, 1, 3, 2, 2);
            },
            &|s| {
                s.send(0, 1, 1, 1, 0);
                s.send(0, 2, 1, 1, 1);
                s.send(0, 2, 2, 5, 2);
                s.send(0, 1, 2, 1, 9);
                let op = s.begin_send(0, 1, 3, 1);
                s.acknowledge_send(1, op, 8);
            },
        ],
    );
    assert_only_anomaly(
        AnomalyKind::RealtimeOrder,
        &[
            &|s| {
                s.send(0, 1, 1, 1, 5);
                s.send(0, 2, 1, 1, 4);
            },
            &|s| {
                let slow = s.begin_send(0, 3, 1, 1);
                s.send(0, 1, 1, 1, 5);
                s.send(0, 2, 1, 1, 1);
                s.acknowledge_send(3, slow, 0);
            },
            &|s| {
                s.send(0, 1, 1, 10, 0);
                s.send(0, 2, 1, 1, 10);
                s.send(0, 3, 1, 1, 12);
                s.send(0, 4, 1, 1, 11);
            },
        ],
    );
    // Concurrent sends may be appended in either order.
    let concurrent = anomaly_kinds(&Guarantees::default(), |s| {
        let one = s.begin_send(0, 1, 1, 1);
        let two = s.begin_send(0, 2, 1, 1);
        s.acknowledge_send(1, one, 1);
        s.acknowledge_send(2, two, 0);
    });
    assert_eq!(concurrent, []);
}

#[test]
fn detects_records_visible_too_late_or_too_early() {
    let guarantees = Guarantees {
        visible_within: Some(5_000),
        ..Guarantees::default()
    };
    let late = |entries_between: usize| {
        anomaly_kinds(&guarantees, |s| {
            s.send(0, 1, 1, 1, 0);
            for n in 0..entries_between {
                s.push("nobody", 0, ClientEvent::Note(n.to_string()));
            }
            s.poll_with("consumer", 0, Some(0), &[], 0..0, false);
        })
    };
    assert_eq!(late(1), []);
    for far in [10, 20, 30] {
        assert_eq!(late(far), [AnomalyKind::RealtimeLag]);
    }
    assert_only_anomaly(
        AnomalyKind::AboveWatermark,
        &[
            &|s| {
                send_and_read(s, 2);
                s.poll_with("consumer", 0, Some(0), &[(0, 1, 1), (1, 1, 2)], 0..1, false);
            },
            &|s| {
                send_and_read(s, 1);
                s.poll_with("consumer", 0, Some(0), &[(0, 1, 1)], 0..0, false);
            },
            &|s| {
                send_and_read(s, 9);
                s.poll_with("consumer", 0, Some(8), &[(8, 1, 9)], 0..8, false);
            },
        ],
    );
}

#[test]
fn detects_log_start_and_end_offset_violations() {
    assert_only_anomaly(
        AnomalyKind::EndOffsetDecreased,
        &[
            &|s| {
                s.query_end_offset("consumer", 0, 5);
                s.query_end_offset("consumer", 0, 4);
            },
            &|s| {
                send_and_read(s, 3);
                s.poll("consumer", 0, 0, &[(0, 1, 1), (1, 1, 2), (2, 1, 3)]);
                s.query_end_offset("consumer", 0, 2);
            },
            &|s| {
                s.query_end_offset("consumer", 0, 5);
                s.query_end_offset("other", 0, 3);
                s.query_end_offset("consumer", 0, 7);
                s.query_end_offset("consumer", 0, 6);
            },
        ],
    );
    assert_only_anomaly(
        AnomalyKind::LogStartOffsetDecreased,
        &[
            &|s| {
                s.poll_with("consumer", 0, Some(5), &[], 5..5, false);
                s.poll_with("consumer", 0, Some(5), &[], 4..5, false);
            },
            &|s| {
                s.poll_with("consumer", 0, Some(5), &[], 1..5, false);
                s.poll_with("consumer", 0, Some(5), &[], 3..5, false);
                s.poll_with("consumer", 0, Some(5), &[], 0..5, false);
            },
            &|s| {
                send_and_read(s, 3);
                s.poll_with("consumer", 0, Some(2), &[(2, 1, 3)], 2..3, false);
                s.poll_with("consumer", 0, Some(3), &[], 1..3, false);
            },
        ],
    );
    assert_only_anomaly(
        AnomalyKind::BelowStart,
        &[
            &|s| {
                send_and_read(s, 3);
                s.poll_with("consumer", 0, Some(0), &[(0, 1, 1)], 1..3, false);
            },
            &|s| {
                send_and_read(s, 3);
                s.poll_with("consumer", 0, None, &[(1, 1, 2), (2, 1, 3)], 2..3, false);
            },
            &|s| {
                send_and_read(s, 3);
                s.delete(0, 2);
                s.poll_with("consumer", 0, Some(1), &[(1, 1, 2)], 2..3, false);
            },
        ],
    );
    // Two clients may receive responses from different replicas.
    let two = anomaly_kinds(&Guarantees::default(), |s| {
        s.query_end_offset("consumer", 0, 5);
        s.query_end_offset("other", 0, 4);
    });
    assert_eq!(two, []);
}

#[test]
fn detects_double_assignment_and_wrong_committed_offsets() {
    assert_only_anomaly(
        AnomalyKind::TwoOwners,
        &[
            &|s| {
                s.assign("a", 1, &[0, 1]);
                s.assign("b", 1, &[1]);
            },
            &|s| {
                s.assign("a", 1, &[0]);
                s.assign("b", 2, &[0]);
                s.assign("a", 2, &[0]);
            },
            &|s| {
                s.assign("a", 4, &[0, 1, 2]);
                s.assign("b", 4, &[3]);
                s.assign("c", 4, &[3]);
            },
        ],
    );
    assert_only_anomaly(
        AnomalyKind::CommittedOffsetDecreased,
        &[
            &|s| {
                s.commit("a", 5);
                s.fetch_committed_offset(-1);
            },
            &|s| {
                s.commit("a", 5);
                s.commit("a", 8);
                s.fetch_committed_offset(5);
            },
            // An unacknowledged commit is fetched once and then lost.
            &|s| {
                s.commit("a", 3);
                let op = s.begin_commit("a", 9);
                s.fetch_committed_offset(9);
                s.push("a", op, ClientEvent::Info("Disconnected".into()));
                s.fetch_committed_offset(3);
            },
        ],
    );
    assert_only_anomaly(
        AnomalyKind::PhantomCommit,
        &[
            &|s| s.fetch_committed_offset(4),
            &|s| {
                s.commit("a", 3);
                s.fetch_committed_offset(4);
            },
            &|s| {
                s.commit("a", 7);
                s.commit("a", 9);
                s.fetch_committed_offset(8 + 2);
            },
        ],
    );
    // The group has no committed offset at first.
    let fresh = anomaly_kinds(&Guarantees::default(), |s| {
        s.fetch_committed_offset(-1);
        s.commit("a", 3);
        s.fetch_committed_offset(3);
    });
    assert_eq!(fresh, []);
    // A consumer may rewind its offset on purpose.
    let seeks = anomaly_kinds(&Guarantees::default(), |s| {
        s.commit("a", 9);
        s.commit("a", 3);
        s.fetch_committed_offset(3);
    });
    assert_eq!(seeks, []);
}

/// Deleted records may reappear after a leader change, but all later records must survive.
#[test]
fn detects_log_start_advancing_without_delete_request() {
    let guarantees = Guarantees {
        deletes_only_on_request: true,
        ..Guarantees::default()
    };
    let valid = anomaly_kinds(&guarantees, |s| {
        send_and_read(s, 3);
        s.delete(0, 2);
        s.poll_with("consumer", 0, Some(2), &[(2, 1, 3)], 2..3, false);
        s.poll_with("consumer", 0, Some(3), &[], 0..3, false);
        s.final_read(0, &[(2, 1, 3)]);
    });
    assert_eq!(valid, []);
    let unrequested: [&dyn Fn(&mut HistoryBuilder); 3] = [
        &|s| s.poll_with("consumer", 0, Some(2), &[], 2..2, false),
        &|s| {
            send_and_read(s, 3);
            s.final_read(0, &[(2, 1, 3)]);
        },
        &|s| {
            send_and_read(s, 3);
            s.delete(0, 1);
            s.final_read(0, &[(2, 1, 3)]);
        },
    ];
    for write in unrequested {
        assert_eq!(
            anomaly_kinds(&guarantees, write),
            [AnomalyKind::UnrequestedDeletion]
        );
    }
    let lost = anomaly_kinds(&guarantees, |s| {
        s.send(0, 1, 1, 3, 0);
        s.delete(0, 1);
        s.poll_with("consumer", 0, Some(1), &[(1, 1, 2)], 1..3, false);
        s.poll_with("last-1", 0, Some(1), &[(2, 1, 3)], 1..3, true);
    });
    assert_eq!(lost, [AnomalyKind::LostWrite, AnomalyKind::PollSkip]);
}

#[test]
fn loss_outside_guarantees_is_not_reported() {
    // Records sent with acks=0 or acks=1 may be lost with their leader.
    for acks in [0, 1] {
        let lost = |s: &mut HistoryBuilder| {
            let op = s.send_with(0, 1, 1, 1, acks, false);
            s.acknowledge_send(1, op, 0);
            s.send(0, 2, 1, 1, 0);
            s.final_read(0, &[(0, 2, 1)]);
        };
        assert_eq!(anomaly_kinds(&Guarantees::default(), lost), []);
    }
    let guarantees = Guarantees {
        acks_one_records_survive: true,
        ..Guarantees::default()
    };
    let lost = anomaly_kinds(&guarantees, |s| {
        let op = s.send_with(0, 1, 1, 1, 1, false);
        s.acknowledge_send(1, op, 0);
        s.final_read(0, &[]);
    });
    assert_eq!(lost, [AnomalyKind::Unseen]);
    // The missing records are below the log start offset.
    let deleted = anomaly_kinds(&Guarantees::default(), |s| {
        s.send(0, 1, 1, 3, 0);
        s.final_read(0, &[(2, 1, 3)]);
    });
    assert_eq!(deleted, []);
    let guarantees = Guarantees {
        committed_records_survive: false,
        ..Guarantees::default()
    };
    let unclean = |s: &mut HistoryBuilder| {
        s.send(0, 1, 1, 1, 0);
        s.poll("consumer", 0, 0, &[(0, 1, 1)]);
        s.send(0, 2, 1, 1, 0);
        s.final_read(0, &[(0, 2, 1)]);
    };
    assert_eq!(anomaly_kinds(&guarantees, unclean), []);
    assert_ne!(anomaly_kinds(&Guarantees::default(), unclean), []);
}
