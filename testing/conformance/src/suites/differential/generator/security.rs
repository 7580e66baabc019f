//! Generates requests about ACLs, SCRAM credentials, quotas and delegation tokens. None of them
//! restricts the test clients.

use super::Random;
use crate::suites::differential::spec::{Acl, Credential, Entity, Name, Quota, SecurityRequest};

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

pub(super) fn request(random: &mut Random) -> SecurityRequest {
    match random.below(20) {
        0..4 => SecurityRequest::AddAcls(acls_to_create(random)),
        4..7 => SecurityRequest::DescribeAcls(random_acl_filter(random)),
        7 => SecurityRequest::RemoveAcls(
            (0..=random.below(2))
                .map(|_| random_acl_filter(random))
                .collect(),
        ),
        8 | 9 => SecurityRequest::DescribeCredentials(
            random.chance_percent(60).then(|| random_users(random)),
        ),
        10..13 => SecurityRequest::AlterCredentials {
            remove: match random.chance_percent(30) {
                true => vec![(random_user(random), random_mechanism(random))],
                false => Vec::new(),
            },
            store: (0..random.below(3))
                .map(|_| random_credential(random))
                .collect(),
        },
        13 | 14 => describe_quotas(random),
        15..18 => {
            let entries = (0..=random.below(2)).map(|_| {
                let entity = random_entity(random);
                let quotas = (0..=random.below(2)).map(|_| random_quota(random, &entity));
                let quotas = quotas.collect();
                (entity, quotas)
            });
            SecurityRequest::AlterQuotas {
                entries: entries.collect(),
                validate_only: random.chance_percent(10),
            }
        }
        _ => match random.below(4) {
            0 => SecurityRequest::CreateToken(random_users(random), random.choose(&[-1, 60_000])),
            1 => SecurityRequest::RenewToken,
            2 => SecurityRequest::ExpireToken,
            _ => SecurityRequest::DescribeTokens(
                random.chance_percent(50).then(|| random_users(random)),
            ),
        },
    }
}

fn run_scoped_name(random: &mut Random) -> Name {
    Name::RunScoped(u8::try_from(random.below(2)).unwrap_or(0))
}

fn random_user(random: &mut Random) -> Name {
    let scoped = run_scoped_name(random);
    random.choose_mostly(&[scoped], &[Name::Literal("nobody"), Name::Literal("")])
}

/// Picks one or two distinct users.
fn random_users(random: &mut Random) -> Vec<Name> {
    match random.chance_percent(30) {
        true => vec![Name::RunScoped(0), Name::RunScoped(1)],
        false => vec![random_user(random)],
    }
}

/// Returns one or two ACLs. An invalid ACL is sent alone, because Kafka rejects the whole request.
fn acls_to_create(random: &mut Random) -> Vec<Acl> {
    const INVALID_CODES: [i8; 3] = [0, ANY, 99];
    let acls: Vec<Acl> = (0..=random.below(2)).map(|_| random_acl(random)).collect();
    let is_invalid = |acl: &&Acl| {
        let mut numbers = [
            acl.resource_type,
            acl.pattern,
            acl.operation,
            acl.permission,
        ]
        .into_iter();
        numbers.any(|number| INVALID_CODES.contains(&number))
            || acl.pattern == 2
            || acl.permission == 7
    };
    match acls.iter().find(is_invalid) {
        Some(invalid) => vec![*invalid],
        None => acls,
    }
}

fn random_acl(random: &mut Random) -> Acl {
    const CLUSTER: i8 = 4;
    let kind = random.choose_mostly(&[2, 2, 3, CLUSTER, 5, 6, 7], &[0, ANY, 99]);
    let scoped = run_scoped_name(random);
    Acl {
        resource_type: kind,
        resource: Some(match kind {
            CLUSTER => random.choose_mostly(&[Name::Literal("kafka-cluster")], &[scoped]),
            _ => random.choose_mostly(&[scoped, scoped, Name::Literal("*")], &[Name::Literal("")]),
        }),
        pattern: random.choose_mostly(&[3, 3, 4], &[0, ANY, 2]),
        principal: Some(random.choose_mostly(
            &[scoped, scoped, Name::Literal("User:*")],
            &[
                Name::Literal("nobody"),
                Name::Literal(""),
                Name::Literal("Team:a"),
            ],
        )),
        host: Some(random.choose_mostly(&["*", "10.0.0.1"], &["", "somewhere"])),
        operation: random.choose_mostly(&[2, 3, 4, 5, 6, 7, 8, 10, 11, 12], &[0, ANY, 99]),
        permission: random.choose_mostly(&[2, 3, 3], &[0, ANY, 7]),
    }
}

