//! `highwater acl`: lists, adds, removes and explains ACLs.

use std::collections::BTreeSet;
use std::sync::Arc;

use authorizer_core::{
    Authorizer, Client, Operation, PatternType, Permission, Resource, ResourceType, Rule,
};
use client::{Cluster, Resource as ConfigResource};
use metadata::records::AccessControlEntryRecord;
use metadata::{Image, Record, replay};
use serde_json::{Value, json};
use types::{ControllerEpoch, Offset, Principal, Uuid};

use super::Failure;
use super::arguments::{
    AclArguments, AclCommand, AclWord, Confirmation, ResourceName, to_kebab_case,
};
use super::confirm::{self, Prompt};
use super::output::Output;

/// A placeholder client address that only ACLs with the wildcard host match.
const ANY_ADDRESS: &str = "any other address";

pub(crate) fn run(
    command: &AclCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        AclCommand::List {
            principal,
            resource,
        } => list_acls(principal.as_deref(), resource.as_ref(), cluster, output),
        AclCommand::Add(arguments) => {
            let entries = build_acl_entries(arguments)?;
            cluster.create_acls(&entries)?;
            let descriptions = entries.iter().map(describe_acl).collect::<Vec<_>>();
            let text = format!("added: {}", descriptions.join("; "));
            output.print_result(&text, &json!({"added": descriptions}))
        }
        AclCommand::Remove {
            arguments,
            confirmation,
        } => remove(
            &build_acl_entries(arguments)?,
            *confirmation,
            cluster,
            output,
        ),
        AclCommand::Explain {
            principal,
            operation,
            resource,
            host,
        } => explain(
            principal,
            host.as_deref(),
            *operation,
            resource,
            cluster,
            output,
        ),
    }
}

fn remove(
    entries: &[AccessControlEntryRecord],
    confirmation: Confirmation,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let find_existing = |cluster: &mut Cluster| -> Result<Vec<String>, Failure> {
        let existing = cluster.acls()?;
        let matching = existing.iter().filter(|acl| entries.contains(acl));
        Ok(matching.map(describe_acl).collect())
    };
    let (count, text, value) = if confirmation.dry_run {
        let acls = find_existing(cluster)?;
        let value = json!({"removed": acls.len(), "acls": acls, "dry_run": true});
        (
            acls.len(),
            format!("would remove: {}", acls.join("; ")),
            value,
        )
    } else {
        confirm::ask(cluster, confirmation.yes, |cluster| {
            let acls = find_existing(cluster)?;
            let question = format!("Remove {}?", super::humanize::count(acls.len(), "ACL"));
            Ok((!acls.is_empty()).then(|| Prompt::new(question).details(acls)))
        })?;
        let count = cluster.delete_acls(entries)?;
        (count, format!("removed {count}"), json!({"removed": count}))
    };
    if count == 0 {
        let descriptions = entries.iter().map(describe_acl).collect::<Vec<_>>();
        let reason = format!("there is no such ACL: {}", descriptions.join("; "));
        return Err(Failure::new(super::failure::REJECTED, reason, ""));
    }
    output.print_result(&text, &value)
}

/// Normalizes a principal. A bare name such as `alice` becomes `User:alice`.
fn normalize_principal(text: &str) -> String {
    match text.parse::<Principal>() {
        Ok(principal) => principal.to_string(),
        Err(_) => Principal::user(text).to_string(),
    }
}

fn operations_and_resource(words: &[AclWord]) -> Result<(Vec<Operation>, &ResourceName), Failure> {
    let misplaced = || {
        Failure::usage(
            "specify exactly one resource, such as topic:orders, after the operations".to_owned(),
        )
    };
    let [before @ .., AclWord::Resource(resource)] = words else {
        return Err(misplaced());
    };
    let mut operations = Vec::new();
    for word in before {
        match word {
            AclWord::Operations(more) => operations.extend(more),
            AclWord::Resource(_) => return Err(misplaced()),
        }
    }
    Ok((operations, resource))
}

