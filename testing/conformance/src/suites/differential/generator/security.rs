//! Generates requests about ACLs, SCRAM credentials, quotas and delegation tokens. None of them
//! restricts the test clients.

use super::Random;
use crate::suites::differential::ask::{Acl, Credential, Entity, Name, Quota, SecurityAsk};

/// The wildcard code for resource types, pattern types, operations and permissions.
const ANY: i8 = 1;

/// Quota keys with their valid and invalid values.
const QUOTAS: [(&str, &[i64], &[i64]); 5] = [
    ("producer_byte_rate", &[1 << 40, 1 << 41], &[0, -1]),
    ("consumer_byte_rate", &[1 << 40, 1 << 41], &[0, -1]),
    ("request_percentage", &[1_000_000], &[0]),
    ("controller_mutation_rate", &[1_000_000], &[-1]),
    ("no_such_rate", &[], &[1]),
];

// RENAME ask request
pub(super) fn ask(random: &mut Random) -> SecurityAsk {
    match random.below(20) {
        0..4 => SecurityAsk::AddAcls(added(random)),
        4..7 => SecurityAsk::Acls(filter(random)),
        7 => SecurityAsk::RemoveAcls((0..=random.below(2)).map(|_| filter(random)).collect()),
        8 | 9 => SecurityAsk::Users(random.percent(60).then(|| users(random))),
        10..13 => SecurityAsk::ChangeUsers {
            remove: match random.percent(30) {
                true => vec![(user(random), mechanism(random))],
                false => Vec::new(),
            },
            store: (0..random.below(3)).map(|_| credential(random)).collect(),
        },
        13 | 14 => quotas(random),
        15..18 => {
            let of = (0..=random.below(2)).map(|_| {
                let entity = entity(random);
                let quotas = (0..=random.below(2)).map(|_| quota(random, &entity));
                let quotas = quotas.collect();
                (entity, quotas)
            });
            SecurityAsk::ChangeQuotas {
                of: of.collect(),
                only_check: random.percent(10),
            }
        }
        _ => match random.below(4) {
            0 => SecurityAsk::CreateToken(users(random), random.one(&[-1, 60_000])),
            1 => SecurityAsk::RenewToken,
            2 => SecurityAsk::ExpireToken,
            _ => SecurityAsk::Tokens(random.percent(50).then(|| users(random))),
        },
    }
}

// RENAME own run_scoped_name
fn own(random: &mut Random) -> Name {
    Name::Own(u8::try_from(random.below(2)).unwrap_or(0))
}

fn user(random: &mut Random) -> Name {
    let own = own(random);
    random.mostly(&[own], &[Name::Text("nobody"), Name::Text("")])
}

/// Picks one or two distinct users.
fn users(random: &mut Random) -> Vec<Name> {
    match random.percent(30) {
        true => vec![Name::Own(0), Name::Own(1)],
        false => vec![user(random)],
    }
}

/// Returns one or two ACLs. An invalid ACL is sent alone, because Kafka rejects the whole request.
// RENAME added acls_to_create
fn added(random: &mut Random) -> Vec<Acl> {
    const SPECIAL: [i8; 3] = [0, ANY, 99];
    let acls: Vec<Acl> = (0..=random.below(2)).map(|_| acl(random)).collect();
    let is_none = |acl: &&Acl| {
        let mut numbers = [acl.kind, acl.pattern, acl.operation, acl.permission].into_iter();
        numbers.any(|number| SPECIAL.contains(&number)) || acl.pattern == 2 || acl.permission == 7
    };
    match acls.iter().find(is_none) {
        Some(alone) => vec![*alone],
        None => acls,
    }
}

