//! Tests the explanations for given partition states.

use std::collections::BTreeMap;

use client::{PartitionName, PartitionState, ReplicaLog, ReplicaProblem};

use super::facts::tests::log;
use super::facts::{BrokerStatus, PartitionSnapshot, ProbeError, ReplicaSnapshot};
use super::reasons::{
    Candidate, Eligibility, EstimatedLoss, Explanation, explain, predicted_leader,
};
use super::text;

/// A truncation as a broker reports it.
const LOSS_LINE: &str = "at.ms=1000 partition=orders-3 topic.id=AAAAAAAAAAAAAAAAAAAAAQ leader=2 \
                         leader.epoch=7 first.offset=50 last.offset=99 committed.below=90 \
                         records=50 bytes=3400 first.timestamp=0 last.timestamp=999 \
                         unclean.election=true";

/// Returns a partition with replicas on brokers 1, 2 and 3. A broker without a log is fenced and
/// unreachable.
fn snapshot_with_logs(
    leader: i32,
    in_sync: &[i32],
    logs: [Option<ReplicaLog>; 3],
) -> PartitionSnapshot {
    let mut replicas = BTreeMap::new();
    let mut offline = Vec::new();
    for (id, log) in (1..).zip(logs) {
        let status = match &log {
            Some(_) => BrokerStatus::Live,
            None => BrokerStatus::Fenced,
        };
        if log.is_none() {
            offline.push(id);
        }
        let log = log.ok_or_else(|| ProbeError::Unreachable("nobody listens there".to_owned()));
        let problems = Vec::new();
        replicas.insert(
            id,
            ReplicaSnapshot {
                status,
                log,
                problems,
            },
        );
    }
    PartitionSnapshot {
        partition: PartitionName {
            topic: "orders".to_owned(),
            index: 3,
        },
        state: PartitionState {
            index: 3,
            leader,
            leader_epoch: 7,
            replicas: vec![1, 2, 3],
            adding: Vec::new(),
            in_sync: in_sync.to_vec(),
            offline,
            eligible: Vec::new(),
            last_known_eligible: Vec::new(),
        },
        min_in_sync: 2,
        unclean_enabled: false,
        removing: Vec::new(),
        replicas,
    }
}

fn eligibilities(explanation: &Explanation) -> Vec<(i32, Eligibility)> {
    let candidates = explanation.candidates.iter();
    candidates.map(|it| (it.broker, it.eligibility)).collect()
}

fn loss_of(explanation: &Explanation, broker: i32) -> EstimatedLoss {
    let mut candidates = explanation.candidates.iter();
    let candidate = candidates.find(|it| it.broker == broker);
    candidate
        .and_then(|it| it.loss.clone())
        .expect("it loses something")
}

#[test]
fn healthy_partition_lists_only_candidates() {
    let all = || Some(log(&[5, 5, 7]));
    let explanation = explain(&snapshot_with_logs(1, &[1, 2, 3], [all(), all(), all()]));
    assert_eq!(explanation.verdict, "good");
    assert_eq!(explanation.reasons, [""; 0]);
    assert_eq!(explanation.advice, [""; 0]);
    let expected = [
        (1, Eligibility::Leader),
        (2, Eligibility::Ready),
        (3, Eligibility::Ready),
    ];
    assert_eq!(eligibilities(&explanation), expected);
}

#[test]
fn lagging_replica_reports_lag_and_potential_loss() {
    let logs = [
        Some(log(&[5, 5, 7, 7])),
        Some(log(&[5, 5, 7, 7])),
        Some(log(&[5])),
    ];
    let explanation = explain(&snapshot_with_logs(1, &[1, 2], logs));
    assert_eq!(explanation.verdict, "under-replicated");
    assert_eq!(
        explanation.reasons,
        [
            "Replica 3 is not in sync: it is 3 records behind, at offset 1 of 4; it joins again \
             when it has caught up."
        ]
    );
    let loss = loss_of(&explanation, 3);
    assert_eq!((loss.from, loss.to, loss.bytes), (1, 4, Some(300)));
}

