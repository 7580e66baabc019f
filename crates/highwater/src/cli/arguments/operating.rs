//! What can be written to look after a cluster: its replicas, leaders and brokers.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};

/// Show partitions, leaders and replicas, and how many broker failures they tolerate.
#[derive(Args, Debug)]
#[command(
    after_help = "Columns: epoch is the leader epoch; in sync are the replicas that a write with acks=all waits for; eligible are replicas \
    out of sync that have all committed records (KIP-966); offline are replicas whose broker or disk is down.\n\n\
    Examples:\n  \
    highwater topic describe orders\n  \
    highwater topic describe --under-replicated\n  \
    highwater topic describe --unavailable --under-min-isr -o json"
)]
pub(crate) struct DescribeCommand {
    /// Topics to show; all if omitted.
    #[arg(value_name = "TOPIC")]
    pub(crate) names: Vec<String>,
    /// Only partitions with replicas that are not in sync.
    #[arg(long, visible_alias = "under-replicated-partitions")]
    pub(crate) under_replicated: bool,
    /// Only partitions without a leader.
    #[arg(long, visible_alias = "unavailable-partitions")]
    pub(crate) unavailable: bool,
    /// Only partitions that reject writes with acks=all.
    #[arg(long, visible_alias = "under-min-isr-partitions")]
    pub(crate) under_min_isr: bool,
    /// Only partitions that reject writes with acks=all as soon as one more replica falls out of sync.
    #[arg(long, visible_alias = "at-min-isr-partitions")]
    pub(crate) at_min_isr: bool,
}

/// Move partitions to other brokers, or change their number of replicas.
#[derive(Args, Debug)]
#[command(group = clap::ArgGroup::new("what").required(true))]
#[command(
    after_help = "Brokers copy the new replicas before they remove old ones, so an interrupted reassignment loses no records. With \
    --brokers, a replica stays on its broker unless that broker has more than its share.\n\n\
    Examples:\n  \
    highwater topic reassign orders --brokers 1,2,3,4 --dry-run\n  \
    highwater topic reassign orders-0 --replicas 3,1,2 --wait\n  \
    highwater topic reassign --plan plan.json\n  \
    highwater topic reassign --list\n  \
    highwater topic reassign orders --cancel"
)]
pub(crate) struct ReassignCommand {
    /// Topics, or partitions as TOPIC-PARTITION.
    #[arg(value_name = "TOPIC[-PARTITION]")]
    pub(crate) partitions: Vec<String>,
    /// Spread the partitions evenly over these brokers and their racks.
    #[arg(
        long,
        group = "what",
        value_delimiter = ',',
        value_name = "IDS",
        requires = "partitions"
    )]
    pub(crate) brokers: Vec<i32>,
    /// Number of replicas of each partition, with --brokers; unchanged if omitted.
    #[arg(long, requires = "brokers", value_name = "COUNT", value_parser = replicas)]
    pub(crate) replication_factor: Option<usize>,
    /// Put the replicas of each partition on these brokers, preferred leader first.
    #[arg(
        long,
        group = "what",
        value_delimiter = ',',
        value_name = "IDS",
        requires = "partitions"
    )]
    pub(crate) replicas: Vec<i32>,
    /// Apply a plan in the JSON format of Kafka's reassignment tool.
    #[arg(
        long,
        group = "what",
        value_name = "FILE",
        conflicts_with = "partitions"
    )]
    pub(crate) plan: Option<PathBuf>,
    /// Show running reassignments and their progress.
    #[arg(long, group = "what")]
    pub(crate) list: bool,
    /// Cancel running reassignments; all of them if no partitions are named.
    #[arg(long, group = "what")]
    pub(crate) cancel: bool,
    /// Print the plan in the format of --plan; change nothing.
    #[arg(long, conflicts_with_all = ["list", "cancel"])]
    pub(crate) dry_run: bool,
    /// Wait until the reassignment is complete.
    #[arg(long, conflicts_with_all = ["list", "cancel", "dry_run"])]
    pub(crate) wait: bool,
}

fn replicas(text: &str) -> Result<usize, String> {
    match text.parse() {
        Ok(count @ 1..=32767) => Ok(count),
        _ => Err("expected a number from 1 to 32767".to_owned()),
    }
}

/// Describe the cluster, check its health, elect leaders.
#[derive(Subcommand, Debug)]
#[command(after_help = "Examples:\n  \
    highwater cluster describe\n  \
    highwater cluster health\n  \
    highwater cluster elect-leaders --all\n  \
    highwater cluster unregister 4")]