fn acl(random: &mut Random) -> Acl {
    const CLUSTER: i8 = 4;
    let kind = random.mostly(&[2, 2, 3, CLUSTER, 5, 6, 7], &[0, ANY, 99]);
    let own = own(random);
    Acl {
        kind,
        resource: Some(match kind {
            CLUSTER => random.mostly(&[Name::Text("kafka-cluster")], &[own]),
            _ => random.mostly(&[own, own, Name::Text("*")], &[Name::Text("")]),
        }),
        pattern: random.mostly(&[3, 3, 4], &[0, ANY, 2]),
        principal: Some(random.mostly(
            &[own, own, Name::Text("User:*")],
            &[Name::Text("nobody"), Name::Text(""), Name::Text("Team:a")],
        )),
        host: Some(random.mostly(&["*", "10.0.0.1"], &["", "somewhere"])),
        operation: random.mostly(&[2, 3, 4, 5, 6, 7, 8, 10, 11, 12], &[0, ANY, 99]),
        permission: random.mostly(&[2, 3, 3], &[0, ANY, 7]),
    }
}

fn filter(random: &mut Random) -> Acl {
    let acl = acl(random);
    let mut any = |value: i8| match random.percent(60) {
        true => ANY,
        false => value,
    };
    let (kind, operation, permission) = (any(acl.kind), any(acl.operation), any(acl.permission));
    Acl {
        kind,
        resource: acl.resource.filter(|_| random.percent(50)),
        pattern: random.mostly(&[ANY, 2, 3, 4], &[0, 99]),
        principal: acl.principal.filter(|_| random.percent(40)),
        host: acl.host.filter(|_| random.percent(20)),
        operation,
        permission,
    }
}

fn mechanism(random: &mut Random) -> i8 {
    random.mostly(&[1, 2], &[0, 3, 99])
}

fn credential(random: &mut Random) -> Credential {
    Credential {
        user: user(random),
        mechanism: mechanism(random),
        iterations: random.mostly(&[4096, 8192, 16_384], &[4095, 16_385, 0, -1]),
        salt_bytes: random.mostly(&[16], &[0]),
    }
}

/// Picks a quota entity. User and client ID can be combined, but an IP address must stand alone.
fn entity(random: &mut Random) -> Entity {
    let name = |random: &mut Random| {
        let own = own(random);
        random.mostly(&[Some(own), Some(own), None], &[Some(Name::Text(""))])
    };
    match random.below(20) {
        0..7 => vec![("user", name(random))],
        7..12 => vec![("client-id", name(random))],
        12..16 => vec![("user", name(random)), ("client-id", name(random))],
        16 | 17 => vec![(
            "ip",
            random.mostly(
                &[Some(Name::Text("10.0.0.1")), None],
                &[Some(Name::Text("no address"))],
            ),
        )],
        18 => vec![("ip", None), ("user", name(random))],
        _ => random.one(&[vec![], vec![("team", None)]]),
    }
}

fn quota(random: &mut Random, entity: &Entity) -> Quota {
    let (key, good, bad) = match entity.first() {
        Some(("ip", _)) if !random.percent(10) => (
            "connection_creation_rate",
            [1_000_000].as_slice(),
            [-1].as_slice(),
        ),
        _ => random.one(&QUOTAS),
    };
    let value = match good.is_empty() || random.percent(6) {
        true => random.one(bad),
        false => random.one(good),
    };
    (key, (!random.percent(25)).then_some(value))
}

// RENAME quotas describe_quotas
fn quotas(random: &mut Random) -> SecurityAsk {
    const EXACT: i8 = 0;
    let types = random.mostly(
        &[
            vec!["user"],
            vec!["client-id"],
            vec!["user", "client-id"],
            vec!["ip"],
            vec![],
        ],
        &[vec!["team"], vec!["user", "user"], vec!["ip", "user"]],
    );
    let of = types.into_iter().map(|entity| {
        // Match types: exact name, default entity, or any name.
        let kind = random.mostly(&[EXACT, 1, 2], &[3]);
        let own = own(random);
        let name = match kind == EXACT {
            true => random.mostly(&[Some(own)], &[None]),
            false => random.mostly(&[None], &[Some(own)]),
        };
        (entity, kind, name)
    });
    SecurityAsk::Quotas {
        of: of.collect(),
        strict: random.percent(40),
    }
}
