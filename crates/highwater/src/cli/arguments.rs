//! The commands and their arguments.
//!
//! The doc comments on variants and fields are the help texts. `docs/commands.md` is generated
//! from them; see `reference.rs`.

mod access;
mod balancer;
mod cluster;
mod events;
mod features;
mod lag;
mod maintenance;
mod migration;
mod move_replicas;
mod operating;
mod quorum;
mod quota;
mod records;
#[cfg(test)]
mod reference;
mod storage;
mod strays;
mod token;
mod topic;
mod tuning;
mod user;

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, ValueEnum};

pub(crate) use access::{AclArguments, AclCommand, AclWord};
pub(crate) use balancer::{BalanceCommand, DrainCommand};
pub(crate) use cluster::{
    ClusterCommand, DeclareRestoreCommand, ElectCommand, ElectionKind, ImportCommand,
};
pub(crate) use events::EventsCommand;
pub(crate) use features::{FeatureUpdateCommand, FeaturesCommand};
pub(crate) use lag::{ExplainGroupArguments, WatchArguments};
pub(crate) use maintenance::{CanStopCommand, HealthCommand};
pub(crate) use migration::{ExportCommand, MigrateCommand};
pub(crate) use move_replicas::MoveReplicasCommand;
pub(crate) use operating::{ExplainCommand, TransactionCommand};
pub(crate) use quorum::{ControllerCommand, FormatCommand, RecoverQuorumCommand, StorageCommand};
pub(crate) use quota::{EntityName, QuotaCommand};
pub(crate) use records::{
    Acks, Codec, ConsumeCommand, InputFormat, ProduceCommand, ResetOffsetsCommand,
};
pub(crate) use storage::{ClusterSizesCommand, DeleteRecordsCommand, TopicSizesCommand};
pub(crate) use strays::StraysCommand;
pub(crate) use token::TokenCommand;
pub(crate) use topic::{DescribeCommand, ReassignCommand, RestoreCommand, TopicCommand};
pub(crate) use tuning::{LogLevelCommand, ThrottleChange, ThrottleCommand};
pub(crate) use user::{ScramMechanism, UserCommand};

const GLOBAL_OPTIONS: &str = "Global options";

/// A replicated, highly available, partitioned log that speaks Kafka's protocol.
#[derive(Parser, Debug)]
#[command(
    name = "highwater",
    version = env!("HIGHWATER_VERSION"),
    propagate_version = true,
    arg_required_else_help = true
)]
#[command(
    after_help = "Exit codes: 0 success, 1 failure, 2 usage error, 3 rejected by the \
    cluster,\n\
    4 partial success.\n\n\
    Examples:\n  highwater dev\n  highwater topic create orders --partitions 6\n  seq 1000 | \
    highwater produce orders\n  highwater consume orders --from-beginning --exit-at-end"
)]
pub(crate) struct Arguments {
    /// Bootstrap brokers, as a comma-separated list of HOST:PORT. Defaults to
    /// $HIGHWATER_BOOTSTRAP_SERVER, then to bootstrap.servers in the client properties file, then
    /// to localhost:9092.
    #[arg(
        short = 'b',
        long,
        global = true,
        help_heading = GLOBAL_OPTIONS,
        value_name = "ADDRESSES"
    )]
    pub(crate) bootstrap_server: Option<String>,
    /// Client properties file with TLS and SASL settings, as for Kafka's tools. Defaults to
    /// $HIGHWATER_COMMAND_CONFIG.
    #[arg(long, global = true, help_heading = GLOBAL_OPTIONS, value_name = "FILE")]
    pub(crate) command_config: Option<PathBuf>,
    /// Output format.
    #[arg(
        short,
        long,
        global = true,
        help_heading = GLOBAL_OPTIONS,
        value_enum,
        default_value_t = OutputFormat::Table
    )]
    pub(crate) output: OutputFormat,
    /// Request timeout in seconds.
    #[arg(
        long,
        global = true,
        help_heading = GLOBAL_OPTIONS,
        default_value = "30",
        value_parser = seconds,
        value_name = "SECONDS"
    )]
    pub(crate) request_timeout: f64,
    #[command(subcommand)]
    pub(crate) command: Command,
}

// The options of the commands that read a node's properties file.
#[derive(Args, Clone, Copy, Debug, Default)]
pub(crate) struct SettingSources {
    /// Also read settings from environment variables, as the server command does.
    #[arg(long)]
    pub(crate) from_environment: bool,
}

