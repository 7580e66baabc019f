//! What can be written on the command line.

mod access;
mod operating;
mod quota;
mod user;

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, ValueEnum};

pub(crate) use access::{AclArguments, AclCommand, AclWord, ResourceName, written};
pub(crate) use operating::{
    ClusterCommand, DescribeCommand, ElectCommand, ElectionKind, ExplainCommand, ImportCommand,
    ReassignCommand, TransactionCommand,
};
pub(crate) use quota::{EntityName, QuotaCommand};
pub(crate) use user::{ScramMechanism, UserCommand};

/// A replicated, highly available, partitioned log that speaks Kafka's protocol.
#[derive(Parser, Debug)]
#[command(
    name = "highwater",
    version = env!("HIGHWATER_VERSION"),
    propagate_version = true,
    arg_required_else_help = true
)]
#[command(
    after_help = "Exit codes: 0 done, 1 failed, 2 wrong usage, 3 rejected by the cluster, 4 partly done.\n\n\
    Examples:\n  \
    highwater dev\n  \
    highwater topic create orders --partitions 6\n  \
    seq 1000 | highwater produce orders\n  \
    highwater consume orders --from-beginning --exit-at-end"
)]
pub(crate) struct Arguments {
    /// Brokers to connect to first, as HOST:PORT,HOST:PORT.
    #[arg(
        short = 'b',
        long,
        global = true,
        default_value = "localhost:9092",
        value_name = "ADDRESSES"
    )]
    pub(crate) bootstrap_server: String,
    /// Security settings of the connection, in a properties file as for Kafka's tools.
    #[arg(long, global = true, value_name = "FILE")]
    pub(crate) command_config: Option<PathBuf>,
    /// Format of the output.
    #[arg(short, long, global = true, value_enum, default_value_t = OutputFormat::Table)]
    pub(crate) output: OutputFormat,
    /// Timeout of one request, in seconds.
    #[arg(long, global = true, default_value = "30", value_parser = seconds, value_name = "SECONDS")]
    pub(crate) request_timeout: f64,
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// Format of the output.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum OutputFormat {
    /// Columns for people.
    Table,
    /// JSON for programs.
    Json,
}

/// The command to run.
#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Run a node from a properties file.
    Server(ServerCommand),
    /// Run a test cluster on this machine.
    Dev(DevCommand),
    /// Run a program that ends with this process's parent.
    #[command(hide = true)]
    WithParent(WithParentCommand),
    /// Create, list, describe, change and delete topics.
    #[command(subcommand)]
    Topic(TopicCommand),
    /// Send the lines of standard input to a topic.
    Produce(ProduceCommand),
    /// Print the records of a topic.
    Consume(ConsumeCommand),
    /// List, describe, reset and delete consumer groups.
    #[command(subcommand)]
    Group(GroupCommand),
    /// List, add, remove and explain permissions (ACLs).
    #[command(subcommand)]
    Acl(AclCommand),
    /// List, add and remove users who log in with SCRAM.
    #[command(subcommand)]
    User(UserCommand),
    /// List, set and remove quotas of users, client ids and addresses.
    #[command(subcommand)]
    Quota(QuotaCommand),
    /// List, describe and abort transactions.
    #[command(subcommand)]
    Transaction(TransactionCommand),
    /// Describe the cluster, check its health, elect leaders.
    #[command(subcommand)]
    Cluster(ClusterCommand),
    /// Explain the state of a partition, which replicas can lead it, and what an election would lose.
    Explain(ExplainCommand),
    /// Describe and change the settings of topics and brokers, and check a properties file.
    #[command(subcommand)]
    Config(ConfigCommand),
    /// Print generated documents.
    #[command(subcommand)]
    Docs(DocsCommand),
}

/// Run a node from a properties file.
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  \
    highwater server server.properties\n  \
    highwater server server.properties --override node.id=2 --override log.dirs=/data/2\n  \
    highwater server server.properties --from-environment")]