#[test]
fn divergent_replica_reports_truncation_offset() {
    let logs = [
        Some(log(&[5, 6, 6])),
        Some(log(&[5, 7, 7, 7])),
        Some(log(&[5, 7, 7, 7])),
    ];
    let explanation = explain(&snapshot_with_logs(2, &[2, 3], logs));
    assert_eq!(
        explanation.reasons,
        [
            "Replica 1 is not in sync: its log differs from the leader's from offset 1 on, and is \
             cut there when it follows."
        ]
    );
    // Its two divergent records do not compensate for the three that it lacks.
    assert_eq!(loss_of(&explanation, 1).records(), 3);
}

#[test]
fn dead_broker_is_reported_with_advice_to_restart_it() {
    let logs = [Some(log(&[5, 5])), Some(log(&[5, 5])), None];
    let mut facts = snapshot_with_logs(1, &[1, 2], logs);
    let explanation = explain(&facts);
    assert_eq!(
        explanation.reasons,
        [
            "Replica 3 is not in sync: fenced, and its address does not answer: nobody listens \
             there."
        ]
    );
    assert!(explanation.advice[0].starts_with("Bring broker 3 back"));
    facts.state.eligible = vec![3];
    let explanation = explain(&facts);
    assert!(
        explanation.reasons[0].contains("It is eligible"),
        "{explanation:?}"
    );
    assert!(eligibilities(&explanation).contains(&(3, Eligibility::CompleteButOffline)));
}

#[test]
fn under_min_isr_reports_rejected_writes() {
    let explanation = explain(&snapshot_with_logs(1, &[1], [Some(log(&[5])), None, None]));
    assert_eq!(explanation.verdict, "under min ISR");
    assert_eq!(
        explanation.reasons[0],
        "Writes with acks=all are refused: only replica 1 is in sync, min.insync.replicas=2 asks \
         for 2."
    );
}

#[test]
fn leaderless_partition_reports_known_and_unknown_loss() {
    let mut third = log(&[5, 5, 5, 7]);
    third.high_watermark = Some(3);
    third.max_timestamp = Some(2000);
    let mut first = log(&[5]);
    first.max_timestamp = Some(1000);
    let mut facts = snapshot_with_logs(-1, &[], [Some(first), None, Some(third)]);
    facts.state.eligible = vec![2];
    let explanation = explain(&facts);
    assert_eq!(explanation.verdict, "offline");
    assert_eq!(
        explanation.reasons[0],
        "No replica leads: every complete replica is down. Eligible: 2 (fenced, and its address \
         does not answer: nobody listens there)."
    );
    let expected = [
        (2, Eligibility::CompleteButOffline),
        (3, Eligibility::Unclean),
        (1, Eligibility::Unclean),
    ];
    assert_eq!(eligibilities(&explanation), expected);
    let loss = loss_of(&explanation, 1);
    assert_eq!(
        loss,
        EstimatedLoss {
            from: 1,
            to: 4,
            held_by: Some(3),
            committed: 2,
            bytes: Some(300),
            after: Some(1000),
            until: Some(2000),
            unreachable_replicas: vec![2],
        }
    );
    assert_eq!(
        explanation.advice[0],
        "Bring broker 2 back: it leads at once, and nothing acknowledged is lost."
    );
    assert!(explanation.advice[1].contains("orders-3 --type unclean --accept-loss"));
    // The controller elects the first online replica, although broker 3 has more records.
    assert!(explanation.advice[1].contains("Broker 3 would lose less: stop broker 1 first."));
    assert_eq!(
        predicted_leader(&facts, &explanation.candidates).map(|it| it.broker),
        Some(1)
    );
}

#[test]
fn last_known_leader_is_first_candidate_after_unclean_shutdown() {
    let mut facts = snapshot_with_logs(-1, &[], [Some(log(&[5])), Some(log(&[5, 5])), None]);
    facts.state.last_known_eligible = vec![2];
    let explanation = explain(&facts);
    assert_eq!(eligibilities(&explanation)[0], (2, Eligibility::LastKnown));
    assert_eq!(
        predicted_leader(&facts, &explanation.candidates).map(|it| it.broker),
        Some(2)
    );
    assert!(explanation.reasons[0].contains("all replicas stopped uncleanly"));
}

