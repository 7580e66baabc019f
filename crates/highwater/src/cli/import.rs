//! `highwater cluster import-zookeeper`: converts a stopped Kafka 3 cluster to Highwater, keeping
//! its ZooKeeper data and log directories. The command validates everything first, and only adds
//! znodes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use metadata::Topic;
use metadata_store::{ImportBlocker, ImportPlan, ignore_deletion_markers, plan_import};
use serde_json::{Value, json};
use settings::Properties;
use types::BrokerId;

use super::arguments::ImportCommand;
use super::failure::FAILED;
use super::output::{self, Output};
use super::zookeeper_tree::{ClusterZnodes, blocked};
use super::{Failure, humanize};

pub(crate) fn run(command: &ImportCommand, output: &Output) -> Result<(), Failure> {
    let ClusterZnodes {
        configs,
        mut client,
        mut tree,
    } = ClusterZnodes::read(&command.files)?;
    if configs.iter().any(|config| !config.replica.delete_topics) {
        ignore_deletion_markers(&mut tree);
    }
    let mut blockers = Vec::new();
    let maybe_plan = plan_import(&tree)
        .map_err(|maybe_plan| blockers.extend(maybe_plan))
        .ok();
    let mut inspected = Vec::new();
    for config in &configs {
        let directories = config.log_dirs.iter();
        inspected.extend(
            directories
                .map(|path| DirectoryReport::inspect(path, config.node_id, maybe_plan.as_ref())),
        );
    }
    blockers.extend(
        inspected
            .iter()
            .flat_map(|directory| directory.blockers.clone()),
    );
    let Some(plan) = maybe_plan.filter(|_| blockers.is_empty()) else {
        return Err(blocked("the cluster cannot be imported", &blockers));
    };
    if !command.dry_run {
        for writes in plan.writes.clone() {
            client.write(writes).map_err(|reason| {
                let message = format!("the import failed: {reason}. Nothing was removed");
                Failure::new(
                    FAILED,
                    message,
                    "Run the command again: it continues where it stopped.",
                )
            })?;
        }
    }
    client.close();
    let has_authorizer = configs.iter().all(|config| config.authorizer.is_some());
    let notes = collect_notes(&plan, &inspected, has_authorizer);
    print_report(command.dry_run, &plan, &inspected, notes, output)
}

/// The result of inspecting a stopped broker's log directory.
struct DirectoryReport {
    path: PathBuf,
    broker: BrokerId,
    is_clean: bool,
    partitions: usize,
    /// Partitions that ZooKeeper does not assign to this broker.
    stray_partitions: Vec<String>,
    blockers: Vec<ImportBlocker>,
}

impl DirectoryReport {
    fn inspect(path: &Path, broker: BrokerId, plan: Option<&ImportPlan>) -> Self {
        let mut directory = Self {
            path: path.to_owned(),
            broker,
            is_clean: path.join(".kafka_cleanshutdown").is_file(),
            partitions: 0,
            stray_partitions: Vec::new(),
            blockers: Vec::new(),
        };
        directory.check_identity(plan);
        directory.check_partitions(plan);
        directory
    }

    fn add_blocker(&mut self, file: &str, reason: String) {
        let path = self.path.join(file).display().to_string();
        self.blockers.push(ImportBlocker { path, reason });
    }

    fn check_identity(&mut self, plan: Option<&ImportPlan>) {
        let file = "meta.properties";
        let text = std::fs::read_to_string(self.path.join(file));
        let properties = text
            .map_err(|error| error.to_string())
            .and_then(|text| Properties::parse(&text).map_err(|error| error.to_string()));
        let properties = match properties {
            Ok(properties) => properties,
            Err(reason) => {
                let reason = format!("it cannot be read ({reason}): correct log.dirs");
                return self.add_blocker(file, reason);
            }
        };
        let get = |key: &str| properties.get(key).unwrap_or_default().to_owned();
        let (version, cluster) = (get("version"), get("cluster.id"));
        let id = match version.as_str() {
            "0" => get("broker.id"),
            "1" => get("node.id"),
            _ => {
                return self.add_blocker(
                    file,
                    format!("its version is \"{version}\", but only 0 and 1 are supported"),
                );
            }
        };
        if id != self.broker.0.to_string() {
            let expected_id = self.broker;
            self.add_blocker(
                file,
                format!(
                    "the directory belongs to broker {id}, not {expected_id}: correct log.dirs or \
                     broker.id"
                ),
            );
        }
        if let Some(plan) = plan
            && cluster != plan.cluster_id
        {
            let tree = &plan.cluster_id;
            let reason = format!(
                "the directory belongs to cluster {cluster}, but zookeeper.connect points at \
                 cluster {tree}: correct zookeeper.connect (with its chroot) or log.dirs"
            );
            self.add_blocker(file, reason);
        }
    }

