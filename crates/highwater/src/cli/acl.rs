//! `highwater acl`: lists, adds, removes and explains ACLs.

use client::Cluster;
use serde_json::Value;
use views::acl::{self, Acl, AclRequest, Operation, ResourceName};
use views::to_json;

use super::Failure;
use super::arguments::{AclArguments, AclCommand, AclWord, Confirmation};
use super::confirm::{self, Prompt};
use super::output::Output;

pub(crate) fn run(
    command: &AclCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        AclCommand::List {
            principal,
            resource,
        } => {
            let mut acls = acl::list(cluster)?;
            acls.retain(|acl| acl.matches(principal.as_deref(), resource.as_ref()));
            if output.is_json() {
                return output.print_view(&acls);
            }
            let columns = ["principal", "permission", "operation", "resource", "host"];
            let rows = acls
                .iter()
                .map(|acl| acl.columns().map(Value::from).to_vec());
            output.print_rows(&columns, rows.collect())
        }
        AclCommand::Add(arguments) => {
            let view = acl::add(cluster, &build_acls(arguments)?)?;
            let text = format!("added: {}", view.added.join("; "));
            output.print_result(&text, &to_json(&view))
        }
        AclCommand::Remove {
            arguments,
            confirmation,
        } => remove(&build_acls(arguments)?, *confirmation, cluster, output),
        AclCommand::Explain {
            principal,
            operation,
            resource,
            host,
        } => {
            let view = acl::explain(cluster, principal, host.as_deref(), *operation, resource)?;
            let verdict = if view.allowed { "allowed" } else { "denied" };
            output.print_result(&format!("{verdict}: {}", view.rule), &to_json(&view))
        }
    }
}

fn remove(
    acls: &[Acl],
    confirmation: Confirmation,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    if confirmation.dry_run {
        let view = acl::preview_removal(cluster, acls)?;
        let text = format!("would remove: {}", view.acls.join("; "));
        return output.print_result(&text, &to_json(&view));
    }
    confirm::ask(cluster, confirmation.yes, |cluster| {
        let existing = acl::find_existing(cluster, acls)?;
        let question = format!("Remove {}?", super::humanize::count(existing.len(), "ACL"));
        let details = existing.iter().map(ToString::to_string);
        Ok((!existing.is_empty()).then(|| Prompt::new(question).details(details)))
    })?;
    let view = acl::remove(cluster, acls)?;
    output.print_result(&format!("removed {}", view.removed), &to_json(&view))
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

fn build_acls(arguments: &AclArguments) -> Result<Vec<Acl>, Failure> {
    let (operations, resource) = operations_and_resource(&arguments.words)?;
    let request = AclRequest {
        principal: arguments.principal.clone(),
        operations,
        resource: resource.clone(),
        producer: arguments.producer,
        transactional_id: arguments.transactional_id.clone(),
        consumer: arguments.consumer,
        group: arguments.group.clone(),
        prefixed: arguments.prefixed,
        deny: arguments.deny,
        host: arguments.host.clone(),
    };
    request.expand()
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
        let entries = build_acls(&parsed.arguments).ok()?;
        let text: Vec<String> = entries.iter().map(ToString::to_string).collect();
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
