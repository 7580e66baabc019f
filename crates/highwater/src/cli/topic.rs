//! `highwater topic`: creates, lists, alters, deletes and restores topics.

mod delete;
mod delete_records;
mod describe;
mod restore;

use client::{ChangeMode, Cluster, ConfigChange, NewTopic, Resource};
use serde_json::json;
use views::configs::DescribeOptions;
use views::topics;

use super::arguments::TopicCommand;
use super::output::{Output, views_to_rows};
use super::{Failure, config, humanize, reassign, sizes};
use protocol::ErrorCode;

pub(crate) fn run(
    command: &TopicCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        TopicCommand::Create {
            name,
            partitions,
            replication_factor,
            configs,
            if_not_exists,
            dry_run,
        } => {
            let topic = NewTopic {
                name: name.clone(),
                partitions: partitions.unwrap_or(-1),
                replication_factor: replication_factor.unwrap_or(-1),
                configs: configs.clone(),
                validate_only: *dry_run,
            };
            create(&topic, *if_not_exists, cluster, output)
        }
        TopicCommand::List { internal } => list(*internal, cluster, output),
        TopicCommand::Describe(command) => describe::run(command, cluster, output),
        TopicCommand::Reassign(command) => reassign::run(command, cluster, output),
        TopicCommand::Sizes(command) => sizes::topic_sizes(command, cluster, output),
        TopicCommand::Delete {
            names,
            if_exists,
            confirmation,
        } => delete::run(names, *if_exists, *confirmation, cluster, output),
        TopicCommand::DeleteRecords(command) => delete_records::run(command, cluster, output),
        TopicCommand::Restore(command) => restore::run(command, cluster, output),
        TopicCommand::AlterPartitions {
            name,
            count,
            dry_run,
        } => {
            let result =
                topics::add_partitions(cluster, name, *count, config::change_mode(*dry_run))?;
            let verb = if *dry_run { "would have" } else { "has" };
            let value = views::to_json(&result);
            output.print_result(&format!("topic {name} {verb} {count} partitions"), &value)
        }
        TopicCommand::Config {
            name,
            set,
            delete,
            all,
        } => {
            let resource = Resource::Topic(name.clone());
            if set.is_empty() && delete.is_empty() {
                let detail = DescribeOptions {
                    include_defaults: *all,
                    documentation: false,
                };
                return config::describe(&resource, detail, cluster, output);
            }
            let set = set
                .iter()
                .map(|(key, value)| ConfigChange::Set(key.clone(), value.clone()));
            let delete = delete.iter().map(|key| ConfigChange::Delete(key.clone()));
            let changes: Vec<ConfigChange> = set.chain(delete).collect();
            config::alter_settings(&resource, &changes, ChangeMode::Apply, cluster, output)
        }
    }
}

fn create(
    topic: &NewTopic,
    if_not_exists: bool,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let name = &topic.name;
    match topics::create(cluster, topic) {
        Ok(created) => {
            let verb = if topic.validate_only {
                "can be created"
            } else {
                "created"
            };
            // The response omits both numbers if the user may not describe the topic's configs.
            let size = describe_size(
                usize::try_from(created.partitions.max(topic.partitions)).ok(),
                usize::try_from(created.replication_factor.max(topic.replication_factor)).ok(),
            );
            output.print_result(
                &format!("topic {name} {verb}{size}"),
                &views::to_json(&created),
            )
        }
        Err(error) if if_not_exists && error.code() == Some(ErrorCode::TopicAlreadyExists) => {
            let value = json!({"topic": name, "exists": true});
            output.print_result(&format!("topic {name} already exists"), &value)
        }
        Err(error) => Err(error.into()),
    }
}

/// Formats the known dimensions of a new topic as the end of a sentence.
fn describe_size(partitions: Option<usize>, replicas: Option<usize>) -> String {
    let partitions = partitions.map(|count| humanize::count(count, "partition"));
    let replicas = replicas.map(|count| humanize::count(count, "replica"));
    match (partitions, replicas) {
        (Some(partitions), Some(replicas)) => format!(": {partitions}, {replicas} each"),
        (Some(partitions), None) => format!(": {partitions}"),
        (None, Some(replicas)) => format!(": {replicas} per partition"),
        (None, None) => String::new(),
    }
}

fn list(internal: bool, cluster: &mut Cluster, output: &Output) -> Result<(), Failure> {
    let mut topics = topics::list(cluster)?;
    topics.retain(|topic| internal || !topic.state.internal);
    if output.is_json() {
        return output.print_view(&topics);
    }
    let columns = ["name", "partitions", "replicas", "health"];
    output.print_rows(&columns, views_to_rows(&columns, &topics))
}