    fn check_partitions(&mut self, plan: Option<&ImportPlan>) {
        let entries = std::fs::read_dir(&self.path)
            .into_iter()
            .flatten()
            .flatten();
        let mut names: Vec<String> = entries
            .filter(|entry| entry.path().is_dir())
            .filter_map(|entry| entry.file_name().into_string().ok())
            .collect();
        names.sort();
        for name in names {
            if name == "__cluster_metadata-0" {
                let reason = "the directory has a metadata log, so it belongs to a cluster in \
                     KRaft mode, which does not use ZooKeeper";
                self.add_blocker(&name, reason.to_owned());
            }
            let Some((topic, index)) = name.rsplit_once('-') else {
                continue;
            };
            let Ok(index) = index.parse::<i32>() else {
                // A log of a deleted or reassigned partition, which has a suffix such as `-delete`.
                continue;
            };
            self.partitions += 1;
            let Some(plan) = plan else { continue };
            let zookeeper_topic = plan.image.topic(topic);
            let partition =
                zookeeper_topic.and_then(|topic| topic.partition(types::PartitionIndex(index)));
            match (zookeeper_topic, partition) {
                (Some(topic), Some(partition)) if partition.replicas.contains(&self.broker) => {
                    self.check_topic_id(&name, topic);
                }
                _ => self.stray_partitions.push(name),
            }
        }
    }

    fn check_topic_id(&mut self, name: &str, topic: &Topic) {
        let file = format!("{name}/partition.metadata");
        let text = std::fs::read_to_string(self.path.join(&file)).unwrap_or_default();
        let id = text
            .lines()
            .find_map(|line| line.strip_prefix("topic_id: "));
        if let Some(id) = id
            && id.trim() != topic.id.to_string()
        {
            let reason = format!(
                "the log has topic id {}, but the topic of that name in ZooKeeper has {}: check \
                 that zookeeper.connect names this cluster",
                id.trim(),
                topic.id
            );
            self.add_blocker(&file, reason);
        }
    }
}

/// Returns the config keys that Highwater does not know, by topic.
fn unknown_config_keys(plan: &ImportPlan) -> BTreeMap<String, BTreeSet<String>> {
    let mut keys_by_topic: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for topic in plan.image.topics().iter() {
        let config = plan.image.topic_config(topic.name.as_str());
        for key in config.into_iter().flat_map(|config| config.keys()) {
            if settings::topic_setting(key).is_none() {
                keys_by_topic
                    .entry(topic.name.to_string())
                    .or_default()
                    .insert(key.to_string());
            }
        }
    }
    keys_by_topic
}

/// Returns a note for each config value that Kafka 3 accepted but that is now out of range.
fn out_of_range_notes(plan: &ImportPlan) -> Vec<String> {
    let mut notes = Vec::new();
    for topic in plan.image.topics().iter() {
        let config = plan.image.topic_config(topic.name.as_str());
        for (key, value) in config.into_iter().flatten() {
            if let Some(applied) = settings::corrected_topic_value(key, value) {
                let name = &topic.name;
                notes.push(format!(
                    "{key}={value} of topic {name} is out of range: {applied} applies"
                ));
            }
        }
    }
    notes
}

const TOPIC_COLUMNS: [&str; 6] = [
    "topic",
    "id",
    "partitions",
    "replicas",
    "settings",
    "without leader",
];

fn topic_rows(plan: &ImportPlan) -> Vec<Vec<Value>> {
    let row = |topic: &Topic| -> Vec<Value> {
        let name = topic.name.as_str();
        let replicas = topic
            .partitions
            .values()
            .map(|partition| partition.replicas.len())
            .max();
        let settings = plan
            .image
            .topic_config(name)
            .map_or(0, |config| config.iter().count());
        let leaderless = topic
            .partitions
            .values()
            .filter(|partition| !partition.has_leader())
            .count();
        vec![
            name.into(),
            topic.id.to_string().into(),
            topic.partition_count().into(),
            replicas.unwrap_or(0).into(),
            settings.into(),
            leaderless.into(),
        ]
    };
    plan.image.topics().iter().map(|topic| row(topic)).collect()
}

/// Maximum number of partitions in the text report. More would bury the notes and the verdict.
const PARTITIONS_LISTED_MAX: usize = 20;
const PARTITION_COLUMNS: [&str; 7] = [
    "partition",
    "replicas",
    "adding",
    "removing",
    "isr",
    "leader",
    "leader epoch",
];

fn partition_rows(plan: &ImportPlan) -> Vec<Vec<Value>> {
    let list = |ids: &[BrokerId]| humanize::list(&ids.iter().map(|id| id.0).collect::<Vec<_>>());
    let mut rows = Vec::new();
    for topic in plan.image.topics().iter() {
        for (index, partition) in topic.partitions.iter() {
            rows.push(vec![
                format!("{}-{index}", topic.name).into(),
                list(&partition.replicas).into(),
                list(&partition.adding_replicas).into(),
                list(&partition.removing_replicas).into(),
                list(&partition.in_sync).into(),
                partition.leader.0.into(),
                partition.leader_epoch.0.into(),
            ]);
        }
    }
    rows
}

