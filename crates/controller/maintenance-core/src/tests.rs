//! Examples and seeded properties of the stop decision.

use std::collections::BTreeSet;

use types::BrokerId;

use crate::*;

#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Answer {
    No,
    OnlyWithDowntime,
    Yes,
}

fn ids<C: FromIterator<BrokerId>>(digits: &str) -> C {
    let id = |digit: u8| BrokerId(i32::from(digit - b'0'));
    digits.bytes().map(id).collect()
}

fn quorum(voters: &str, caught_up: &str) -> Controllers {
    Controllers::Quorum {
        voters: ids(voters),
        caught_up: ids(caught_up),
    }
}

fn answer(assessment: &Assessment<()>) -> Answer {
    match [Downtime::Reject, Downtime::Accept].map(|it| assessment.is_safe(it)) {
        [true, true] => Answer::Yes,
        [false, true] => Answer::OnlyWithDowntime,
        [false, false] => Answer::No,
        [true, false] => panic!("accepting downtime prevented a stop"),
    }
}

/// Decides for one partition, given as its replicas, new replicas and ISR.
fn decide(stopping: &str, live: &str, sets: [&str; 3], min_in_sync: usize) -> Answer {
    let [replicas, adding, in_sync]: [Vec<_>; 3] = sets.map(ids);
    let partition = Partition {
        has_leader: !in_sync.is_empty(),
        replicas: &replicas,
        adding: &adding,
        in_sync: &in_sync,
        min_in_sync,
    };
    let check = StopCheck {
        stopping: ids(stopping),
        live_brokers: ids(live),
        unavailable: BTreeSet::new(),
        controllers: quorum("789", "789"),
    };
    answer(&check.assess([((), partition)]))
}

fn decide_controllers(stopping: &str, live: &str, controllers: Controllers) -> Answer {
    let check = StopCheck {
        stopping: ids(stopping),
        live_brokers: ids(live),
        unavailable: BTreeSet::new(),
        controllers,
    };
    answer(&check.assess([]))
}

#[test]
fn partition_must_keep_min_isr_on_live_brokers() {
    assert_eq!(decide("1", "123", ["123", "", "123"], 2), Answer::Yes);
    assert_eq!(decide("12", "123", ["123", "", "123"], 2), Answer::No);
    assert_eq!(decide("1", "123", ["123", "", "12"], 2), Answer::No);
    // Broker 3 is dead, but still in the ISR.
    assert_eq!(decide("1", "12", ["123", "", "123"], 2), Answer::No);
    assert_eq!(decide("3", "12", ["123", "", "123"], 2), Answer::Yes);
}

#[test]
fn offline_partition_blocks_only_its_own_replicas() {
    assert_eq!(decide("1", "14", ["123", "", ""], 1), Answer::No);
    assert_eq!(decide("4", "14", ["123", "", ""], 1), Answer::Yes);
}

#[test]
fn too_few_replicas_need_consent_and_all_other_replicas() {
    let with_downtime = Answer::OnlyWithDowntime;
    assert_eq!(decide("1", "12", ["1", "", "1"], 2), with_downtime);
    assert_eq!(decide("1", "12", ["12", "", "12"], 2), with_downtime);
    assert_eq!(decide("1", "12", ["12", "", "1"], 2), Answer::No);
    assert_eq!(decide("12", "12", ["12", "", "12"], 2), Answer::No);
}

#[test]
fn new_replica_counts_only_once_in_sync() {
    assert_eq!(decide("1", "124", ["1234", "4", "12"], 2), Answer::No);
    assert_eq!(decide("1", "124", ["1234", "4", "124"], 2), Answer::Yes);
    assert_eq!(decide("4", "14", ["1234", "4", "1"], 2), Answer::Yes);
}

#[test]
fn new_replica_raises_min_isr_only_once_in_sync() {
    let with_downtime = Answer::OnlyWithDowntime;
    assert_eq!(decide("1", "123", ["123", "23", "12"], 2), with_downtime);
    let check = StopCheck {
        stopping: ids("1"),
        live_brokers: ids("12"),
        unavailable: BTreeSet::new(),
        controllers: quorum("789", "789"),
    };
    let (replicas, adding, in_sync): (Vec<_>, Vec<_>, Vec<_>) = (ids("12"), ids("2"), ids("1"));
    let partition = Partition {
        has_leader: true,
        replicas: &replicas,
        adding: &adding,
        in_sync: &in_sync,
        min_in_sync: 2,
    };
    assert_eq!(check.assess([((), partition)]).partitions[0].1.required, 1);
    let only_source = decide("1", "12", ["12", "2", "1"], 2);
    assert_eq!(only_source, with_downtime);
}