#[test]
fn text_output_has_all_sections_in_order() {
    let mut behind = log(&[5, 5]);
    behind.high_watermark = Some(2);
    let mut leader = log(&[5, 5, 7]);
    leader.high_watermark = Some(3);
    let facts = snapshot_with_logs(2, &[2], [Some(behind), Some(leader), None]);
    let output = text::text(&facts, &explain(&facts));
    assert_eq!(
        output,
        "orders-3: under min ISR\n\
         leader 2, epoch 7, in sync 2; min.insync.replicas=2, \
         unclean.leader.election.enable=false\n\n\
         BROKER  ROLE         STATE           START  END  LAG  COMMITTED  EPOCH  SIZE\n\
         1       out of sync  live            0      2    1    2          5      200 bytes\n\
         2       leader       live            0      3    0    3          7      300 bytes\n\
         3       out of sync  fenced, silent  -      -    -    -          -      -\n\n\
         reasons\n  Writes with acks=all are refused: only replica 2 is in sync, \
         min.insync.replicas=2 asks for 2.\n  Replica 1 is not in sync: it is 1 record behind, at \
         offset 2 of 3; it joins again when it has caught up.\n  Replica 3 is not in sync: fenced, \
         and its address does not answer: nobody listens there.\n\n\
         possible leaders\n  broker 2 is the leader\n  broker 1 requires an unclean election: \
         offsets 2 to 2 of broker 2 would be lost (1 record, about 100 bytes, all committed), with \
         timestamps up to 1970-01-01T00:00:00.000Z\n  broker 3 is down and may lack records: the \
         number of lost records is unknown\n\n\
         what to do\n  Bring broker 3 back: it follows and rejoins without further ado. Of one \
         that is gone for good, move the replicas: `highwater topic reassign orders-3 --brokers \
         …`.\n"
    );
    let value = text::json(&facts, &explain(&facts));
    assert_eq!(value["candidates"][1]["loss"]["records"], 1);
    assert_eq!(
        value["replicas"][2]["log_end_offset"],
        serde_json::Value::Null
    );
}

#[test]
fn offline_replica_of_empty_partition_loses_nothing() {
    let text_for = |epochs: &[i32]| {
        let facts = snapshot_with_logs(1, &[1, 2], [Some(log(epochs)), Some(log(epochs)), None]);
        text::text(&facts, &explain(&facts))
    };
    let empty = text_for(&[]);
    assert!(
        empty.contains("broker 3 is down; the partition is empty, so no records would be lost"),
        "{empty}"
    );
    assert!(text_for(&[5]).contains("broker 3 is down and may lack records"));
}

#[test]
fn recorded_losses_are_listed_newest_first() {
    let with = |lines: &str| {
        let mut log = log(&[5, 7]);
        log.losses = client::Loss::parse_all(lines);
        Some(log)
    };
    let earlier = LOSS_LINE.replace("leader.epoch=7", "leader.epoch=6");
    let unexplained = LOSS_LINE
        .replace("committed.below=90", "committed.below=100")
        .replace("at.ms=1000", "at.ms=2000")
        .replace("election=true", "election=false");
    let logs = [
        with(&format!("{earlier}\n{LOSS_LINE}")),
        with(""),
        with(&unexplained),
    ];
    let facts = snapshot_with_logs(1, &[1, 2, 3], logs);
    let output = text::text(&facts, &explain(&facts));
    let (_, output) = output
        .split_once("lost records\n")
        .expect("a section on lost records");
    assert_eq!(
        output,
        "  offsets 50 to 99 of broker 3 (50 records, 3.4 KB, all committed), with timestamps \
         1970-01-01T00:00:00.000Z to 1970-01-01T00:00:00.999Z: broker 2 became leader without \
         them in epoch 7, without a known unclean election; truncated at \
         1970-01-01T00:00:02.000Z\n  offsets 50 to 99 of broker 1 (50 records, 3.4 KB, 40 known \
         to be committed), with timestamps 1970-01-01T00:00:00.000Z to 1970-01-01T00:00:00.999Z: \
         broker 2 became leader without them in epoch 7, after an unclean election; truncated at \
         1970-01-01T00:00:01.000Z\n  offsets 50 to 99 of broker 1 (50 records, 3.4 KB, 40 known \
         to be committed), with timestamps 1970-01-01T00:00:00.000Z to 1970-01-01T00:00:00.999Z: \
         broker 2 became leader without them in epoch 6, after an unclean election; truncated at \
         1970-01-01T00:00:01.000Z\n"
    );
    let value = text::json(&facts, &explain(&facts));
    assert_eq!(value["lost"][1]["committed"], 40);
    assert_eq!(value["lost"][2]["leader_epoch"], 6);
}