/// Returns notes about the imported ACLs, SCRAM users and quotas.
fn security_notes(plan: &ImportPlan, has_authorizer: bool) -> Vec<String> {
    let security = plan.image.security_and_quotas();
    let acls = security.access_control_entries.len();
    let users: BTreeSet<_> = security
        .scram_credentials
        .keys()
        .map(|(user, _)| user)
        .collect();
    let counts = [
        (acls, "ACL"),
        (users.len(), "SCRAM user"),
        (security.client_quotas.len(), "quota"),
    ];
    let counts = counts.into_iter().filter(|(count, _)| *count > 0);
    let mut notes: Vec<_> = counts
        .map(|(count, noun)| format!("taken over: {}", humanize::count(count, noun)))
        .collect();
    if acls > 0 && !has_authorizer {
        let reason = "the ACLs have no effect: a file has no authorizer.class.name, so every \
             client can do everything";
        notes.push(reason.to_owned());
    }
    notes
}

fn collect_notes(
    plan: &ImportPlan,
    directories: &[DirectoryReport],
    has_authorizer: bool,
) -> Vec<String> {
    let mut notes = security_notes(plan, has_authorizer);
    for skipped in &plan.skipped {
        notes.push(format!(
            "not taken over: {} of {}: {}",
            skipped.count, skipped.path, skipped.reason
        ));
    }
    for (topic, keys) in unknown_config_keys(plan) {
        let keys: Vec<String> = keys.into_iter().collect();
        notes.push(format!(
            "without effect: {} of topic {topic}: no such setting is known here",
            keys.join(", ")
        ));
    }
    notes.extend(out_of_range_notes(plan));
    for topic in &plan.pending_deletions {
        notes.push(format!(
            "topic {topic} is marked to be removed: its removal goes on"
        ));
    }
    for directory in directories {
        let (path, broker) = (directory.path.display(), directory.broker);
        if !directory.is_clean {
            notes.push(format!(
                "{path} of broker {broker} was not closed in order: its logs are checked at the \
                 start, and others lead before it"
            ));
        }
        if !directory.stray_partitions.is_empty() {
            notes.push(format!(
                "{path} has logs that the tree does not have on broker {broker}: {}; they are not \
                 served, and are kept for at least 7 days",
                directory.stray_partitions.join(", ")
            ));
        }
    }
    let inspected_brokers: BTreeSet<BrokerId> = directories
        .iter()
        .map(|directory| directory.broker)
        .collect();
    let uninspected_brokers: Vec<i32> = plan
        .brokers()
        .difference(&inspected_brokers)
        .map(|broker| broker.0)
        .collect();
    if !uninspected_brokers.is_empty() {
        notes.push(format!(
            "not looked into: the log directories of {} {}, whose files were not named",
            if uninspected_brokers.len() == 1 {
                "broker"
            } else {
                "brokers"
            },
            humanize::list(&uninspected_brokers)
        ));
    }
    notes
}

fn print_report(
    dry_run: bool,
    plan: &ImportPlan,
    directories: &[DirectoryReport],
    notes: Vec<String>,
    output: &Output,
) -> Result<(), Failure> {
    let partitions = partition_rows(plan);
    if output.is_json() {
        let directories = directories.iter().map(|it| {
            json!({"path": it.path.display().to_string(), "broker": it.broker.0,
                "partitions": it.partitions, "clean": it.is_clean})
        });
        return output.print_json(&json!({
            "cluster_id": plan.cluster_id,
            "controller_epoch": plan.controller_epoch.0,
            "next_producer_id": plan.image.next_producer_id().0,
            "ready": plan.is_imported || !dry_run,
            "topics": output::rows_to_objects(&TOPIC_COLUMNS, topic_rows(plan)),
            "partitions": output::rows_to_objects(&PARTITION_COLUMNS, partitions),
            "directories": directories.collect::<Vec<_>>(),
            "notes": notes,
        }));
    }
    let mut text = format!(
        "cluster {}: {}, {}, last controller epoch {}\n\n",
        plan.cluster_id,
        humanize::count(plan.image.topics().iter().count(), "topic"),
        humanize::count(partitions.len(), "partition"),
        plan.controller_epoch
    );
    text.push_str(&output::format_table(&TOPIC_COLUMNS, &topic_rows(plan)));
    text.push('\n');
    match partitions.len() {
        ..=PARTITIONS_LISTED_MAX => {
            text.push_str(&output::format_table(&PARTITION_COLUMNS, &partitions));
        }
        _ => text.push_str("Use -o json to list the partitions.\n"),
    }
    text.push('\n');
    for note in notes {
        text.push_str(&format!("{note}\n"));
    }
    text.push_str(match (plan.is_imported, dry_run) {
        (true, _) => {
            "The cluster was imported before: start the brokers with `highwater server`.\n"
        }
        (false, true) => {
            "The cluster can be imported. Nothing was changed; run the command without --dry-run \
             to import it.\n"
        }
        (false, false) => {
            "The cluster is imported: start the brokers with `highwater server` and the same \
             properties files. To return to Kafka, run `highwater cluster export-zookeeper` \
             first.\n"
        }
    });
    output::print_text(&text)
}
