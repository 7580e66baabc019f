//! The arguments of `highwater topic`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use types::TopicId;

use super::{Confirmation, DeleteRecordsCommand, TopicSizesCommand, parse_setting};

#[derive(Subcommand, Debug)]
#[command(after_help = "Examples:\n  highwater topic create orders -p 6 -c \
                        retention.ms=3600000\n  highwater topic describe orders -o json")]
pub(crate) enum TopicCommand {
    /// Create a topic.
    Create {
        /// Topic name.
        name: String,
        /// Number of partitions. Defaults to the broker's num.partitions.
        #[arg(short, long, value_parser = clap::value_parser!(i32).range(1..))]
        partitions: Option<i32>,
        /// Number of replicas per partition. Defaults to the broker's default.replication.factor.
        #[arg(short, long, value_parser = clap::value_parser!(i16).range(1..))]
        replication_factor: Option<i16>,
        /// Topic setting. May be repeated.
        #[arg(short, long = "config", value_name = "KEY=VALUE", value_parser = parse_setting)]
        configs: Vec<(String, String)>,
        /// Do not fail if the topic already exists.
        #[arg(long)]
        if_not_exists: bool,
        /// Validate the request without applying it.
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
    /// Show the disk usage of topics or partitions, largest first.
    Sizes(TopicSizesCommand),
    /// Move partitions to other brokers, or change their replication factor.
    Reassign(ReassignCommand),
    /// Delete topics and all their records.
    Delete {
        /// Topics to delete.
        #[arg(required = true)]
        names: Vec<String>,
        /// Do not fail if a topic does not exist.
        #[arg(long)]
        if_exists: bool,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Delete the oldest records of a topic, or all of them.
    DeleteRecords(DeleteRecordsCommand),
    /// Bring back the uploaded records of a deleted tiered topic.
    Restore(RestoreCommand),
    /// Add partitions to a topic. Existing keys may then map to different partitions.
    AlterPartitions {
        /// Topic name.
        name: String,
        /// New total number of partitions.
        #[arg(value_parser = clap::value_parser!(i32).range(1..))]
        count: i32,
        /// Validate the request without applying it.
        #[arg(long)]
        dry_run: bool,
    },
    /// Show or change a topic's settings.
    Config {
        /// Topic name.
        name: String,
        /// Change a setting. May be repeated.
        #[arg(long, value_name = "KEY=VALUE", value_parser = parse_setting)]
        set: Vec<(String, String)>,
        /// Remove an override, so that the inherited value applies. May be repeated.
        #[arg(long, value_name = "KEY")]
        delete: Vec<String>,
        /// Include settings that have their default value.
        #[arg(long)]
        all: bool,
    },
}

#[derive(Args, Debug)]
#[command(
    after_help = "Columns:\n- EPOCH     leader epoch\n- IN SYNC   replicas that a write with \
                  acks=all waits for (the ISR)\n- ELIGIBLE  replicas outside the ISR that have \
                  all committed records (KIP-966)\n- OFFLINE   replicas whose broker or disk is \
                  down\n\nTiered topics also show the size on the leader's disk (LOCAL), in the \
                  object\nstore (REMOTE), and of closed segments that await upload (UPLOAD \
                  LAG).\n\nExamples:\n  highwater topic describe orders\n  highwater topic \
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

#[derive(Args, Debug)]
#[command(
    after_help = "A deleted topic's objects are kept for highwater.remote.keep.deleted.ms. \
                  Records\nthat had not been uploaded are lost. The restored topic has unlimited \
                  retention\nunless --config says otherwise. If the command is interrupted, the \
                  brokers\ncontinue; run it again to complete the restore.\n\nExamples:\n  \
                  highwater topic restore orders --dry-run\n  highwater topic restore orders --as \
                  orders-recovered -c local.retention.ms=3600000"
)]
pub(crate) struct RestoreCommand {
    /// Name of the deleted topic.
    pub(crate) name: String,
    /// Name of the restored topic. Defaults to the original name.
    #[arg(long = "as", value_name = "NEW")]
    pub(crate) target: Option<String>,
    /// ID of the deleted topic, if several had this name. Defaults to the most recently deleted.
    #[arg(long, value_name = "ID")]
    pub(crate) topic_id: Option<TopicId>,
    /// Number of replicas per partition. Defaults to the broker's default.replication.factor.
    #[arg(short, long, value_parser = clap::value_parser!(i16).range(1..))]
    pub(crate) replication_factor: Option<i16>,
    /// Setting of the restored topic. May be repeated.
    #[arg(short, long = "config", value_name = "KEY=VALUE", value_parser = parse_setting)]
    pub(crate) configs: Vec<(String, String)>,
    /// Show what can be restored, without restoring it.
    #[arg(long)]
    pub(crate) dry_run: bool,
}

fn replicas(text: &str) -> Result<usize, String> {
    match text.parse() {
        Ok(count @ 1..=32767) => Ok(count),
        _ => Err("expected a number from 1 to 32767".to_owned()),
    }
}