pub(crate) struct ServerCommand {
    /// A Kafka server.properties.
    pub(crate) file: PathBuf,
    /// Take settings from variables too, as Kafka's container image does: KAFKA_NODE_ID=2 sets node.id=2. The file may be
    /// missing then.
    #[arg(long)]
    pub(crate) from_environment: bool,
    /// Stop in order when this process, which started this one, has ended.
    #[arg(long, hide = true, value_name = "PROCESS")]
    pub(crate) stop_with_parent: Option<u32>,
    /// Setting that overrides the one in the file.
    #[arg(long = "override", value_name = "KEY=VALUE", value_parser = key_value)]
    pub(crate) overrides: Vec<(String, String)>,
}

/// Run a test cluster on this machine, with one process for each broker.
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  \
    highwater dev\n  \
    highwater dev --brokers 1\n  \
    highwater dev --port 0 -o json\n  \
    highwater dev --zookeeper\n  \
    highwater dev --secure\n  \
    highwater dev --data ./data --override num.partitions=6")]
pub(crate) struct DevCommand {
    /// Number of brokers; by default 3, or as many as the data directory contains.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=9), value_name = "COUNT")]
    pub(crate) brokers: Option<u16>,
    /// Data directory; by default a temporary one, which is deleted at the end.
    #[arg(long, value_name = "DIRECTORY")]
    pub(crate) data: Option<PathBuf>,
    /// Encrypt all connections, and have clients log in. A file with which they do is written and named.
    #[arg(long)]
    pub(crate) secure: bool,
    /// Store the metadata in ZooKeeper, which is started too. Needs Java; Maven downloads the jars once.
    #[arg(long)]
    pub(crate) zookeeper: bool,
    /// Directory with the jars of ZooKeeper, instead of a download.
    #[arg(long, value_name = "DIRECTORY", requires = "zookeeper")]
    pub(crate) zookeeper_jars: Option<PathBuf>,
    /// Port of the first broker; the others use the next ones. 0 selects free ports. By default 9092, or free ports if those
    /// are in use.
    #[arg(long)]
    pub(crate) port: Option<u16>,
    /// Setting of every broker.
    #[arg(long = "override", value_name = "KEY=VALUE", value_parser = key_value)]
    pub(crate) overrides: Vec<(String, String)>,
}

/// Run a program that ends with this process's parent.
#[derive(Args, Debug)]
pub(crate) struct WithParentCommand {
    pub(crate) parent: u32,
    pub(crate) program: PathBuf,
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    pub(crate) arguments: Vec<std::ffi::OsString>,
}

/// Create, list, describe, change and delete topics.
#[derive(Subcommand, Debug)]
#[command(after_help = "Examples:\n  \
    highwater topic create orders -p 6 -c retention.ms=3600000\n  \
    highwater topic describe orders -o json")]
pub(crate) enum TopicCommand {
    /// Create a topic.
    Create {
        name: String,
        /// Number of partitions; by default num.partitions of the broker.
        #[arg(short, long, value_parser = clap::value_parser!(i32).range(1..))]
        partitions: Option<i32>,
        /// Number of replicas of each partition; by default default.replication.factor of the broker.
        #[arg(short, long, value_parser = clap::value_parser!(i16).range(1..))]
        replication_factor: Option<i16>,
        /// Setting of the topic.
        #[arg(short, long = "config", value_name = "KEY=VALUE", value_parser = key_value)]
        configs: Vec<(String, String)>,
        /// Succeed if the topic already exists.
        #[arg(long)]
        if_not_exists: bool,
        /// Validate only; change nothing.
        #[arg(long)]
        dry_run: bool,
    },
    /// List topics.
    List {
        /// Include internal topics, such as __consumer_offsets.
        #[arg(long)]
        internal: bool,
    },
    /// Show partitions, leaders and replicas, and how many broker failures they tolerate.
    Describe(DescribeCommand),
    /// Move partitions to other brokers, or change their number of replicas.
    Reassign(ReassignCommand),
    /// Delete topics with all their records.
    Delete {
        #[arg(required = true)]
        names: Vec<String>,
        /// Succeed if a topic does not exist.
        #[arg(long)]
        if_exists: bool,
    },
    /// Add partitions to a topic. Keys may map to other partitions afterwards.
    AlterPartitions {
        name: String,
        /// New number of partitions.
        #[arg(value_parser = clap::value_parser!(i32).range(1..))]
        count: i32,
        /// Validate only; change nothing.
        #[arg(long)]
        dry_run: bool,
    },
    /// Show or change a topic's settings.
    Config {
        name: String,
        /// Setting to change.
        #[arg(long, value_name = "KEY=VALUE", value_parser = key_value)]
        set: Vec<(String, String)>,
        /// Setting to remove; the inherited value applies.
        #[arg(long, value_name = "KEY")]
        delete: Vec<String>,
        /// Include settings with their default value.
        #[arg(long)]
        all: bool,
    },
}