// The options that destructive commands share. A doc comment would replace their help texts.
#[derive(Args, Clone, Copy, Debug)]
pub(crate) struct Confirmation {
    /// Show what would happen without changing anything.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Do not ask for confirmation on a terminal.
    #[arg(short, long)]
    pub(crate) yes: bool,
}

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum OutputFormat {
    /// Aligned columns.
    Table,
    /// JSON, for scripts.
    Json,
}

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Run a node from a properties file.
    Server(ServerCommand),
    /// Run a local development cluster, with one process per broker.
    Dev(DevCommand),
    /// Serve the web console on this machine, for a Highwater or Apache Kafka cluster.
    Console(ConsoleCommand),
    /// Run a program that is terminated when its parent process exits.
    #[command(hide = true)]
    WithParent(WithParentCommand),
    /// Create, list, describe, alter and delete topics.
    #[command(subcommand)]
    Topic(TopicCommand),
    /// Send each line of standard input to a topic as a record.
    Produce(ProduceCommand),
    /// Print the records of one or more topics.
    Consume(ConsumeCommand),
    /// List, describe and delete consumer groups, and reset their offsets.
    #[command(subcommand)]
    Group(GroupCommand),
    /// List, add, remove and explain access control rules (ACLs).
    #[command(subcommand)]
    Acl(AclCommand),
    /// List, add and remove SCRAM users.
    #[command(subcommand)]
    User(UserCommand),
    /// Create, list, renew and expire delegation tokens.
    #[command(subcommand)]
    Token(TokenCommand),
    /// List, set and remove quotas for users, client IDs and IP addresses.
    #[command(subcommand)]
    Quota(QuotaCommand),
    /// List, describe and abort transactions.
    #[command(subcommand)]
    Transaction(TransactionCommand),
    /// Describe the cluster, check its health, and elect leaders.
    #[command(subcommand)]
    Cluster(ClusterCommand),
    /// Format a node's directories, or inspect the records that it has set aside.
    #[command(subcommand)]
    Storage(StorageCommand),
    /// Explain a partition's state, its leader candidates, and any data loss from electing them.
    Explain(ExplainCommand),
    /// Show and change topic and broker settings, or check a properties file.
    #[command(subcommand)]
    Config(ConfigCommand),
    /// Generate reference documentation and shell completions.
    #[command(subcommand)]
    Docs(DocsCommand),
}

#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  highwater server server.properties\n  highwater server \
                  server.properties --override node.id=2 --override log.dirs=/data/2\n  highwater \
                  server server.properties --from-environment"
)]
pub(crate) struct ServerCommand {
    /// Properties file, in the format of Kafka's server.properties.
    #[arg(required_unless_present = "from_environment")]
    pub(crate) file: Option<PathBuf>,
    /// Also read settings from environment variables, as Kafka's container image does:
    /// KAFKA_NODE_ID=2 sets node.id=2. The file is then optional.
    #[arg(long)]
    pub(crate) from_environment: bool,
    /// Shut down gracefully when the parent process with this ID exits.
    #[arg(long, hide = true, value_name = "PROCESS")]
    pub(crate) stop_with_parent: Option<u32>,
    /// Override a setting of the file. May be repeated.
    #[arg(long = "override", value_name = "KEY=VALUE", value_parser = parse_setting)]
    pub(crate) overrides: Vec<(String, String)>,
}

#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  highwater dev\n  highwater dev --brokers 1\n  highwater dev --port \
                  0 -o json\n  highwater dev --zookeeper\n  highwater dev --secure\n  highwater \
                  dev --tiered\n  highwater dev --data ./data --override num.partitions=6"
)]
pub(crate) struct DevCommand {
    /// Number of brokers. Defaults to 3, or to the number of brokers in the data directory.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=9), value_name = "COUNT")]
    pub(crate) brokers: Option<u16>,
    /// Data directory. Defaults to a temporary directory that is deleted on exit.
    #[arg(long, value_name = "DIRECTORY")]
    pub(crate) data: Option<PathBuf>,
    /// Enable TLS and SASL, and print the path of a client properties file.
    #[arg(long)]
    pub(crate) secure: bool,
    /// Enable tiered storage, with a directory in the data directory as the object store.
    #[arg(long)]
    pub(crate) tiered: bool,
    /// Start ZooKeeper and store the metadata in it. Requires Java; the jars are downloaded once
    /// with Maven.
    #[arg(long)]
    pub(crate) zookeeper: bool,
    /// Use the ZooKeeper jars in this directory instead of downloading them.
    #[arg(long, value_name = "DIRECTORY", requires = "zookeeper")]
    pub(crate) zookeeper_jars: Option<PathBuf>,
    /// Port of the first broker; the others use the following ports. 0 selects free ports. Defaults
    /// to 9092, or to free ports if the default ports are in use.
    #[arg(long)]
    pub(crate) port: Option<u16>,
    /// Port of the web console. 0 selects a free port. Defaults to 9080, or to a free port if 9080
    /// is in use.
    #[arg(long, value_name = "PORT")]
    pub(crate) console_port: Option<u16>,
    /// Do not serve the web console.
    #[arg(long, conflicts_with = "console_port")]
    pub(crate) no_console: bool,
    /// Override a setting on all brokers. May be repeated.
    #[arg(long = "override", value_name = "KEY=VALUE", value_parser = parse_setting)]
    pub(crate) overrides: Vec<(String, String)>,
}

