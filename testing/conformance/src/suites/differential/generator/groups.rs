//! Generates group membership, offset and group admin requests.

use super::{Random, random_partition, random_partitions};
use crate::suites::differential::spec::{GroupRequest, Join, MemberRef};

/// Lists of assignment protocols that a member may support.
const PROTOCOLS: [&[&str]; 3] = [
    &["range"],
    &["range", "roundrobin"],
    &["roundrobin", "range"],
];

pub(super) fn random_number(random: &mut Random, end: usize) -> u8 {
    u8::try_from(random.below(end)).unwrap_or(0)
}

fn random_member(random: &mut Random) -> MemberRef {
    MemberRef {
        group: random_number(random, 2),
        index: random_number(random, 4),
    }
}

fn random_groups(random: &mut Random) -> Vec<u8> {
    match random.chance_percent(20) {
        true => vec![0, 1],
        false => vec![random_number(random, 3)],
    }
}

pub(super) fn join(random: &mut Random) -> Join {
    let expires = random.chance_percent(5);
    let member = random_member(random);
    Join {
        member,
        // Static members need version 5 or later. Without the instance ID, each join would add a
        // member, and the group would wait for the earlier ones.
        version: match member.is_static() {
            true => random.version(5, 9),
            false => random.version(0, 9),
        },
        sync_version: random.version(0, 5),
        protocols: random.choose_mostly(&PROTOCOLS, &[&["sticky"]]).to_vec(),
        session_timeout_ms: match expires {
            // The shortest session timeout that a coordinator accepts. On a loaded machine, part of
            // it elapses during the join.
            true => 6000,
            false => random.choose_mostly(&[600_000], &[10, 1 << 30]),
        },
        expires,
    }
}

pub(super) fn request(random: &mut Random) -> GroupRequest {
    match random.below(16) {
        0 | 1 => {
            GroupRequest::Heartbeat(random_member(random), random.choose_mostly(&[0], &[1, -1]))
        }
        2 | 3 => {
            let member = random_member(random);
            let other = MemberRef {
                index: (member.index + 1) % 4,
                ..member
            };
            GroupRequest::Leave(match random.chance_percent(20) {
                true => vec![member, other],
                false => vec![member],
            })
        }
        4..8 => GroupRequest::Commit {
            member: random_member(random),
            generation_delta: random.choose_mostly(&[0], &[1, -1]),
            offsets: random_partitions(random)
                .into_iter()
                .map(|partition| (partition, random.choose_mostly(&[0, 5, 1 << 40], &[-1, -5])))
                .collect(),
            metadata: random.choose_mostly(&[None, Some("")], &[Some("some text")]),
        },
        8 => GroupRequest::DeleteOffsets {
            group: random_number(random, 3),
            partitions: vec![random_partition(random)],
        },
        9 => GroupRequest::Delete(random_groups(random)),
        _ => read_only_request(random),
    }
}

pub(super) fn read_only_request(random: &mut Random) -> GroupRequest {
    match random.below(7) {
        0 => GroupRequest::FindCoordinator(random_groups(random)),
        1 => GroupRequest::Describe {
            groups: random_groups(random),
            operations: random.chance_percent(30),
        },
        2 => list_request(random),
        3 => GroupRequest::DescribeConsumerGroups {
            groups: random_groups(random),
            operations: random.chance_percent(30),
        },
        _ => GroupRequest::FetchOffsets {
            group: random_number(random, 3),
            partitions: random.chance_percent(60).then(|| random_partitions(random)),
            member: None,
        },
    }
}

pub(super) fn list_request(random: &mut Random) -> GroupRequest {
    GroupRequest::List {
        states: random.choose(&[
            vec![],
            vec!["Stable"],
            vec!["Empty", "stable"],
            vec!["Assigning", "reconciling"],
            vec!["Odd"],
        ]),
        types: random.choose(&[
            vec![],
            vec!["consumer"],
            vec!["Classic"],
            vec!["CONSUMER", "classic"],
            vec!["odd"],
        ]),
    }
}