/// Returns the operations and resources that the arguments name, with `--producer` and `--consumer`
/// expanded as in `kafka-acls`.
fn expand_actions(arguments: &AclArguments) -> Result<Vec<(Operation, Resource<'_>)>, Failure> {
    use Operation::{Create, Describe, Read, Write};

    let (
        explicit_operations,
        ResourceName {
            resource_type,
            name,
        },
    ) = operations_and_resource(&arguments.words)?;
    let operations: &[Operation] = match (arguments.producer, arguments.consumer) {
        (false, false) if explicit_operations.is_empty() => {
            return Err(Failure::usage(
                "specify operations such as read,write before the resource, or use --producer or \
                 --consumer"
                    .to_owned(),
            ));
        }
        (false, false) => &explicit_operations,
        _ if !explicit_operations.is_empty() => {
            return Err(Failure::usage(
                "--producer and --consumer cannot be combined with operations".to_owned(),
            ));
        }
        _ if *resource_type != ResourceType::Topic => {
            return Err(Failure::usage(format!(
                "--producer and --consumer need a topic, such as topic:orders, but the resource \
                 is a {}",
                to_kebab_case(resource_type.name())
            )));
        }
        (true, false) => &[Write, Describe, Create],
        (false, true) => &[Read, Describe],
        (true, true) => &[Read, Write, Describe, Create],
    };
    let resources = [
        (*resource_type, Some(name), operations),
        (ResourceType::Group, arguments.group.as_ref(), &[Read]),
        (
            ResourceType::TransactionalId,
            arguments.transactional_id.as_ref(),
            &[Write, Describe],
        ),
    ];
    let mut actions = Vec::new();
    for (resource_type, name, operations) in resources {
        if let Some(name) = name {
            actions.extend(operations.iter().map(|operation| {
                (
                    *operation,
                    Resource {
                        resource_type,
                        name,
                    },
                )
            }));
        }
    }
    Ok(actions)
}

fn build_acl_entries(arguments: &AclArguments) -> Result<Vec<AccessControlEntryRecord>, Failure> {
    let pattern = match arguments.prefixed {
        true => PatternType::Prefixed,
        false => PatternType::Literal,
    };
    let permission = match arguments.deny {
        true => Permission::Deny,
        false => Permission::Allow,
    };
    let entries = expand_actions(arguments)?
        .into_iter()
        .map(|(operation, resource)| AccessControlEntryRecord {
            resource_type: resource.resource_type.number(),
            resource_name: resource.name.into(),
            pattern_type: pattern.number(),
            principal: normalize_principal(&arguments.principal).into(),
            host: (&arguments.host).into(),
            operation: operation.number(),
            permission_type: permission.number(),
            ..AccessControlEntryRecord::default()
        });
    Ok(entries.collect())
}

/// Formats an ACL as a row of `acl list`.
fn format_columns(entry: &AccessControlEntryRecord) -> [String; 5] {
    let number = |number: i8| format!("unknown ({number})");
    let format_name =
        |name: Option<&'static str>, code: i8| name.map_or_else(|| number(code), to_kebab_case);
    let kind = ResourceType::from_number(entry.resource_type);
    let kind = format_name(kind.map(ResourceType::name), entry.resource_type);
    let is_prefixed = entry.pattern_type == PatternType::Prefixed.number();
    let resource = match kind.as_str() {
        "cluster" => kind,
        _ if is_prefixed => format!("{kind}:{} (prefixed)", entry.resource_name),
        _ => format!("{kind}:{}", entry.resource_name),
    };
    let permission = Permission::from_number(entry.permission_type);
    let operation = Operation::from_number(entry.operation);
    [
        entry.principal.to_string(),
        format_name(permission.map(Permission::name), entry.permission_type),
        format_name(operation.map(Operation::name), entry.operation),
        resource,
        entry.host.to_string(),
    ]
}

fn describe_acl(entry: &AccessControlEntryRecord) -> String {
    let [principal, permission, operation, resource, host] = format_columns(entry);
    match host.as_str() {
        "*" => format!("{permission} {principal} {operation} {resource}"),
        _ => format!("{permission} {principal} {operation} {resource} from {host}"),
    }
}

fn list_acls(
    principal_filter: Option<&str>,
    resource: Option<&ResourceName>,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let principal_filter = principal_filter.map(normalize_principal);
    let matches_filter = |entry: &AccessControlEntryRecord| {
        let name_matches = principal_filter
            .as_deref()
            .is_none_or(|it| *it == *entry.principal);
        name_matches && resource.is_none_or(|resource| applies_to(entry, resource))
    };
    let entries = cluster.acls()?;
    let mut rows: Vec<_> = entries
        .iter()
        .filter(|it| matches_filter(it))
        .map(format_columns)
        .collect();
    rows.sort();
    let rows = rows.into_iter().map(|row| row.map(Value::from).to_vec());
    output.print_rows(
        &["principal", "permission", "operation", "resource", "host"],
        rows.collect(),
    )
}

fn applies_to(entry: &AccessControlEntryRecord, resource: &ResourceName) -> bool {
    let acl_name = &*entry.resource_name;
    let name_matches = match PatternType::from_number(entry.pattern_type) {
        Some(PatternType::Prefixed) => resource.name.starts_with(acl_name),
        _ => acl_name == "*" || acl_name == resource.name,
    };
    name_matches && entry.resource_type == resource.resource_type.number()
}