fn random_acl_filter(random: &mut Random) -> Acl {
    let acl = random_acl(random);
    let mut any = |value: i8| match random.chance_percent(60) {
        true => ANY,
        false => value,
    };
    let (kind, operation, permission) = (
        any(acl.resource_type),
        any(acl.operation),
        any(acl.permission),
    );
    Acl {
        resource_type: kind,
        resource: acl.resource.filter(|_| random.chance_percent(50)),
        pattern: random.choose_mostly(&[ANY, 2, 3, 4], &[0, 99]),
        principal: acl.principal.filter(|_| random.chance_percent(40)),
        host: acl.host.filter(|_| random.chance_percent(20)),
        operation,
        permission,
    }
}

fn random_mechanism(random: &mut Random) -> i8 {
    random.choose_mostly(&[1, 2], &[0, 3, 99])
}

fn random_credential(random: &mut Random) -> Credential {
    Credential {
        user: random_user(random),
        mechanism: random_mechanism(random),
        iterations: random.choose_mostly(&[4096, 8192, 16_384], &[4095, 16_385, 0, -1]),
        salt_bytes: random.choose_mostly(&[16], &[0]),
    }
}

/// Picks a quota entity. User and client ID can be combined, but an IP address must stand alone.
fn random_entity(random: &mut Random) -> Entity {
    let name = |random: &mut Random| {
        let scoped = run_scoped_name(random);
        random.choose_mostly(
            &[Some(scoped), Some(scoped), None],
            &[Some(Name::Literal(""))],
        )
    };
    match random.below(20) {
        0..7 => vec![("user", name(random))],
        7..12 => vec![("client-id", name(random))],
        12..16 => vec![("user", name(random)), ("client-id", name(random))],
        16 | 17 => vec![(
            "ip",
            random.choose_mostly(
                &[Some(Name::Literal("10.0.0.1")), None],
                &[Some(Name::Literal("no address"))],
            ),
        )],
        18 => vec![("ip", None), ("user", name(random))],
        _ => random.choose(&[vec![], vec![("team", None)]]),
    }
}

fn random_quota(random: &mut Random, entity: &Entity) -> Quota {
    let (key, good, bad) = match entity.first() {
        Some(("ip", _)) if !random.chance_percent(10) => (
            "connection_creation_rate",
            [1_000_000].as_slice(),
            [-1].as_slice(),
        ),
        _ => random.choose(&QUOTAS),
    };
    let value = match good.is_empty() || random.chance_percent(6) {
        true => random.choose(bad),
        false => random.choose(good),
    };
    (key, (!random.chance_percent(25)).then_some(value))
}

fn describe_quotas(random: &mut Random) -> SecurityRequest {
    const MATCH_EXACT: i8 = 0;
    let types = random.choose_mostly(
        &[
            vec!["user"],
            vec!["client-id"],
            vec!["user", "client-id"],
            vec!["ip"],
            vec![],
        ],
        &[vec!["team"], vec!["user", "user"], vec!["ip", "user"]],
    );
    let entries = types.into_iter().map(|entity| {
        // Match types: exact name, default entity, or any name.
        let kind = random.choose_mostly(&[MATCH_EXACT, 1, 2], &[3]);
        let scoped = run_scoped_name(random);
        let name = match kind == MATCH_EXACT {
            true => random.choose_mostly(&[Some(scoped)], &[None]),
            false => random.choose_mostly(&[None], &[Some(scoped)]),
        };
        (entity, kind, name)
    });
    SecurityRequest::DescribeQuotas {
        components: entries.collect(),
        strict: random.chance_percent(40),
    }
}
