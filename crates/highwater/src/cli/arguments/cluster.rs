//! The arguments of `highwater cluster`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};

use super::{
    CanStopCommand, ClusterSizesCommand, Confirmation, FeaturesCommand, HealthCommand,
    LogLevelCommand, SettingSources, ThrottleCommand,
};

#[derive(Subcommand, Debug)]
#[command(
    after_help = "Examples:\n  highwater cluster describe\n  highwater cluster health\n  \
                  highwater cluster features\n  highwater cluster elect-leaders --all\n  \
                  highwater cluster unregister 4"
)]
pub(crate) enum ClusterCommand {
    /// Show the brokers, the active controller, the controller quorum and any problems.
    Describe,
    /// Check the cluster's health. Exits with 0 if it is healthy, and with 1 if it is unhealthy or
    /// its state is unknown.
    Health(HealthCommand),
    /// Check whether nodes can stop without making a partition unwritable or losing the quorum.
    CanStop(CanStopCommand),
    /// Show elections, ISR changes, failures and other events, each with its cause.
    Events(super::EventsCommand),
    /// Show or change the feature levels, such as group.version and metadata.version.
    Features(FeaturesCommand),
    /// Show the usage and capacity of all log directories, or the partitions of one broker.
    Sizes(ClusterSizesCommand),
    /// Show or change the limits on replication traffic.
    Throttle(ThrottleCommand),
    /// Show or change the log levels of running brokers.
    LogLevel(LogLevelCommand),
    /// Run a preferred or an unclean leader election.
    ElectLeaders(ElectCommand),
    /// Move replicas between the log directories of one broker.
    MoveReplicas(super::MoveReplicasCommand),
    /// Spread replicas and leaders evenly, replace lost replicas, or show the balancer's status.
    Balance(super::BalanceCommand),
    /// Move all replicas off a broker, so that it can be removed.
    Drain(super::DrainCommand),
    /// Unregister a broker that has been removed permanently.
    Unregister {
        /// Broker ID.
        #[arg(value_parser = clap::value_parser!(i32).range(0..))]
        broker: i32,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Add a controller to the voters of the quorum, or remove one.
    #[command(subcommand)]
    Controller(super::ControllerCommand),
    /// Rebuild the quorum from a stopped controller, after a majority of the voters is lost.
    RecoverQuorum(super::RecoverQuorumCommand),
    /// Tell a broker that its cluster was restored from backups.
    DeclareRestore(DeclareRestoreCommand),
    /// Accept that the metadata was rolled back, after checking the ACLs, users and settings.
    AcceptHistory {
        /// Stop waiting for brokers that are down, although they may have newer records.
        #[arg(long)]
        accept_loss: bool,
    },
    /// End the warnings about partitions that have continued with an empty or older log, or whose
    /// replicas differ.
    AcceptLogs {
        /// Also skip the offsets that no replica can repair, in compacted topics and imported logs.
        #[arg(long)]
        accept_loss: bool,
    },
    /// Let a restored cluster upload to and delete from the object store of tiered storage.
    TakeStore {
        /// Take over a store even if it lacks the cluster's objects, whose records are then lost.
        #[arg(long)]
        accept_loss: bool,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Import a stopped Kafka 3 cluster whose metadata is in ZooKeeper.
    ImportZookeeper(ImportCommand),
    /// Return a stopped cluster whose metadata is in ZooKeeper to Kafka 3.9.
    ExportZookeeper(super::ExportCommand),
    /// Move a running cluster's metadata from ZooKeeper to a controller quorum.
    MigrateToQuorum(super::MigrateCommand),
}

#[derive(Args, Debug)]
#[command(
    after_help = "Run the command on every broker, after restoring it and before starting it.\n\
    The cluster then skips the leader epochs that it may have used since the backups,\n\
    and elects the most complete logs. Restoring one node of a running cluster needs\n\
    no declaration.\n\n\
    Examples:\n  highwater cluster declare-restore server.properties\n  \
    highwater cluster declare-restore server.properties --zookeeper-only"
)]
pub(crate) struct DeclareRestoreCommand {
    /// The broker's properties file.
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
    /// Let a cluster continue after only ZooKeeper was restored, or its epoch was lost. The
    /// brokers may keep running.
    #[arg(long)]
    pub(crate) zookeeper_only: bool,
    /// Accept log directories for which there is no backup.
    #[arg(long, conflicts_with = "zookeeper_only")]
    pub(crate) allow_empty: bool,
    /// Also accept metadata that was created anew, or restored from before release 0.4.0.
    #[arg(long, conflicts_with = "zookeeper_only")]
    pub(crate) new_metadata: bool,
    #[command(flatten)]
    pub(crate) sources: SettingSources,
}

#[derive(Args, Debug)]
#[command(
    after_help = "Stop all brokers first, and leave ZooKeeper running. The command checks \
                  the\nznodes and the log directories named in the files, and lists what it \
                  imports and\nwhat it skips. If the cluster cannot be imported, it prints all \
                  reasons and\nexits with code 3. The import adds znodes under /highwater and \
                  deletes nothing.\nAfterwards, start each broker with `highwater server` and its \
                  own file.\n\nExamples:\n  highwater cluster import-zookeeper server.properties \
                  --dry-run\n  highwater cluster import-zookeeper broker-1.properties \
                  broker-2.properties -o json"
)]
pub(crate) struct ImportCommand {
    /// The brokers' existing properties files.
    #[arg(value_name = "FILE", required = true)]
    pub(crate) files: Vec<PathBuf>,
    /// Check the cluster without importing it.
    #[arg(long)]
    pub(crate) dry_run: bool,
}

#[derive(Args, Debug)]
#[command(
    after_help = "An unclean election can choose a leader that is missing acknowledged \
    records.\n\
    The other replicas then truncate their logs to match it. Use it only if no\n\
    complete replica of the partition will ever return.\n\n\
    Examples:\n  highwater cluster elect-leaders --all\n  highwater cluster elect-leaders orders \
    payments-3 --dry-run\n  highwater cluster elect-leaders payments-3 --type unclean --loss-max \
    100"
)]
pub(crate) struct ElectCommand {
    /// Topics, or individual partitions such as orders-3.
    #[arg(value_name = "TOPIC[-PARTITION]", required_unless_present = "all")]
    pub(crate) partitions: Vec<String>,
    /// Run the election for all partitions of all topics.
    #[arg(long, conflicts_with = "partitions")]
    pub(crate) all: bool,
    /// Election type.
    #[arg(long = "type", value_enum, default_value_t = ElectionKind::Preferred,
        value_name = "TYPE")]
    pub(crate) kind: ElectionKind,
    /// Accept the loss of all records that the new leader does not have.
    #[arg(long)]
    pub(crate) accept_loss: bool,
    /// Abort if any partition would lose more than this many records, or an unknown number of
    /// records.
    #[arg(long, conflicts_with = "accept_loss", value_name = "RECORDS",
        value_parser = clap::value_parser!(i64).range(0..))]
    pub(crate) loss_max: Option<i64>,
    /// Do not ask for confirmation on a terminal.
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// Show the new leaders without electing them.
    #[arg(long)]
    pub(crate) dry_run: bool,
}

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ElectionKind {
    /// Elect the first replica in the assignment.
    Preferred,
    /// Elect the most complete live replica of a partition without a leader.
    Unclean,
}
