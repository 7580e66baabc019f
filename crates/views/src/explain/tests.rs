//! Tests the explanations for given partition states.

use super::facts::ProbeError;
use super::fixtures::{log, snapshot_with_logs, with_problem};
use super::reasons::{
    Candidate, Eligibility, EstimatedLoss, Explanation, explain, predicted_leader,
};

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
    assert_eq!(
        predicted_leader(&facts, &explanation.candidates).map(|it| it.broker),
        Some(3)
    );
}

#[test]
fn advice_says_whether_an_unclean_election_keeps_uploaded_records() {
    let mut facts = snapshot_with_logs(-1, &[], [Some(log(&[5])), None, None]);
    (facts.state.eligible, facts.is_tiered) = (vec![2], true);
    assert!(explain(&facts).advice[1].contains("unless it is in remote storage"));
    facts.unclean_enabled = true;
    let advice = explain(&facts).advice.concat();
    assert!(
        advice.contains("even if it is in remote storage"),
        "{advice}"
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
    assert!(explanation.reasons[0].contains("broker 2, may have lost records"));
}

#[test]
fn running_isr_member_that_does_not_lead_is_not_called_complete() {
    let facts = snapshot_with_logs(-1, &[1], [Some(log(&[])), None, None]);
    let explanation = explain(&facts);
    assert_eq!(eligibilities(&explanation)[0], (1, Eligibility::LastKnown));
    assert_eq!(loss_of(&explanation, 1).unreachable_replicas, [2, 3]);
    assert!(explanation.advice[0].starts_with("Start brokers 2"));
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

#[test]
fn lost_bytes_are_not_estimated_for_tiered_partition() {
    let logs = [Some(log(&[5, 5, 7, 7])), None, Some(log(&[5]))];
    let mut facts = snapshot_with_logs(1, &[1], logs);
    facts.is_tiered = true;
    let loss = loss_of(&explain(&facts), 3);
    assert_eq!((loss.from, loss.to, loss.bytes), (1, 4, None));
}

#[test]
fn replica_that_reports_missing_records_is_not_complete() {
    let mut facts = with_problem(-1, &[1], "0 incomplete it lacks records");
    facts.state.offline = vec![1];
    let explanation = explain(&facts);
    assert!(eligibilities(&explanation).contains(&(1, Eligibility::IncompleteAndOffline)));
    assert!(explanation.reasons[0].contains("broker 1 has lost records"));
    assert!(explanation.advice[0].contains("--type unclean"));
}

#[test]
fn controller_without_comparison_elects_first_live_replica() {
    let mut facts = snapshot_with_logs(-1, &[1], [None, Some(log(&[5])), Some(log(&[5, 5]))]);
    for replica in facts.replicas.values_mut() {
        replica.conditions.as_mut().unwrap().compares_logs = false;
    }
    let explanation = explain(&facts);
    assert_eq!(
        predicted_leader(&facts, &explanation.candidates).map(|it| it.broker),
        Some(2)
    );
    assert!(explanation.advice[1].starts_with("Stop broker 2"));
}

#[test]
fn loss_is_unknown_while_the_last_complete_log_is_missing() {
    let mut facts = with_problem(-1, &[], "0 set_aside_volume its directory is missing");
    let candidate = explain(&facts).candidates.remove(0);
    assert!(candidate.is_loss_exact(&facts));
    let mut restored = facts.clone();
    restored
        .replicas
        .get_mut(&1)
        .unwrap()
        .conditions
        .as_mut()
        .unwrap()
        .has_unaccepted_rollback = true;
    assert!(!candidate.is_loss_exact(&restored));
    restored
        .replicas
        .values_mut()
        .for_each(|it| it.conditions = None);
    assert!(!candidate.is_loss_exact(&restored));
    let replica = facts.replicas.get_mut(&1).unwrap();
    replica.set_aside = std::mem::take(&mut replica.problems);
    assert!(!candidate.is_loss_exact(&facts));
    let mut facts = with_problem(-1, &[], "0 incomplete it lacks records");
    facts.state.last_known_eligible = vec![1];
    assert!(!candidate.is_loss_exact(&facts));
}

#[test]
fn incomplete_log_is_offered_if_the_others_are_shorter() {
    let mut facts = with_problem(-1, &[1], "0 incomplete it lacks records");
    facts.state.offline = vec![1, 3];
    for id in [2, 3] {
        facts.replicas.get_mut(&id).unwrap().log = Ok(log(&[5]));
    }
    assert!(explain(&facts).advice[1].contains("the incomplete log of broker 1"));
}
