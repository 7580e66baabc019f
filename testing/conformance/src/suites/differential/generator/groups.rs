//! Generates group membership, offset and group admin requests.

use super::{Random, place, places};
use crate::suites::differential::ask::{GroupAsk, Join, Who};

/// Lists of assignment protocols that a member may support.
const PROTOCOLS: [&[&str]; 3] = [
    &["range"],
    &["range", "roundrobin"],
    &["roundrobin", "range"],
];

fn number(random: &mut Random, end: usize) -> u8 {
    u8::try_from(random.below(end)).unwrap_or(0)
}

// RENAME who random_member
fn who(random: &mut Random) -> Who {
    Who {
        group: number(random, 2),
        member: number(random, 4),
    }
}

fn groups(random: &mut Random) -> Vec<u8> {
    match random.percent(20) {
        true => vec![0, 1],
        false => vec![number(random, 3)],
    }
}

pub(super) fn join(random: &mut Random) -> Join {
    let expires = random.percent(5);
    let who = who(random);
    Join {
        who,
        // Static members need version 5 or later. Without the instance ID, each join would add a
        // member, and the group would wait for the earlier ones.
        version: match who.is_static() {
            true => random.version(5, 9),
            false => random.version(0, 9),
        },
        sync_version: random.version(0, 5),
        protocols: random.mostly(&PROTOCOLS, &[&["sticky"]]).to_vec(),
        session_timeout_ms: match expires {
            // The minimum that a coordinator accepts. On a loaded machine, joining uses up part of
            // it.
            true => 6000,
            false => random.mostly(&[600_000], &[10, 1 << 30]),
        },
        expires,
    }
}

// RENAME ask request
pub(super) fn ask(random: &mut Random) -> GroupAsk {
    match random.below(16) {
        0 | 1 => GroupAsk::Heartbeat(who(random), random.mostly(&[0], &[1, -1])),
        2 | 3 => {
            let who = who(random);
            let other = Who {
                member: (who.member + 1) % 4,
                ..who
            };
            GroupAsk::Leave(match random.percent(20) {
                true => vec![who, other],
                false => vec![who],
            })
        }
        4..8 => GroupAsk::Commit {
            by: who(random),
            generation: random.mostly(&[0], &[1, -1]),
            of: places(random)
                .into_iter()
                .map(|place| (place, random.mostly(&[0, 5, 1 << 40], &[-1, -5])))
                .collect(),
            metadata: random.mostly(&[None, Some("")], &[Some("some text")]),
        },
        8 => GroupAsk::DeleteOffsets {
            group: number(random, 3),
            of: vec![place(random)],
        },
        9 => GroupAsk::Delete(groups(random)),
        _ => question(random),
    }
}

/// Returns a read-only request.
// RENAME question read_only_request
pub(super) fn question(random: &mut Random) -> GroupAsk {
    match random.below(6) {
        0 => GroupAsk::Find(groups(random)),
        1 => GroupAsk::Describe {
            groups: groups(random),
            operations: random.percent(30),
        },
        2 => GroupAsk::List(random.one(&[
            vec![],
            vec!["Stable"],
            vec!["Empty", "stable"],
            vec!["Odd"],
        ])),
        _ => GroupAsk::Offsets {
            group: number(random, 3),
            of: random.percent(60).then(|| places(random)),
        },
    }
}