#[derive(Args, Debug)]
#[command(
    after_help = "The console uses the credentials in --command-config. It prints a link that \
                  signs in\none browser; press Enter for another link.\n\nExamples:\n  highwater \
                  console\n  highwater console -b kafka1:9093 --command-config client.properties \
                  --read-only"
)]
pub(crate) struct ConsoleCommand {
    /// Port on 127.0.0.1. 0 selects a free port. Defaults to 9080, or to a free port if 9080 is in
    /// use.
    #[arg(long)]
    pub(crate) port: Option<u16>,
    /// Reject all changes.
    #[arg(long)]
    pub(crate) read_only: bool,
}

#[derive(Args, Debug)]
pub(crate) struct WithParentCommand {
    /// Process ID of the parent.
    pub(crate) parent: u32,
    /// Program to run.
    pub(crate) program: PathBuf,
    /// Arguments for the program.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    pub(crate) arguments: Vec<std::ffi::OsString>,
}

#[derive(Subcommand, Debug)]
#[command(
    after_help = "Examples:\n  highwater group describe billing\n  highwater group reset-offsets \
                  billing --topic orders --to earliest --dry-run"
)]
pub(crate) enum GroupCommand {
    /// List consumer groups and their lag.
    #[command(after_help = lag::COLUMNS_HELP)]
    List(WatchArguments),
    /// Show a group's members, committed offsets and lag.
    #[command(after_help = lag::COLUMNS_HELP)]
    Describe {
        /// Group ID.
        name: String,
        #[command(flatten)]
        watch: WatchArguments,
    },
    /// Name the cause of a group's backlog, with the evidence and a remedy.
    Explain(ExplainGroupArguments),
    /// Delete groups that have no members.
    Delete {
        /// IDs of the groups to delete.
        #[arg(required = true)]
        names: Vec<String>,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Reset the committed offsets of a group that has no members.
    ResetOffsets(ResetOffsetsCommand),
}

#[derive(Subcommand, Debug)]
#[command(
    after_help = "Examples:\n  highwater config check server.properties\n  highwater config \
                  describe topic orders\n  highwater config set topic orders \
                  retention.ms=3600000\n  highwater config delete brokers log.retention.ms"
)]
pub(crate) enum ConfigCommand {
    /// Check a properties file without starting a node. Reports errors, ignored settings and
    /// non-default values, and tests the object store with a temporary object.
    #[command(
        after_help = "Exit codes: 0 if a node would start, 1 if it would start but could not use \
                      its object\nstore, 2 otherwise.\n\nExamples:\n  highwater \
                      config check server.properties\n  highwater config check server.properties \
                      --override node.id=2 -o json"
    )]
    Check(CheckCommand),
    /// Show the settings of a topic, group or broker.
    Describe {
        /// `topic NAME`, `group ID`, `broker ID` or `brokers` (all brokers).
        #[arg(required = true, num_args = 1..=2, value_name = "RESOURCE")]
        whose: Vec<String>,
        /// Include settings that have their default value.
        #[arg(long)]
        all: bool,
        /// Show the description of each setting.
        #[arg(long)]
        explain: bool,
    },
    /// Change the settings of a topic, group or broker.
    Set {
        /// `topic NAME`, `group ID`, `broker ID` or `brokers` (all brokers), followed by one or
        /// more KEY=VALUE pairs.
        #[arg(required = true, num_args = 2.., value_name = "RESOURCE KEY=VALUE")]
        whose_and_what: Vec<String>,
        /// Validate the request without applying it.
        #[arg(long)]
        dry_run: bool,
    },
    /// Remove overrides, so that the inherited values apply.
    Delete {
        /// `topic NAME`, `group ID`, `broker ID` or `brokers` (all brokers), followed by one or
        /// more keys.
        #[arg(required = true, num_args = 2.., value_name = "RESOURCE KEY")]
        whose_and_what: Vec<String>,
        /// Validate the request without applying it.
        #[arg(long)]
        dry_run: bool,
    },
}