/// Runs the broker's authorizer locally, with the cluster's ACLs and one broker's settings.
fn explain(
    principal_text: &str,
    host: Option<&str>,
    operation: Operation,
    resource: &ResourceName,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let entries = cluster.acls()?;
    let records: Vec<Record> = (1..)
        .zip(entries)
        .map(|(id, entry)| {
            let id = Uuid::from_u128(id);
            AccessControlEntryRecord { id, ..entry }.into()
        })
        .collect();
    let image = replay(&Image::empty(), Offset(0), ControllerEpoch(0), &records)
        .map_err(|error| Failure::failed(error.to_string()))?
        .0;
    let AuthorizerSettings {
        super_users,
        allow_everyone,
    } = authorizer_settings(cluster)?;
    let principal: Principal = normalize_principal(principal_text)
        .parse()
        .map_err(|_| Failure::usage(format!("{principal_text} is not a principal")))?;
    let client = Client {
        principal: Arc::new(principal),
        host: host.unwrap_or(ANY_ADDRESS).into(),
    };
    let requested_resource = Resource {
        resource_type: resource.resource_type,
        name: &resource.name,
    };
    let access = &image.security_and_quotas().access_control;
    let decision = Authorizer::new(&super_users, allow_everyone).decide(
        access,
        &client,
        operation,
        requested_resource,
    );
    let rule = match decision.rule {
        Rule::Entry(entry) => describe_acl(entry),
        rule => rule.to_string(),
    };
    let verdict = match decision.is_allowed {
        true => "allowed",
        false => "denied",
    };
    let value = json!({
        "principal": client.principal.to_string(),
        "operation": to_kebab_case(operation.name()),
        "resource": format!("{}:{}", to_kebab_case(resource.resource_type.name()), resource.name),
        "host": host,
        "allowed": decision.is_allowed,
        "rule": rule,
    });
    output.print_result(&format!("{verdict}: {rule}"), &value)
}

struct AuthorizerSettings {
    super_users: BTreeSet<Principal>,
    /// Whether resources without ACLs are open to all principals.
    allow_everyone: bool,
}

/// Reads `super.users` and `allow.everyone.if.no.acl.found` from any broker.
fn authorizer_settings(cluster: &mut Cluster) -> Result<AuthorizerSettings, Failure> {
    let broker = cluster.any_broker()?;
    let configs = cluster.describe_configs(&ConfigResource::Broker(broker))?;
    let value = |key: &str| {
        let entry = configs.iter().find(|entry| entry.name == key);
        entry.and_then(|entry| entry.value.as_deref()).unwrap_or("")
    };
    let super_users = value("super.users").split(';');
    let super_users = super_users.filter_map(|name| name.trim().parse().ok());
    Ok(AuthorizerSettings {
        super_users: super_users.collect(),
        allow_everyone: value("allow.everyone.if.no.acl.found").eq_ignore_ascii_case("true"),
    })
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct AddCommand {
        #[command(flatten)]
        arguments: AclArguments,
    }

    /// Returns the ACLs that `acl add` creates, or `None` if it rejects the arguments.
    fn added_acls(words: &str) -> Option<String> {
        let parsed =
            AddCommand::try_parse_from(["add"].into_iter().chain(words.split(' '))).ok()?;
        let entries = build_acl_entries(&parsed.arguments).ok()?;
        let text: Vec<String> = entries.iter().map(describe_acl).collect();
        Some(text.join(", ").replace("allow User:alice ", ""))
    }

    #[test]
    fn producer_and_consumer_flags_expand_as_in_kafka_acls() {
        for (words, expected) in [
            (
                "alice --producer topic:t",
                "write topic:t, describe topic:t, create topic:t",
            ),
            (
                "alice topic:t --producer --transactional-id x",
                "write topic:t, describe topic:t, create topic:t, write transactional-id:x, \
                 describe transactional-id:x",
            ),
            (
                "alice --consumer topic:t --group g --prefixed",
                "read topic:t (prefixed), describe topic:t (prefixed), read group:g (prefixed)",
            ),
            (
                "--producer --consumer --group g alice topic:t",
                "read topic:t, write topic:t, describe topic:t, create topic:t, read group:g",
            ),
        ] {
            assert_eq!(added_acls(words).as_deref(), Some(expected), "{words}");
        }
    }

    #[test]
    fn operations_are_separated_by_commas_or_spaces() {
        for words in [
            "alice read,write topic:t",
            "alice read write topic:t",
            "-- alice read,write topic:t",
            "alice --host * read,write topic:t",
        ] {
            assert_eq!(
                added_acls(words).as_deref(),
                Some("read topic:t, write topic:t"),
                "{words}"
            );
        }
    }

    #[test]
    fn incomplete_or_contradictory_arguments_are_rejected() {
        for words in [
            "alice topic:t",
            "alice --producer",
            "alice read",
            "alice read topic:t topic:u",
            "alice --producer topic:t --deny",
            "alice --producer group:g",
            "alice --consumer topic:t",
            "alice read topic:t --producer",
            "alice read topic:t --group g",
            "alice --producer topic:t --group g",
            "alice --consumer topic:t --group g --transactional-id x",
        ] {
            assert_eq!(added_acls(words), None, "{words}");
        }
    }
}
