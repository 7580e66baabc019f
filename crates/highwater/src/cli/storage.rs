//! `highwater storage`: formats a node's directories without starting it.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use environment_os::{OsDisk, OsEntropy};
use node::{FormatError, InitialVoters, MetadataCopyError};
use partition_log::LogDirectory;
use serde_json::json;

use super::arguments::{FormatCommand, SettingSources, StorageCommand};
use super::output::Output;
use super::{Failure, failure, server};
use crate::server::wiring::offline_environment;

pub(crate) fn run(command: &StorageCommand, output: &Output) -> Result<(), Failure> {
    match command {
        StorageCommand::Format(command) => format(command, output),
        StorageCommand::Rejoin { config, sources } => rejoin(config, *sources, output),
        StorageCommand::Strays(command) => super::strays::run(command, output),
        StorageCommand::RandomUuid => {
            let id = LogDirectory::random_id(&OsEntropy).to_string();
            output.print_result(&id, &json!({"id": id}))
        }
    }
}

fn format(command: &FormatCommand, output: &Output) -> Result<(), Failure> {
    let listed = &command.initial_controllers;
    let ids = BTreeSet::from_iter(listed.iter().map(|it| it.id));
    let directories = BTreeSet::from_iter(listed.iter().map(|it| it.directory));
    if ids.len() < listed.len() || directories.len() < listed.len() {
        let message = "each initial controller needs its own ID and its own directory ID";
        return Err(Failure::usage(message));
    }
    let voters = match (command.standalone, listed.is_empty()) {
        (true, _) => InitialVoters::Standalone,
        (false, true) => InitialVoters::None,
        (false, false) => InitialVoters::Listed(listed.clone()),
    };
    let config = server::read_config(&command.config)?;
    if config.zookeeper.is_some() {
        return Err(Failure::usage("a node on ZooKeeper needs no formatting"));
    }
    if command.no_initial_controllers && config.roles.controller && config.quorum.voters.len() == 1
    {
        return Err(Failure::new(
            failure::USAGE,
            "the file names only this controller, so it would start a cluster instead of \
             joining one",
            "List the running controllers in controller.quorum.bootstrap.servers.",
        ));
    }
    let (environment, id) = (
        offline_environment(Arc::new(OsDisk)),
        command.cluster_id.to_string(),
    );
    let formatted = node::format_storage(
        &config,
        &environment,
        &id,
        &voters,
        command.ignore_formatted,
    );
    let formatted = formatted.map_err(|error| {
        let (code, remedy) = match &error {
            FormatError::Formatted(_) => (failure::FAILED, "Use --ignore-formatted to skip it."),
            FormatError::NotEmpty(_) => (
                failure::FAILED,
                "Use an empty directory. If this one has only lost that file, start the node: it \
                 prints how to create it.",
            ),
            FormatError::Voters(_) => (failure::USAGE, "Correct the file or the option."),
            FormatError::Log(_) | FormatError::Io { .. } => (failure::FAILED, ""),
        };
        Failure::new(code, error.to_string(), remedy)
    })?;
    let paths = Vec::from_iter(formatted.iter().map(|it| it.display().to_string()));
    let text = match paths.is_empty() {
        true => "all directories are already formatted".to_owned(),
        false => format!("formatted {}", paths.join(", ")),
    };
    output.print_result(&text, &json!({"formatted": paths}))
}

fn rejoin(file: &Path, sources: SettingSources, output: &Output) -> Result<(), Failure> {
    let config = server::read_node_config(file, sources)?;
    // This also declares a restore of the node's partitions.
    crate::cli::cluster::history::check_restored_directories(&config)?;
    let changed = node::rejoin_quorum(&config, &offline_environment(Arc::new(OsDisk)));
    let changed = changed.map_err(|error| {
        let (code, remedy) = match error {
            MetadataCopyError::NoLog => (failure::USAGE, "Check process.roles and log.dirs."),
            MetadataCopyError::NoOtherController => (
                failure::USAGE,
                "List all controllers in controller.quorum.bootstrap.servers, or in \
                 controller.quorum.voters if the quorum is static.",
            ),
            _ => (failure::FAILED, ""),
        };
        Failure::new(code, error.to_string(), remedy)
    })?;
    let paths = Vec::from_iter(changed.iter().map(|it| it.display().to_string()));
    let done = match paths.is_empty() {
        true => "the metadata log was already set aside".to_owned(),
        false => format!(
            "moved the metadata log to a -stray directory in {}",
            paths.join(", ")
        ),
    };
    let text = format!("{done}; start the node to join the quorum");
    output.print_result(&text, &json!({"directories": paths}))
}
