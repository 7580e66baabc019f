//! Compares the indexed authorizer with a simple linear scan, on random ACLs and requests.

use std::collections::BTreeSet;
use std::sync::Arc;

use authorizer_core::{
    Authorizer, Client, Operation, PatternType, Permission, Resource, ResourceType, Rule,
};
use metadata::records::{AccessControlEntryRecord, RemoveAccessControlEntryRecord};
use metadata::{Image, Record, replay};
use types::{ControllerEpoch, Offset, Principal, Uuid};

fn super_users() -> BTreeSet<Principal> {
    [Principal::user("root")].into()
}

/// A small linear congruential generator: the test needs variety, not quality.
struct Rng(u64);

impl Rng {
    fn next_below(&mut self, sides: usize) -> usize {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.0 >> 33).expect("31 bits") % sides
    }

    fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.next_below(all.len())]
    }
}

const NAMES: [&str; 9] = ["*", "a", "ab", "abc", "b", "abd", "ba", "é", "éa"];
const PRINCIPALS: [&str; 4] = ["User:a", "User:b", "User:*", "Group:a"];
const HOSTS: [&str; 5] = ["*", "10.0.0.1", "10.0.0.0/8", "10.0.0.2", "::1"];
const RESOURCE_TYPES: [ResourceType; 2] = [ResourceType::Topic, ResourceType::Group];

fn entry(rng: &mut Rng, id: u128) -> AccessControlEntryRecord {
    AccessControlEntryRecord {
        id: Uuid(id.to_be_bytes()),
        resource_type: rng.pick(&RESOURCE_TYPES).number(),
        resource_name: rng.pick(&NAMES).into(),
        pattern_type: rng.pick(PatternType::ALL).number(),
        principal: rng.pick(&PRINCIPALS).into(),
        host: rng.pick(&HOSTS).into(),
        operation: rng.pick(&Operation::ALL[..9]).number(),
        // Make DENY entries rare, so that some requests are allowed.
        permission_type: if rng.next_below(4) == 0 { 2 } else { 3 },
    }
}

/// The reference model: applies Kafka's documented rules to all entries.
fn is_allowed_by_model(
    entries: &[AccessControlEntryRecord],
    client: &Client,
    operation: Operation,
    resource: Resource<'_>,
    by_default: bool,
) -> bool {
    let applicable = entries.iter().filter(|entry| {
        let entry_value = &*entry.resource_name;
        let name_matches = match entry.pattern_type {
            3 => entry_value == "*" || entry_value == resource.name,
            _ => resource.name.starts_with(entry_value),
        };
        name_matches && entry.resource_type == resource.resource_type.number()
    });
    let applicable: Vec<_> = applicable.collect();
    if applicable.is_empty() {
        return by_default;
    }
    let matches_client = |entry: &&&AccessControlEntryRecord| {
        let host = match &*entry.host {
            "*" => true,
            "10.0.0.0/8" => client.host.starts_with("10."),
            entry_value => entry_value == &*client.host,
        };
        let principal = &*entry.principal;
        host && (principal == "User:*" || principal == client.principal.to_string())
    };
    let has_entry = |permission: Permission, operations: &[Operation]| {
        applicable.iter().filter(matches_client).any(|entry| {
            let has_operation = operations.iter().any(|it| it.number() == entry.operation);
            entry.permission_type == permission.number() && has_operation
        })
    };
    let implying: &[Operation] = match operation {
        Operation::Describe => &[
            Operation::Read,
            Operation::Write,
            Operation::Delete,
            Operation::Alter,
        ],
        Operation::DescribeConfigs => &[Operation::AlterConfigs],
        _ => &[],
    };
    let entry_value = [operation, Operation::All];
    !has_entry(Permission::Deny, &entry_value)
        && (has_entry(Permission::Allow, &entry_value) || has_entry(Permission::Allow, implying))
}