#[test]
fn quorum_must_keep_majority_of_caught_up_voters() {
    let decide = |stopping, voters, up| decide_controllers(stopping, "", quorum(voters, up));
    assert_eq!(decide("1", "123", "123"), Answer::Yes);
    assert_eq!(decide("1", "123", "124"), Answer::No);
    assert_eq!(decide("3", "123", "12"), Answer::Yes);
    assert_eq!(decide("4", "123", "1"), Answer::No);
    assert_eq!(decide("1", "1", "1"), Answer::OnlyWithDowntime);
    assert_eq!(decide("4", "12", "1"), Answer::No);
}

#[test]
fn voter_that_fetches_while_shutting_down_does_not_count() {
    let check = StopCheck {
        stopping: ids("3"),
        live_brokers: ids("13"),
        unavailable: ids("2"),
        controllers: quorum("123", "123"),
    };
    assert_eq!(answer(&check.assess([])), Answer::No);
}

#[test]
fn zookeeper_mode_must_keep_one_candidate() {
    let decide = |live, brokers| {
        let brokers = ids(brokers);
        decide_controllers("1", live, Controllers::Zookeeper { brokers })
    };
    assert_eq!(decide("12", "123"), Answer::Yes);
    assert_eq!(decide("1", "123"), Answer::No);
    assert_eq!(decide("1", "1"), Answer::OnlyWithDowntime);
}

fn sample(epoch: i32, voters: [(i64, i64); 3]) -> QuorumSample {
    let voter = |(id, (log_end_offset, last_fetch_ms))| VoterSample {
        id: BrokerId(id),
        log_end_offset,
        last_fetch_ms,
    };
    QuorumSample {
        leader: BrokerId(1),
        epoch,
        high_watermark: 10,
        voters: (1..).zip(voters).map(voter).collect(),
    }
}

#[test]
fn voter_counts_only_after_new_fetch_with_committed_records() {
    assert!(VoterWatch::new(&sample(1, [(10, -1); 3])).is_none());
    let mut watch = VoterWatch::new(&sample(1, [(10, 1000); 3])).expect("fetch times");
    assert_eq!(watch.controllers(), quorum("123", ""));
    watch.observe(&sample(1, [(10, 2000), (9, 2000), (10, 1500)]));
    assert_eq!(watch.controllers(), quorum("123", "1"));
    watch.observe(&sample(1, [(10, 2100), (10, 2100), (10, 1500)]));
    assert!(watch.is_conclusive(&ids("3")) && !watch.is_conclusive(&ids("2")));
    watch.observe(&sample(2, [(10, 3000); 3]));
    assert_eq!(watch.controllers(), quorum("123", ""));
}

#[test]
fn random_answers_match_effect_of_stop_and_are_monotonic() {
    for seed in 0..20_000_u64 {
        let mut state = seed;
        let mut subset = |of: &str| -> String {
            let mut keep = || {
                state = state.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(1);
                state >> 33 & 3 != 0
            };
            of.chars().filter(|_| keep()).collect()
        };
        let (live, replicas, kept) = (subset("12345"), subset("12345"), subset("12345"));
        let (in_sync, fewer_live) = (subset(&replicas), subset(&live));
        let min_in_sync = subset("123").len().max(1);
        let stopping = "12345".replace(|id| kept.contains(id), "");
        let sets = [&*replicas, "", &*in_sync];
        let answer = decide(&stopping, &live, sets, min_in_sync);

        let after: BTreeSet<char> = in_sync.chars().filter(|id| live.contains(*id)).collect();
        let after = after.iter().filter(|id| kept.contains(**id)).count();
        let is_writable = after >= min_in_sync.min(replicas.len());
        let is_affected = replicas.contains(|id| stopping.contains(id));
        let is_safe = is_writable || !is_affected;
        assert_eq!(answer == Answer::Yes, is_safe, "seed {seed}");
        if answer == Answer::OnlyWithDowntime {
            assert!(after > 0 || replicas.len() == 1, "seed {seed}");
            assert!(replicas.len() <= min_in_sync, "seed {seed}");
        }
        let with_failures = decide(&stopping, &fewer_live, sets, min_in_sync);
        assert!(with_failures <= answer, "seed {seed}");
    }
}