#[derive(Args, Debug)]
pub(crate) struct CheckCommand {
    /// Properties file, in the format of Kafka's server.properties.
    #[arg(required_unless_present = "from_environment")]
    pub(crate) file: Option<PathBuf>,
    /// Also read settings from environment variables, as `server --from-environment` does. The
    /// file is then optional.
    #[arg(long)]
    pub(crate) from_environment: bool,
    /// Override a setting of the file. May be repeated.
    #[arg(long = "override", value_name = "KEY=VALUE", value_parser = parse_setting)]
    pub(crate) overrides: Vec<(String, String)>,
    /// Also check that the node could join the running cluster: its feature levels, tiered topics
    /// and dynamic broker settings.
    #[arg(long)]
    pub(crate) cluster: bool,
}

#[derive(Subcommand, Debug)]
pub(crate) enum DocsCommand {
    /// Print the metrics reference as Markdown.
    Metrics,
    /// Print the settings reference as Markdown.
    Config,
    /// Write a man page for every command.
    Man {
        /// Directory to write the pages to.
        directory: PathBuf,
    },
    /// Print a shell completion script.
    Completions {
        /// Shell to generate the script for.
        #[arg(value_enum)]
        shell: clap_complete::Shell,
    },
}

fn parse_key_value(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.trim().is_empty() => {
            Ok((key.trim().to_owned(), value.to_owned()))
        }
        _ => Err("expected KEY=VALUE".to_owned()),
    }
}

/// Parses one setting. Rejects `KEY:VALUE` and lists of settings, which would store a password as
/// part of a key or of a value that is not hidden.
pub(super) fn parse_setting(text: &str) -> Result<(String, String), String> {
    let (key, value) = parse_key_value(text)?;
    let find = |key| settings::find_broker_setting(key).or_else(|| settings::topic_setting(key));
    // The value of a password or of a plug-in's setting is hidden, and may contain anything.
    let is_list = find(&key)
        .filter(|it| !it.is_sensitive())
        .is_some_and(|setting| {
            let mut further = settings::embedded_keys(&value);
            further.any(|it| find(it).is_some() || setting.validate(&value).is_err())
        });
    match is_list || key.contains([':', ' ']) {
        true => Err("expected one KEY=VALUE; repeat the option for each setting".to_owned()),
        false => Ok((key, value)),
    }
}

fn parse_duration_ms(text: &str) -> Result<i64, &'static str> {
    let duration = super::position::parse_duration(text).filter(|it| *it > 0);
    duration.ok_or("expected a duration such as 90s, 1h30m or 2d")
}

fn seconds(text: &str) -> Result<f64, String> {
    match text.parse::<f64>() {
        Ok(seconds) if seconds > 0.0 && seconds <= 1e9 => Ok(seconds),
        _ => Err("expected a number of seconds greater than 0".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    #[test]
    fn argument_definitions_are_consistent() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn every_command_and_argument_has_help() {
        let mut commands = vec![Arguments::command()];
        while let Some(command) = commands.pop() {
            let name = command.get_name();
            assert!(command.get_about().is_some(), "{name} has no help");
            for argument in command.get_arguments() {
                let id = argument.get_id();
                assert!(argument.get_help().is_some(), "{id} of {name} has no help");
                let heading = argument.is_global_set().then_some(GLOBAL_OPTIONS);
                assert_eq!(argument.get_help_heading(), heading, "{id} of {name}");
            }
            commands.extend(command.get_subcommands().cloned());
        }
    }

    #[test]
    fn help_examples_parse() {
        let words = |line: &str| -> Vec<String> {
            let line = line.rsplit_once("| ").map_or(line, |(_, last)| last);
            let mut words = Vec::new();
            for (index, part) in line.split('\'').enumerate() {
                match index % 2 {
                    0 => words.extend(part.split_whitespace().map(str::to_owned)),
                    _ => words.push(part.to_owned()),
                }
            }
            words
        };
        let mut commands = vec![Arguments::command()];
        let mut tried = 0;
        while let Some(command) = commands.pop() {
            let help = command
                .get_after_help()
                .map(ToString::to_string)
                .unwrap_or_default();
            for line in help.lines().filter(|line| line.starts_with("  ")) {
                let parsed = Arguments::try_parse_from(words(line.trim()));
                assert!(parsed.is_ok(), "{line}: {parsed:?}");
                tried += 1;
            }
            commands.extend(command.get_subcommands().cloned());
        }
        assert!(tried > 10, "{tried} examples");
    }
}
