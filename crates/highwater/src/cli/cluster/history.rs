//! The operator's steps after a restore: `highwater cluster declare-restore`, `accept-history`,
//! `accept-logs` and `take-store`.

use std::sync::Arc;
use std::time::Duration;

use client::{ChangeMode, ClientError, Cluster, ConfigChange, LogDirectoryState, Resource};
use environment::{Disk as _, Write};
use environment_os::OsDisk;
use metadata::{
    ACCEPTED_GAPS_SETTING, ACCEPTED_LOGS_SETTING, TAKEOVER_ACCEPTS_LOSS_SETTING, TAKEOVER_SETTING,
    UNACCEPTED_ROLLBACK,
};
use node::RestoredMetadata;
use partition_log::LogDirectory;
use serde_json::{Value, json};
use settings::BrokerConfig;

use crate::cli::arguments::{Confirmation, DeclareRestoreCommand};
use crate::cli::confirm::{self, Prompt};
use crate::cli::failure::FAILED;
use crate::cli::output::Output;
use crate::cli::zookeeper_client::ZookeeperClient;
use crate::cli::{Failure, humanize, server};
use crate::server::wiring::offline_environment;

const CLUSTER_ID_ZNODE: &str = "/cluster/id";
const EPOCH_ZNODE: &str = "/controller_epoch";
/// Covers the elections that other brokers have seen since this one stopped.
const EPOCH_GAP: i32 = 1000;
const ZOOKEEPER_TIMEOUT: Duration = Duration::from_secs(15);

pub(crate) fn declare_restore(
    command: &DeclareRestoreCommand,
    output: &Output,
) -> Result<(), Failure> {
    let config = server::read_node_config(&command.file, command.sources)?;
    if command.zookeeper_only {
        return continue_with_zookeeper(&config, output);
    }
    check_restored_directories(&config)?;
    if !config.roles.broker {
        let text = "a controller needs no declaration: run the command on every broker";
        return output.print_result(text, &json!({"directories": []}));
    }
    let mut directories = config.log_dirs.iter();
    if !command.allow_empty
        && let Some(path) =
            directories.find(|it| LogDirectory::cluster_id_at(&OsDisk, it).is_none())
    {
        return Err(Failure::new(
            FAILED,
            format!("{} has no readable meta.properties", path.display()),
            "Mount the volume, copy the contents of the backup into it, and run the command as the \
             broker's user. If this directory has no backup, add --allow-empty.",
        ));
    }
    let now = offline_environment(Arc::new(OsDisk)).now.wall;
    let metadata = match command.new_metadata {
        true => RestoredMetadata::AnyOrigin,
        false => RestoredMetadata::SameOrigin,
    };
    let changed = node::declare_restore(&OsDisk, &config.log_dirs, metadata, now);
    let changed = changed.map_err(|error| Failure::new(FAILED, error.to_string(), ""))?;
    if changed.is_empty() {
        return Err(Failure::new(
            FAILED,
            "no directory of log.dirs exists and is readable",
            "Create the directories, and run the command as the broker's user.",
        ));
    }
    let paths = Vec::from_iter(changed.iter().map(|it| it.display().to_string()));
    let text = format!("declared the restore in {}", paths.join(", "));
    output.print_result(&text, &json!({"directories": paths}))
}

/// Fails if a backup has not replaced the contents of its log directory.
pub(crate) fn check_restored_directories(config: &BrokerConfig) -> Result<(), Failure> {
    reject_nested_backups(config)?;
    reject_merged_backups(config)
}

/// Fails if a backup was copied into a log directory instead of replacing it.
fn reject_nested_backups(config: &BrokerConfig) -> Result<(), Failure> {
    let configured = Vec::from_iter(config.log_dirs.iter().chain([&config.metadata_log_dir]));
    for directory in &configured {
        let entries = OsDisk.list(directory).unwrap_or_default();
        let nested = entries
            .iter()
            .map(|it| directory.join(&it.name))
            .find(|it| {
                !configured.contains(&it) && LogDirectory::cluster_id_at(&OsDisk, it).is_some()
            });
        if let Some(nested) = nested {
            return Err(Failure::new(
                FAILED,
                format!(
                    "{} is another log directory, which the node would not read",
                    nested.display()
                ),
                format!(
                    "If it is the backup to restore, replace the contents of {} with its contents. \
                     Otherwise move it elsewhere.",
                    directory.display()
                ),
            ));
        }
    }
    Ok(())
}