/// Send the lines of standard input to a topic.
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  \
    seq 1000 | highwater produce numbers\n  \
    printf 'a:1\\nb:2\\n' | highwater produce pairs --key-separator :")]
pub(crate) struct ProduceCommand {
    pub(crate) topic: String,
    /// Text that separates key and value in each line; a line without it has no key.
    #[arg(short, long, value_name = "TEXT")]
    pub(crate) key_separator: Option<String>,
    /// Send an empty value after a key as null, which deletes the key in a compacted topic.
    #[arg(long, requires = "key_separator")]
    pub(crate) empty_is_null: bool,
    /// Send all records to this partition.
    #[arg(short, long)]
    pub(crate) partition: Option<usize>,
    /// Replicas that must store a batch before the broker acknowledges it. With `all` the producer is idempotent: records are
    /// neither lost nor duplicated.
    #[arg(long, value_enum, default_value_t = Acks::All)]
    pub(crate) acks: Acks,
    /// Compression of the batches.
    #[arg(short = 'z', long, value_enum, default_value_t = Codec::None)]
    pub(crate) compression: Codec,
    /// Size of a batch in bytes.
    #[arg(long, default_value_t = 128 * 1024, value_parser = clap::value_parser!(u32).range(1..=100 << 20))]
    pub(crate) batch_bytes: u32,
    /// Time limit for sending a batch, retries included, in seconds.
    #[arg(long, default_value = "120", value_parser = seconds, value_name = "SECONDS")]
    pub(crate) delivery_timeout: f64,
}

/// Replicas that must store a batch.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Acks {
    /// All in-sync replicas.
    All,
    /// The leader.
    #[value(name = "1")]
    Leader,
    /// No replica: the broker sends no acknowledgement.
    #[value(name = "0")]
    None,
}

/// Compression of batches.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Codec {
    None,
    Gzip,
    Snappy,
    Lz4,
    Zstd,
}

/// Print the records of a topic.
#[derive(Args, Debug)]
#[command(
    after_help = "Formats: %s value, %k key, %o offset, %p partition, %t topic, %T time in ms, %h headers, \
    %S and %K lengths, %% a percent sign, \\n \\t.\n\n\
    Examples:\n  \
    highwater consume orders --from-beginning --exit-at-end\n  \
    highwater consume orders --group billing --format '%p %o %k %s\\n'\n  \
    highwater consume orders --offset -10 --max 10 -o json"
)]
pub(crate) struct ConsumeCommand {
    pub(crate) topic: String,
    /// Start at the first record of each partition.
    #[arg(long, conflicts_with = "offset")]
    pub(crate) from_beginning: bool,
    /// Offset to start at: a number, earliest, latest, -N for the last N records of each partition, or @TIME in milliseconds since
    /// 1970.
    #[arg(long, allow_hyphen_values = true, value_name = "OFFSET")]
    pub(crate) offset: Option<String>,
    /// Read only these partitions.
    #[arg(short, long, conflicts_with = "group")]
    pub(crate) partition: Vec<i32>,
    /// Read as a member of this consumer group: start at its committed offsets, and commit the offsets of printed records.
    #[arg(short, long)]
    pub(crate) group: Option<String>,
    /// Stop after this many records.
    #[arg(short = 'n', long, value_name = "COUNT")]
    pub(crate) max: Option<u64>,
    /// Stop after this many seconds without a record.
    #[arg(long, value_parser = seconds, value_name = "SECONDS")]
    pub(crate) timeout: Option<f64>,
    /// Stop at the end of all partitions.
    #[arg(short, long)]
    pub(crate) exit_at_end: bool,
    /// Format of each record; see below.
    #[arg(short, long, value_name = "FORMAT")]
    pub(crate) format: Option<String>,
}

