//! `highwater cluster recover-quorum`: rebuilds the quorum from the most complete surviving log.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use environment_os::{DryRunDisk, OsDisk};
use node::{LogSummary, RecoveryError};
use serde_json::{Value, json};
use settings::BrokerConfig;
use types::BrokerId;

use crate::cli::arguments::{RecoverQuorumCommand, SettingSources};
use crate::cli::output::{self, Output};
use crate::cli::{Failure, failure, humanize, server};
use crate::server::wiring::offline_environment;

const COLUMNS: [&str; 5] = ["node", "epoch", "end_offset", "last_record", "path"];
const MIGRATION_WARNING: &str = "\
    This log lacks the metadata that a migration copies from ZooKeeper. If the\n\
    cluster has migrated, it can only return to ZooKeeper, and loses all\n\
    metadata changes since the migration.\n\n";

#[derive(Debug)]
struct Survivor {
    id: BrokerId,
    path: String,
    log: LogSummary,
    /// `None` for a copy of a directory, which can only be compared.
    config: Option<BrokerConfig>,
}

pub(crate) fn run(command: &RecoverQuorumCommand, output: &Output) -> Result<(), Failure> {
    // Environment variables apply only to the first properties file, which is this node's.
    let own_file = command.survivors.iter().find(|it| !it.is_dir());
    let sources_of = |path| match Some(path) == own_file {
        true => command.sources,
        false => SettingSources::default(),
    };
    let survivors = command
        .survivors
        .iter()
        .map(|path| inspect(path, sources_of(path)));
    let survivors: Vec<Survivor> = survivors.collect::<Result<_, _>>()?;
    let best = choose(&survivors)?;
    let lost = lost_voters(best, &survivors)?;
    if !command.dry_run {
        let config = best.config.as_ref().ok_or_else(|| {
            Failure::new(
                failure::REJECTED,
                format!(
                    "node {} has the most complete log, and nothing was changed",
                    best.id
                ),
                "Run the command on that node, with its properties file.",
            )
        })?;
        let epoch = survivors.iter().map(|it| it.log.epoch).max();
        let environment = offline_environment(Arc::new(OsDisk));
        node::make_sole_voter(config, &environment, epoch.unwrap_or_default())
            .map_err(to_failure)?;
    }
    let rows = Vec::from_iter(survivors.iter().map(row));
    if output.is_json() {
        let logs = output::rows_to_objects(&COLUMNS, rows);
        return output.print_json(&json!({
            "logs": logs, "voter": best.id.0, "lost_voters": lost, "dry_run": command.dry_run,
            "awaits_migration": best.log.awaits_migration,
        }));
    }
    let table = output::format_table(&COLUMNS, &rows);
    output::print_text(&format!(
        "{table}\n{}",
        describe(best, &lost, command.dry_run)
    ))
}

fn to_failure(error: RecoveryError) -> Failure {
    let remedy = match error {
        RecoveryError::NoLog(_) => "Specify only controllers whose metadata log has survived.",
        RecoveryError::NotController(_) => "Check process.roles and controller.listener.names.",
        RecoveryError::Log(_) | RecoveryError::Store(_) => "",
    };
    Failure::new(failure::FAILED, error.to_string(), remedy)
}

/// Reads a survivor's log without changing it. Fails if its node is running.
fn inspect(path: &Path, sources: SettingSources) -> Result<Survivor, Failure> {
    let (id, directory, config) = if path.is_dir() {
        let properties = server::read(&path.join("meta.properties"))?;
        let id = properties
            .get("node.id")
            .and_then(|id| id.trim().parse().ok());
        let message = || format!("{}/meta.properties has no node.id", path.display());
        (
            BrokerId(id.ok_or_else(|| Failure::usage(message()))?),
            path.to_owned(),
            None,
        )
    } else {
        let config = server::read_node_config(path, sources)?;
        (
            config.node_id,
            config.metadata_log_dir.clone(),
            Some(config),
        )
    };
    let environment = offline_environment(Arc::new(DryRunDisk::default()));
    let log = node::inspect_metadata_log(&directory, id, &environment).map_err(to_failure)?;
    let path = directory.display().to_string();
    Ok(Survivor {
        id,
        path,
        log,
        config,
    })
}

