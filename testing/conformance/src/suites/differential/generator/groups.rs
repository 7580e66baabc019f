//! Generates group membership, offset and group admin requests.

use super::{Random, random_partition, random_partitions};
use crate::suites::differential::spec::{GroupRequest, Join, MemberRef};

/// Lists of assignment protocols that a member may support.
const PROTOCOLS: [&[&str]; 3] = [
    &["range"],
    &["range", "roundrobin"],
    &["roundrobin", "range"],
];

// RENAME number random_number
fn number(random: &mut Random, end: usize) -> u8 {
    u8::try_from(random.below(end)).unwrap_or(0)
}

fn random_member(random: &mut Random) -> MemberRef {
    MemberRef {
        group: number(random, 2),
        index: number(random, 4),
    }
}

// RENAME groups random_groups
fn groups(random: &mut Random) -> Vec<u8> {
    match random.percent(20) {
        true => vec![0, 1],
        false => vec![number(random, 3)],
    }
}

pub(super) fn join(random: &mut Random) -> Join {
    let expires = random.percent(5);
    let who = random_member(random);
    Join {
        member: who,
        // Static members need version 5 or later. Without the instance ID, each join would add a
        // member, and the group would wait for the earlier ones.
        version: match who.is_static() {
            true => random.version(5, 9),
            false => random.version(0, 9),
        },
        sync_version: random.version(0, 5),
        protocols: random.choose_mostly(&PROTOCOLS, &[&["sticky"]]).to_vec(),
        session_timeout_ms: match expires {
            // The minimum that a coordinator accepts. On a loaded machine, joining uses up part of
            // it.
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
            let who = random_member(random);
            let other = MemberRef {
                index: (who.index + 1) % 4,
                ..who
            };
            GroupRequest::Leave(match random.percent(20) {
                true => vec![who, other],
                false => vec![who],
            })
        }
        4..8 => GroupRequest::Commit {
            member: random_member(random),
            generation_delta: random.choose_mostly(&[0], &[1, -1]),
            offsets: random_partitions(random)
                .into_iter()
                .map(|place| (place, random.choose_mostly(&[0, 5, 1 << 40], &[-1, -5])))
                .collect(),
            metadata: random.choose_mostly(&[None, Some("")], &[Some("some text")]),
        },
        8 => GroupRequest::DeleteOffsets {
            group: number(random, 3),
            partitions: vec![random_partition(random)],
        },
        9 => GroupRequest::Delete(groups(random)),
        _ => read_only_request(random),
    }
}

/// Returns a read-only request.
pub(super) fn read_only_request(random: &mut Random) -> GroupRequest {
    match random.below(6) {
        0 => GroupRequest::FindCoordinator(groups(random)),
        1 => GroupRequest::Describe {
            groups: groups(random),
            operations: random.percent(30),
        },
        2 => GroupRequest::List(random.choose(&[
            vec![],
            vec!["Stable"],
            vec!["Empty", "stable"],
            vec!["Odd"],
        ])),
        _ => GroupRequest::FetchOffsets {
            group: number(random, 3),
            partitions: random.percent(60).then(|| random_partitions(random)),
        },
    }
}
// RENAME all who member
// RENAME all place partition
