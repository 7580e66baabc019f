//! Requests of members and about groups.

use super::{Random, place, places};
use crate::suites::differential::ask::{GroupAsk, Join, Who};

/// Protocols that members support.
const PROTOCOLS: [&[&str]; 3] = [
    &["range"],
    &["range", "roundrobin"],
    &["roundrobin", "range"],
];

fn number(random: &mut Random, end: usize) -> u8 {
    u8::try_from(random.below(end)).unwrap_or(0)
}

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
        // Without its name a static member would be another one each time, and the group would wait for those before it.
        version: match who.is_static() {
            true => random.version(5, 9),
            false => random.version(0, 9),
        },
        sync_version: random.version(0, 5),
        protocols: random.mostly(&PROTOCOLS, &[&["sticky"]]).to_vec(),
        session_timeout_ms: match expires {
            // The least that a coordinator takes: on a busy machine, a member needs some of it to join.
            true => 6000,
            false => random.mostly(&[600_000], &[10, 1 << 30]),
        },
        expires,
    }
}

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

/// A request that changes nothing.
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