/// Returns the survivor with the most complete log. Of equal logs, one that can be changed wins.
fn choose(survivors: &[Survivor]) -> Result<&Survivor, Failure> {
    let clusters = BTreeSet::from_iter(survivors.iter().map(|it| it.log.cluster_id.as_str()));
    if clusters.len() > 1 {
        let clusters = Vec::from_iter(clusters).join(", ");
        return Err(Failure::usage(format!(
            "the logs belong to different clusters: {clusters}"
        )));
    }
    for (one, other) in survivors
        .iter()
        .flat_map(|one| survivors.iter().map(move |it| (one, it)))
    {
        if let Some(offset) = one.log.history.find_conflict(&other.log.history) {
            let (one, other) = (one.id, other.id);
            return Err(Failure::new(
                failure::REJECTED,
                format!(
                    "the logs of nodes {one} and {other} differ at offset {offset}, so they belong \
                     to different quorums"
                ),
                "Specify only the controllers whose metadata you want to keep.",
            ));
        }
    }
    let best = (survivors.iter().rev()).max_by_key(|it| (it.log.end, it.config.is_some()));
    best.ok_or_else(|| Failure::usage("specify at least one controller"))
}

/// Returns the voters that are not among the survivors. Fails if the survivors can elect a leader.
fn lost_voters(best: &Survivor, survivors: &[Survivor]) -> Result<Vec<i32>, Failure> {
    // A node whose disk was replaced is not the voter that has its ID.
    let recorded = best.log.voters.iter();
    let mut voters = Vec::from_iter(
        recorded.map(|key| (key.id, survivors.iter().any(|it| it.log.key.matches(*key)))),
    );
    if voters.is_empty() {
        let config = survivors.iter().find_map(|it| it.config.as_ref());
        let ids = config
            .iter()
            .flat_map(|it| &it.quorum.voters)
            .map(|it| it.id);
        voters.extend(ids.map(|id| (id, survivors.iter().any(|it| it.id == id))));
    }
    let lost = Vec::from_iter(
        voters
            .iter()
            .filter(|(_, survives)| !survives)
            .map(|(id, _)| id.0),
    );
    let may_vote = |id| survivors.iter().any(|it| it.id == id && it.log.may_vote);
    let votes = voters
        .iter()
        .filter(|(id, survives)| *survives && may_vote(*id));
    if votes.count() > voters.len() / 2 {
        return Err(Failure::new(
            failure::REJECTED,
            "these controllers are a majority of the voters, so the quorum needs no recovery",
            "Start them. Then replace lost voters with `highwater cluster controller`.",
        ));
    }
    Ok(lost)
}

fn row(survivor: &Survivor) -> Vec<Value> {
    let (epoch, end) = survivor.log.end;
    let written_at = survivor
        .log
        .last_written_at
        .map(|it| humanize::timestamp(it.0));
    vec![
        json!(survivor.id.0),
        json!(epoch.0),
        json!(end.0),
        json!(written_at),
        json!(survivor.path),
    ]
}

fn describe(best: &Survivor, lost: &[i32], dry_run: bool) -> String {
    let (id, end) = (best.id, best.log.end.1);
    let verb = if dry_run { "would become" } else { "is now" };
    let lost = match lost {
        [] => "any other controller".to_owned(),
        ids => humanize::nodes("controller", ids),
    };
    let warning = match best.log.awaits_migration {
        true => MIGRATION_WARNING,
        false => "",
    };
    format!(
        "Node {id} has the most complete log and {verb} the only voter.\n\n{warning}\
         Metadata changes from offset {end} on, if there were any, are lost:\n\
         - New topics and partitions are unknown, and deleted ones return empty.\n\
         - Settings, ACLs, users and quotas have their earlier values.\n\
         - A replica that was moved is copied back to its former broker.\n\
         - After a lost ISR or leader change, an outdated replica can become the leader,\n  \
         which loses acknowledged records.\n\n\
         Never start {lost} with the old disk: that could split the cluster.\n\
         After the recovery, run `highwater cluster declare-restore FILE` on every broker.\n\
         Start node {id}, then the brokers, and add voters with\n\
         `highwater cluster controller add`. Check the ACLs and users, and then run\n\
         `highwater cluster accept-history`. If brokers are gone too, also run\n\
         `highwater cluster elect-leaders --all --type unclean --accept-loss`.\n"
    )
}