/// Fails if a backup was copied over the files of a log directory. Such a log can lack the records
/// between the two copies, and would win elections by its newer end.
fn reject_merged_backups(config: &BrokerConfig) -> Result<(), Failure> {
    for directory in &config.log_dirs {
        if let Some(log) = LogDirectory::find_merged_log(&OsDisk, directory) {
            return Err(Failure::new(
                FAILED,
                format!(
                    "{} has more than one active.* file, so a backup was probably copied over \
                     other files",
                    log.display()
                ),
                "Move what you have restored elsewhere, and copy the backup again. If the backup \
                 itself has these files, remove active.* from all its partitions.",
            ));
        }
    }
    Ok(())
}

/// Raises the controller epoch in ZooKeeper above any that the brokers have seen.
fn continue_with_zookeeper(config: &BrokerConfig, output: &Output) -> Result<(), Failure> {
    let Some(zookeeper) = &config.zookeeper else {
        return Err(Failure::usage("the file does not set zookeeper.connect"));
    };
    let mut paths = config.log_dirs.iter();
    let Some(own_id) = paths.find_map(|it| LogDirectory::cluster_id_at(&OsDisk, it)) else {
        return Err(Failure::new(
            FAILED,
            "no directory of log.dirs has a readable meta.properties",
            "Run the command on the broker's machine, as its user.",
        ));
    };
    let paths = config.log_dirs.iter();
    let epochs = paths.map(|path| LogDirectory::controller_epoch_at(&OsDisk, path).0);
    let seen = epochs.max().unwrap_or(-1);
    let failed = |reason| Failure::new(FAILED, reason, "Check ZooKeeper and zookeeper.connect.");
    let mut client = ZookeeperClient::connect(zookeeper, ZOOKEEPER_TIMEOUT).map_err(failed)?;
    let znode = client
        .read_znode(CLUSTER_ID_ZNODE)
        .map_err(failed)?
        .pop_first();
    let json = znode.and_then(|(_, (data, _))| serde_json::from_slice::<Value>(&data).ok());
    let stored_id = json.as_ref().and_then(|it| it["id"].as_str());
    if stored_id != Some(own_id.as_str()) {
        return Err(failed(format!(
            "{CLUSTER_ID_ZNODE} is {}, but this broker belongs to cluster {own_id}",
            stored_id.map_or_else(|| "missing".to_owned(), |it| it.escape_debug().to_string())
        )));
    }
    let znode = client.read_znode(EPOCH_ZNODE).map_err(failed)?.pop_first();
    let version = znode.as_ref().map(|(_, (_, stat))| stat.version);
    let stored =
        znode.and_then(|(_, (data, _))| std::str::from_utf8(&data).ok()?.trim().parse().ok());
    if let Some(stored) = stored.filter(|it: &i32| *it >= seen) {
        return Err(Failure::new(
            FAILED,
            format!("{EPOCH_ZNODE} is {stored}, and this broker has seen no later epoch"),
            "Run the command on a broker whose log asks for it.",
        ));
    }
    let raised = seen.saturating_add(EPOCH_GAP);
    let (path, data) = (EPOCH_ZNODE.to_owned(), raised.to_string().into());
    let write = match version {
        Some(_) => Write::Set {
            path,
            data,
            version,
        },
        None => Write::Create {
            path,
            data,
            ephemeral: false,
        },
    };
    client.write(vec![write]).map_err(failed)?;
    client.close();
    let text = match stored {
        Some(stored) => format!("raised {EPOCH_ZNODE} from {stored} to {raised}"),
        None => format!("set {EPOCH_ZNODE} to {raised}"),
    };
    output.print_result(&text, &json!({"controller_epoch": raised}))
}

fn are_all_online(directories: &Result<Vec<LogDirectoryState>, ClientError>) -> bool {
    matches!(directories, Ok(all) if all.iter().all(|it| !it.is_offline))
}

