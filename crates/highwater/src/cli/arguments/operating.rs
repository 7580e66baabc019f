//! The arguments of the commands that manage replicas, leaders, brokers and transactions.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};

use super::FeaturesCommand;

#[derive(Args, Debug)]
#[command(
    after_help = "Columns:\n- EPOCH     leader epoch\n- IN SYNC   replicas that a write with \
                  acks=all waits for (the ISR)\n- ELIGIBLE  replicas outside the ISR that have \
                  all committed records (KIP-966)\n- OFFLINE   replicas whose broker or disk is \
                  down\n\nExamples:\n  highwater topic describe orders\n  highwater topic \
                  describe --under-replicated\n  highwater topic describe --unavailable \
                  --under-min-isr -o json"
)]
pub(crate) struct DescribeCommand {
    /// Topics to describe. Defaults to all topics.
    #[arg(value_name = "TOPIC")]
    pub(crate) names: Vec<String>,
    /// Show only partitions with out-of-sync replicas.
    #[arg(long, visible_alias = "under-replicated-partitions")]
    pub(crate) under_replicated: bool,
    /// Show only partitions without a leader.
    #[arg(long, visible_alias = "unavailable-partitions")]
    pub(crate) unavailable: bool,
    /// Show only partitions below min.insync.replicas, which reject writes with acks=all.
    #[arg(long, visible_alias = "under-min-isr-partitions")]
    pub(crate) under_min_isr: bool,
    /// Show only partitions at min.insync.replicas, which reject writes with acks=all if one more
    /// replica leaves the ISR.
    #[arg(long, visible_alias = "at-min-isr-partitions")]
    pub(crate) at_min_isr: bool,
}

#[derive(Args, Debug)]
#[command(group = clap::ArgGroup::new("what").required(true))]
#[command(
    after_help = "New replicas are copied before old ones are removed, so an \
                  interrupted\nreassignment loses no records. With --brokers, a replica moves \
                  only if its\nbroker is not listed or has more than its share.\n\nExamples:\n  \
                  highwater topic reassign orders --brokers 1,2,3,4 --dry-run\n  highwater topic \
                  reassign orders-0 --replicas 3,1,2 --wait\n  highwater topic reassign --plan \
                  plan.json\n  highwater topic reassign --list\n  highwater topic reassign orders \
                  --cancel"
)]
pub(crate) struct ReassignCommand {
    /// Topics, or individual partitions such as orders-3.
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
    /// New number of replicas per partition, with --brokers. Defaults to the current number.
    #[arg(long, requires = "brokers", value_name = "COUNT", value_parser = replicas)]
    pub(crate) replication_factor: Option<usize>,
    /// Assign each partition to exactly these brokers, with the preferred leader first.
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
    /// Show ongoing reassignments and their progress.
    #[arg(long, group = "what")]
    pub(crate) list: bool,
    /// Cancel the ongoing reassignments of the given partitions, or of all partitions.
    #[arg(long, group = "what")]
    pub(crate) cancel: bool,
    /// Print the plan, in the format that --plan reads, without applying it.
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
    Health,
    /// Show or change the feature levels, such as group.version and metadata.version.
    Features(FeaturesCommand),
    /// Run a preferred or an unclean leader election.
    ElectLeaders(ElectCommand),
    /// Unregister a broker that has been removed permanently.
    Unregister {
        /// Broker ID.
        #[arg(value_parser = clap::value_parser!(i32).range(0..))]
        broker: i32,
    },
    /// Import a stopped Kafka 3 cluster whose metadata is in ZooKeeper.
    ImportZookeeper(ImportCommand),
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
    /// Show the new leaders without electing them.
    #[arg(long)]
    pub(crate) dry_run: bool,
}

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ElectionKind {
    /// Elect the first replica in the assignment.
    Preferred,
    /// Elect any live replica of a partition without a leader.
    Unclean,
}

#[derive(Args, Debug)]
#[command(
    after_help = "The command queries each replica's broker for its log offsets. The offsets \
    of\n\
    brokers that are down are unknown.\n\n\
    Examples:\n  highwater explain orders-3\n  highwater explain orders-3 -o json"
)]
pub(crate) struct ExplainCommand {
    /// Partition to explain, such as orders-3.
    #[arg(value_name = "TOPIC-PARTITION")]
    pub(crate) partition: String,
}

#[derive(Subcommand, Debug)]
#[command(
    after_help = "Examples:\n  highwater transaction list --open\n  highwater transaction \
                  describe payments\n  highwater transaction abort payments"
)]
pub(crate) enum TransactionCommand {
    /// List transactional IDs and the age of their open transactions.
    List {
        /// Show only IDs with an open transaction.
        #[arg(long)]
        open: bool,
    },
    /// Show the records that an open transaction hides from read_committed consumers, and the
    /// groups that it blocks.
    #[command(after_help = "Columns:\n\
        - FIRST       first offset of the transaction\n\
        - STABLE      last stable offset, where read_committed consumers stop\n\
        - END         high watermark, where other consumers stop\n\
        - HOLDS BACK  records that this transaction hides from read_committed consumers")]
    Describe {
        /// Transactional ID.
        name: String,
    },
    /// Abort an open transaction and fence its producer.
    Abort {
        /// Transactional ID.
        name: String,
    },
}