pub(crate) enum ClusterCommand {
    /// Show brokers, the active controller, the quorum of controllers, and problems.
    Describe,
    /// Check the cluster's health: exit code 0 if it is healthy, 1 if not or if that is unknown.
    Health,
    /// Elect preferred leaders, or any replica for partitions without a leader.
    ElectLeaders(ElectCommand),
    /// Remove the registration of a broker that will not return.
    Unregister {
        /// The id of the broker.
        #[arg(value_parser = clap::value_parser!(i32).range(0..))]
        broker: i32,
    },
    /// Import a stopped Kafka 3 cluster whose metadata is in ZooKeeper.
    ImportZookeeper(ImportCommand),
}

/// Import a stopped Kafka 3 cluster whose metadata is in ZooKeeper.
#[derive(Args, Debug)]
#[command(
    after_help = "Stop all brokers first, and leave ZooKeeper running. The command checks the znodes and the log directories of the \
    files, and \
    lists what it imports and what it does not. If the cluster cannot be imported, it prints all reasons and ends with exit code 3. \
    It never deletes anything. Without --dry-run, it adds znodes below /highwater. Then start every broker with `highwater server` \
    and its own file.\n\n\
    Examples:\n  \
    highwater cluster import-zookeeper server.properties --dry-run\n  \
    highwater cluster import-zookeeper broker-1.properties broker-2.properties -o json"
)]
pub(crate) struct ImportCommand {
    /// The unchanged properties files of the brokers.
    #[arg(value_name = "FILE", required = true)]
    pub(crate) files: Vec<PathBuf>,
    /// Check only; change nothing.
    #[arg(long)]
    pub(crate) dry_run: bool,
}

/// Elect preferred leaders, or any replica for partitions without a leader.
#[derive(Args, Debug)]
#[command(
    after_help = "An unclean election can choose a leader that lacks acknowledged records. The other replicas then truncate their logs \
    to match \
    it. Use it only if no complete replica of a partition will ever return.\n\n\
    Examples:\n  \
    highwater cluster elect-leaders --all\n  \
    highwater cluster elect-leaders orders payments-3 --dry-run\n  \
    highwater cluster elect-leaders payments-3 --type unclean --loss-max 100"
)]
pub(crate) struct ElectCommand {
    /// Topics, or partitions as TOPIC-PARTITION.
    #[arg(value_name = "TOPIC[-PARTITION]", required_unless_present = "all")]
    pub(crate) partitions: Vec<String>,
    /// All partitions of all topics.
    #[arg(long, conflicts_with = "partitions")]
    pub(crate) all: bool,
    /// Type of the election.
    #[arg(long = "type", value_enum, default_value_t = ElectionKind::Preferred, value_name = "TYPE")]
    pub(crate) kind: ElectionKind,
    /// Accept the loss of all records that the new leader lacks.
    #[arg(long)]
    pub(crate) accept_loss: bool,
    /// Refuse the election if any partition would lose more records than this, or an unknown number.
    #[arg(long, conflicts_with = "accept_loss", value_name = "RECORDS", value_parser = clap::value_parser!(i64).range(0..))]
    pub(crate) loss_max: Option<i64>,
    /// Show the new leaders; change nothing.
    #[arg(long)]
    pub(crate) dry_run: bool,
}

/// Type of an election.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ElectionKind {
    /// The first replica.
    Preferred,
    /// Any running replica, for partitions without a leader.
    Unclean,
}

/// Explain the state of a partition, which replicas can lead it, and what an election would lose.
#[derive(Args, Debug)]
#[command(
    after_help = "The command asks the broker of each replica for the offsets of its log. The offsets of brokers that are down are \
    unknown.\n\n\
    Examples:\n  \
    highwater explain orders-3\n  \
    highwater explain orders-3 -o json"
)]
pub(crate) struct ExplainCommand {
    /// The partition, as TOPIC-PARTITION.
    #[arg(value_name = "TOPIC-PARTITION")]
    pub(crate) partition: String,
}

/// List, describe and abort transactions.
#[derive(Subcommand, Debug)]
#[command(after_help = "Examples:\n  \
    highwater transaction list --open\n  \
    highwater transaction describe payments\n  \
    highwater transaction abort payments")]
pub(crate) enum TransactionCommand {
    /// List transactional ids, and for how long their transactions are open.
    List {
        /// Only those with an open transaction.
        #[arg(long)]
        open: bool,
    },
    /// Show what an open transaction keeps from consumers with isolation.level=read_committed, and which groups wait.
    #[command(
        after_help = "Columns: first is the first record of the transaction; stable is where consumers with \
        isolation.level=read_committed stop; end is where others stop; holds back are the records between them, if this transaction \
        is the one that they wait for."
    )]
    Describe { name: String },
    /// Abort the open transaction of a transactional id, and fence its producer.
    Abort { name: String },
}