/// Fails if elections may be waiting for brokers, because the acceptance ends that wait.
fn check_no_broker_is_awaited(cluster: &mut Cluster) -> Result<(), Failure> {
    let topics = cluster.describe_topics(None)?;
    if topics
        .iter()
        .flat_map(|it| &it.partitions)
        .all(|it| it.leader >= 0)
    {
        return Ok(());
    }
    let members = cluster.registered_brokers()?;
    let reports = cluster.inspect(
        members.iter().filter(|it| !it.fenced).map(|it| &it.broker),
        &[],
    );
    let is_complete = |id: &i32| match reports.get(id) {
        Some(Ok(report)) => are_all_online(&report.directories),
        Some(Err(_)) | None => false,
    };
    let awaited = Vec::from_iter(
        members
            .iter()
            .map(|it| it.broker.id)
            .filter(|id| !is_complete(id)),
    );
    if awaited.is_empty() {
        return Ok(());
    }
    Err(Failure::new(
        FAILED,
        format!(
            "brokers that are down or have an offline directory may have the records of offline \
             partitions: {}",
            humanize::list(&awaited)
        ),
        "Start them with all their disks first. If those are gone, add --accept-loss.",
    ))
}

pub(super) fn accept(
    accept_loss: bool,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let mut settings = cluster.describe_configs(&Resource::AllBrokers)?.into_iter();
    let Some(setting) = settings.find(|it| it.name == UNACCEPTED_ROLLBACK) else {
        return output.print_result(
            "there is no rollback to accept",
            &json!({"accepted": false}),
        );
    };
    if !accept_loss {
        check_no_broker_is_awaited(cluster)?;
    }
    let change = [ConfigChange::Delete(setting.name)];
    cluster.alter_configs(&Resource::AllBrokers, &change, ChangeMode::Apply)?;
    // Kafka hides the value of a setting that it does not know.
    let text = match setting.value.and_then(|it| it.parse().ok()) {
        Some(time) => format!("accepted the rollback of {}", humanize::timestamp(time)),
        None => "accepted the rollback".to_owned(),
    };
    output.print_result(&text, &json!({"accepted": true}))
}

pub(super) fn accept_logs(
    accept_loss: bool,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let time = views::position::now_ms();
    let set = |key: &str| ConfigChange::Set(key.to_owned(), time.to_string());
    let mut changes = vec![set(ACCEPTED_LOGS_SETTING)];
    let mut text =
        "accepted the logs of the running brokers, except those that await an election".to_owned();
    if accept_loss {
        changes.push(set(ACCEPTED_GAPS_SETTING));
        text.push_str(
            ". They skip the imported gaps and the corrupt offsets of compacted topics that no \
             replica can repair, unless an assigned replica of the partition is down",
        );
    }
    cluster.alter_configs(&Resource::AllBrokers, &changes, ChangeMode::Apply)?;
    output.print_result(&text, &json!({"accepted_at": time}))
}

pub(super) fn take_store(
    accept_loss: bool,
    confirmation: Confirmation,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let risk = match accept_loss {
        true => "records whose objects it lacks are lost, and local segments are moved to it",
        false => "this cluster may then delete objects that a copy of it still needs",
    };
    let time = views::position::now_ms();
    let change = [
        (TAKEOVER_ACCEPTS_LOSS_SETTING, accept_loss.to_string()),
        (TAKEOVER_SETTING, time.to_string()),
    ]
    .map(|(key, value)| ConfigChange::Set(key.to_owned(), value));
    if confirmation.dry_run {
        let text = format!("would take over the object store: {risk}");
        return output.print_result(&text, &json!({"takeover": time, "dry_run": true}));
    }
    let prompt = Prompt::new("Take over the object store?").detail(risk);
    confirm::ask(cluster, confirmation.yes, |_| Ok(Some(prompt)))?;
    cluster.alter_configs(&Resource::AllBrokers, &change, ChangeMode::Apply)?;
    let text = "the brokers are taking over the object store: see `highwater cluster health`";
    output.print_result(text, &json!({"takeover": time}))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directories_are_not_online_if_their_query_fails() {
        assert!(are_all_online(&Ok(Vec::new())));
        assert!(!are_all_online(&Err(ClientError::rejected(
            "request", 31, None
        ))));
    }
}