/// For random logs that are prefixes of each other, a candidate loses exactly the records between
/// its log end offset and that of the longest log.
#[test]
fn estimated_loss_equals_distance_to_longest_log() {
    let mut seed = 5_u64;
    let mut random_below = |limit: usize| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        usize::try_from(seed >> 33).expect("fits") % limit
    };
    for _ in 0..300 {
        let mut full_log: Vec<i32> = Vec::new();
        for epoch in 0..4 {
            full_log.extend(std::iter::repeat_n(epoch, random_below(4)));
        }
        let mut part = || full_log[..=random_below(full_log.len().max(1))].to_vec();
        if full_log.is_empty() {
            continue;
        }
        let logs = [part(), part(), part()];
        let lengths: Vec<i64> = logs
            .iter()
            .map(|it| i64::try_from(it.len()).expect("small"))
            .collect();
        let longest = lengths.iter().copied().max().expect("three");
        let facts = snapshot_with_logs(-1, &[], logs.map(|epochs| Some(log(&epochs))));
        for Candidate { broker, loss, .. } in explain(&facts).candidates {
            let length = lengths[usize::try_from(broker - 1).expect("small")];
            let lost = loss.map_or(0, |loss| {
                assert_eq!((loss.from, loss.to), (length, longest));
                loss.records()
            });
            assert_eq!(lost, longest - length);
        }
    }
}

/// Returns a partition with three identical replicas, where broker 1 reports `problem` (in wire
/// format).
fn with_problem(leader: i32, in_sync: &[i32], problem: &str) -> PartitionSnapshot {
    let mut facts = snapshot_with_logs(leader, in_sync, [1, 2, 3].map(|_| Some(log(&[5, 7]))));
    let replica = facts.replicas.get_mut(&1).expect("a replica");
    let problem = ReplicaProblem::parse("orders", problem);
    replica.problems.extend(problem);
    facts
}

#[test]
fn leader_with_full_disk_is_reported() {
    let explanation = explain(&with_problem(1, &[1, 2, 3], "3 disk_full its disk is full"));
    assert_eq!(explanation.verdict, "disk full");
    assert_eq!(explanation.reasons, ["Replica 1: its disk is full."]);
    assert!(explanation.advice[0].starts_with("Free space on broker 1"));
}

#[test]
fn verdict_is_degraded_for_follower_or_unrecognized_problem() {
    for (leader, problem) in [(2, "3 corrupt offsets"), (1, "3 future_kind text")] {
        let explanation = explain(&with_problem(leader, &[1, 2, 3], problem));
        assert_eq!(explanation.verdict, "degraded");
        assert!(!format!("{:?}", explanation.advice).contains("elect-leaders"));
    }
}

#[test]
fn replica_taken_offline_by_its_broker_is_not_reported_as_disk_or_broker_failure() {
    // Older brokers take a replica offline without reporting why.
    for problem in ["3 disk_full its disk is full", ""] {
        let mut facts = with_problem(2, &[2, 3], problem);
        facts.state.offline = vec![1];
        let text = text::text(&facts, &explain(&facts));
        assert!(text.starts_with("orders-3: under-replicated"), "{text}");
        assert!(text.contains("its broker has withdrawn it"), "{text}");
        assert_eq!(text.contains("its disk is full"), !problem.is_empty());
        for unexpected in ["directory is offline", "is down", "Bring broker"] {
            assert!(!text.contains(unexpected), "{text}");
        }
    }
}

#[test]
fn verdict_reflects_why_leader_cannot_be_queried() {
    let reason = || "the cause".to_owned();
    for (error, verdict) in [
        (ProbeError::Rejected(reason()), "rejects requests"),
        (ProbeError::DirectoryFailed(reason()), "rejects requests"),
        (ProbeError::Denied(reason()), "unknown"),
        (ProbeError::Unreachable(reason()), "unknown"),
    ] {
        let mut facts = with_problem(1, &[1, 2, 3], "");
        facts.replicas.get_mut(&1).expect("a replica").log = Err(error);
        let explanation = explain(&facts);
        assert_eq!(explanation.verdict, verdict);
        assert!(
            explanation.reasons[0].contains("the cause"),
            "{explanation:?}"
        );
    }
}