#[test]
fn indexed_authorizer_agrees_with_linear_scan() {
    for seed in 0..400 {
        let mut rng = Rng(seed);
        let mut image = Image::empty();
        let mut entries: Vec<AccessControlEntryRecord> = Vec::new();
        let mut offset = 0;
        let mut write = |image: &mut Image, record: Record| {
            let written = replay(image, Offset(offset), ControllerEpoch(1), &[record]);
            *image = written.expect("replayed").0;
            offset += 1;
        };
        for id in 1..=1 + rng.next_below(25) as u128 {
            let entry = entry(&mut rng, id);
            write(&mut image, entry.clone().into());
            entries.push(entry);
            if rng.next_below(4) == 0 {
                let removed = entries.swap_remove(rng.next_below(entries.len()));
                let id = removed.id;
                write(&mut image, RemoveAccessControlEntryRecord { id }.into());
            }
        }
        let by_default = rng.next_below(2) == 0;
        let super_users = super_users();
        let authorizer = Authorizer::new(&super_users, by_default);
        let access = &image.security_and_quotas().access_control;
        for _ in 0..60 {
            let client = Client {
                principal: Arc::new(
                    rng.pick(&["User:a", "User:c", "Group:a"])
                        .parse()
                        .expect("one"),
                ),
                host: rng.pick(&["10.0.0.1", "10.0.0.3", "::1"]).into(),
            };
            let resource = Resource {
                resource_type: rng.pick(&RESOURCE_TYPES),
                name: rng.pick(&["a", "ab", "abc", "abcd", "b", "éab", "x"]),
            };
            let operation = rng.pick(&Operation::ALL[1..9]);
            let decision = authorizer.decide(access, &client, operation, resource);
            let expected = is_allowed_by_model(&entries, &client, operation, resource, by_default);
            assert_eq!(
                decision.is_allowed, expected,
                "seed {seed}: {client:?} {operation} {resource}, {:?} decided. Entries: \
                 {entries:#?}",
                decision.rule
            );
            if let Rule::Entry(entry) = decision.rule {
                assert!(entries.contains(entry));
                assert_eq!(entry.permission_type == 3, decision.is_allowed);
            }
        }
        // The ACLs survive a snapshot round trip.
        let position = image.position();
        let loaded = Image::from_snapshot(position, image.to_records()).expect("a snapshot");
        assert_eq!(&loaded.security_and_quotas().access_control, access);
    }
}

fn acl_record(principal: &str, operation: Operation, permission: Permission, name: &str) -> Record {
    AccessControlEntryRecord {
        id: Uuid([u8::try_from(name.len()).expect("short") + operation.number() as u8; 16]),
        resource_type: ResourceType::Topic.number(),
        resource_name: name.into(),
        pattern_type: PatternType::Literal.number(),
        principal: principal.into(),
        host: "*".into(),
        operation: operation.number(),
        permission_type: permission.number(),
    }
    .into()
}

#[test]
fn super_users_bypass_deny_acls() {
    let denied = acl_record("User:*", Operation::All, Permission::Deny, "*");
    let (image, _) =
        replay(&Image::empty(), Offset(0), ControllerEpoch(1), &[denied]).expect("replayed");
    let access = &image.security_and_quotas().access_control;
    let super_users = super_users();
    let authorizer = Authorizer::new(&super_users, true);
    let client = |name| Client {
        principal: Arc::new(Principal::user(name)),
        host: "10.0.0.1".into(),
    };
    let decide = |name| {
        authorizer.decide(
            access,
            &client(name),
            Operation::Write,
            Resource::topic("t"),
        )
    };
    assert_eq!(decide("root").rule, Rule::SuperUser);
    assert!(decide("root").is_allowed && !decide("a").is_allowed);
    let anywhere =
        |name| authorizer.allows_any(access, &client(name), Operation::Write, ResourceType::Topic);
    assert!(anywhere("root") && !anywhere("a"));
}

#[test]
fn allows_any_requires_allowed_topic_that_is_not_denied() {
    let client = Client {
        principal: Arc::new(Principal::user("a")),
        host: "10.0.0.1".into(),
    };
    let allows_any = |records: &[Record]| {
        let (image, _) =
            replay(&Image::empty(), Offset(0), ControllerEpoch(1), records).expect("replayed");
        let access = &image.security_and_quotas().access_control;
        Authorizer::new(&super_users(), false).allows_any(
            access,
            &client,
            Operation::Write,
            ResourceType::Topic,
        )
    };
    let allowed = acl_record("User:a", Operation::Write, Permission::Allow, "abc");
    assert!(allows_any(std::slice::from_ref(&allowed)));
    assert!(!allows_any(&[acl_record(
        "User:a",
        Operation::Read,
        Permission::Allow,
        "abc"
    )]));
    assert!(!allows_any(&[
        allowed.clone(),
        acl_record("User:*", Operation::All, Permission::Deny, "abc")
    ]));
    assert!(allows_any(&[
        allowed,
        acl_record("User:*", Operation::All, Permission::Deny, "ab")
    ]));
}