/// List, describe, reset and delete consumer groups.
#[derive(Subcommand, Debug)]
#[command(after_help = "Examples:\n  \
    highwater group describe billing\n  \
    highwater group reset-offsets billing --topic orders --to earliest --dry-run")]
pub(crate) enum GroupCommand {
    /// List groups.
    List,
    /// Show members, committed offsets and lag.
    Describe { name: String },
    /// Delete groups without members.
    Delete {
        #[arg(required = true)]
        names: Vec<String>,
    },
    /// Reset the committed offsets of a group without members.
    ResetOffsets {
        name: String,
        /// Topic whose offsets are reset.
        #[arg(long)]
        topic: String,
        /// Reset only these partitions.
        #[arg(short, long)]
        partition: Vec<i32>,
        /// New offset: a number, earliest, latest, -N for N records before the end, or @TIME in milliseconds since 1970.
        #[arg(long, allow_hyphen_values = true, value_name = "OFFSET")]
        to: String,
        /// Show the new offsets; change nothing.
        #[arg(long)]
        dry_run: bool,
    },
}

/// Describe and change the settings of topics and brokers, and check a properties file.
#[derive(Subcommand, Debug)]
#[command(after_help = "Examples:\n  \
    highwater config check server.properties\n  \
    highwater config describe topic orders\n  \
    highwater config set topic orders retention.ms=3600000\n  \
    highwater config delete brokers log.retention.ms")]
pub(crate) enum ConfigCommand {
    /// Check a properties file without a start: what would stop a node, what has no effect, and what differs from defaults.
    #[command(after_help = "Exit codes: 0 if a node would start, 2 if not.\n\n\
        Examples:\n  \
        highwater config check server.properties\n  \
        highwater config check server.properties --override node.id=2 -o json")]
    Check {
        /// A Kafka server.properties.
        file: PathBuf,
        /// Setting that overrides the one in the file.
        #[arg(long = "override", value_name = "KEY=VALUE", value_parser = key_value)]
        overrides: Vec<(String, String)>,
    },
    /// Show settings.
    Describe {
        /// `topic NAME`, `broker ID`, or `brokers` for all brokers.
        #[arg(required = true, num_args = 1..=2, value_name = "RESOURCE")]
        whose: Vec<String>,
        /// Include settings with their default value.
        #[arg(long)]
        all: bool,
        /// Show the description of each setting.
        #[arg(long)]
        explain: bool,
    },
    /// Change settings.
    Set {
        /// `topic NAME`, `broker ID`, or `brokers` for all brokers; then one or more KEY=VALUE.
        #[arg(required = true, num_args = 2.., value_name = "RESOURCE KEY=VALUE")]
        whose_and_what: Vec<String>,
        /// Validate only; change nothing.
        #[arg(long)]
        dry_run: bool,
    },
    /// Remove overrides; the inherited values apply.
    Delete {
        /// `topic NAME`, `broker ID`, or `brokers` for all brokers; then one or more KEY.
        #[arg(required = true, num_args = 2.., value_name = "RESOURCE KEY")]
        whose_and_what: Vec<String>,
        /// Validate only; change nothing.
        #[arg(long)]
        dry_run: bool,
    },
}

/// Print generated documents.
#[derive(Subcommand, Debug)]
pub(crate) enum DocsCommand {
    /// All metrics, in Markdown.
    Metrics,
    /// All settings, in Markdown.
    Config,
    /// Write a manual page for every command.
    Man {
        /// Where the pages are written.
        directory: PathBuf,
    },
    /// Print a script that completes commands in a shell.
    Completions {
        #[arg(value_enum)]
        shell: clap_complete::Shell,
    },
}

fn key_value(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.trim().is_empty() => {
            Ok((key.trim().to_owned(), value.to_owned()))
        }
        _ => Err("expected KEY=VALUE".to_owned()),
    }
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
    fn the_arguments_do_not_contradict_each_other() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn examples_in_the_help_are_commands_that_exist() {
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
