//! The command line: parses the arguments and dispatches to one module per command.

mod acl;
mod arguments;
mod broker_id;
mod cluster;
mod command_config;
mod config;
mod confirm;
mod connection;
mod console;
mod consume;
mod dev;
mod docs;
mod environment;
mod explain;
mod export;
mod failure;
mod group;
mod import;
mod log;
mod log_filter;
mod log_format;
mod migrate;
mod output;
mod produce;
mod progress;
mod quota;
mod reassign;
mod server;
mod signals;
mod sizes;
mod storage;
mod strays;
mod token;
mod topic;
mod transaction;
mod usage;
mod user;
mod zookeeper_client;
mod zookeeper_tree;

use clap::Parser as _;
#[cfg(test)]
use views::fixtures;
use views::{humanize, offsets, partition_names, position};

pub(crate) use arguments::{Arguments, Command};
use arguments::{ClusterCommand, ConfigCommand};
use connection::connect;
pub(crate) use failure::Failure;
use output::Output;

/// Runs the command given on the command line, and returns the exit code.
pub(crate) fn run() -> u8 {
    let arguments = match Arguments::try_parse().map_err(usage::hide_secrets) {
        Ok(arguments) => arguments,
        Err(error) => {
            // Clap also returns `--help` and `--version` as errors, which go to stdout. A failure
            // to print cannot be reported.
            let _ = error.print();
            return if error.use_stderr() {
                failure::USAGE
            } else {
                0
            };
        }
    };
    match dispatch(&arguments) {
        Ok(()) => 0,
        Err(failure) => failure::report(&failure),
    }
}

fn dispatch(arguments: &Arguments) -> Result<(), Failure> {
    let output = Output::new(arguments.output);
    match &arguments.command {
        Command::Server(command) if command.from_environment => environment::run(command),
        Command::Server(command) => server::run(command),
        Command::Dev(command) => dev::run(command, &output),
        Command::Console(command) => console::run(command, arguments, &output),
        Command::WithParent(command) => signals::run_with_parent(command),
        Command::Topic(command) => topic::run(command, &mut connect(arguments)?, &output),
        Command::Produce(command) => produce::run(command, &mut connect(arguments)?, &output),
        Command::Consume(command) => consume::run(command, &mut connect(arguments)?, &output),
        Command::Group(command) => group::run(command, &mut connect(arguments)?, &output),
        Command::Acl(command) => acl::run(command, &mut connect(arguments)?, &output),
        Command::User(command) => user::run(command, &mut connect(arguments)?, &output),
        Command::Token(command) => token::run(command, &mut connect(arguments)?, &output),
        Command::Quota(command) => quota::run(command, &mut connect(arguments)?, &output),
        Command::Transaction(command) => {
            transaction::run(command, &mut connect(arguments)?, &output)
        }
        Command::Explain(command) => explain::run(command, &mut connect(arguments)?, &output),
        Command::Cluster(ClusterCommand::ImportZookeeper(command)) => import::run(command, &output),
        Command::Cluster(ClusterCommand::ExportZookeeper(command)) => export::run(command, &output),
        Command::Cluster(ClusterCommand::MigrateToQuorum(command)) => {
            migrate::run(command, &output)
        }
        Command::Cluster(ClusterCommand::RecoverQuorum(command)) => {
            cluster::recover_quorum::run(command, &output)
        }
        Command::Cluster(ClusterCommand::DeclareRestore(command)) => {
            cluster::history::declare_restore(command, &output)
        }
        Command::Storage(command) => storage::run(command, &output),
        Command::Cluster(ClusterCommand::Health(command)) => {
            cluster::health::run(command, arguments, &output)
        }
        Command::Cluster(ClusterCommand::CanStop(command)) => {
            cluster::can_stop::run(command, arguments, &output)
        }
        Command::Cluster(command) => cluster::run(command, &mut connect(arguments)?, &output),
        Command::Config(ConfigCommand::Check(command)) if !command.cluster => {
            server::check::run(command, None, &output)
        }
        Command::Config(command) => config::run(command, &mut connect(arguments)?, &output),
        Command::Docs(command) => docs::run(command),
    }
}
