//! The arguments of the commands that show sizes and delete records.

use clap::{ArgGroup, Args};

use super::Confirmation;

#[derive(Args, Debug)]
#[command(after_help = "Columns:\n\
    - SIZE     one copy of the data: the largest replica of each partition\n\
    - ON DISK  all replicas together\n\n\
    Exits with code 4 if a broker did not report its sizes.\n\n\
    Examples:\n  highwater topic sizes\n  highwater topic sizes orders --partitions")]
pub(crate) struct TopicSizesCommand {
    /// Topics to show. Defaults to all topics, including internal ones.
    #[arg(value_name = "TOPIC")]
    pub(crate) names: Vec<String>,
    /// Show one row for each partition.
    #[arg(long)]
    pub(crate) partitions: bool,
}

#[derive(Args, Debug)]
#[command(after_help = "Columns:\n\
    - SIZE                  the replicas in the log directory\n\
    - FREE, CAPACITY, USED  its volume, which may also hold other files\n\n\
    Exits with code 4 if a broker did not report its sizes.\n\n\
    Examples:\n  highwater cluster sizes\n  highwater cluster sizes --broker 4")]
pub(crate) struct ClusterSizesCommand {
    /// List the partitions of this broker, even if it is down.
    #[arg(long, value_name = "ID", value_parser = clap::value_parser!(i32).range(0..))]
    pub(crate) broker: Option<i32>,
}

#[derive(Args, Debug)]
#[command(
    group(ArgGroup::new("range").required(true).args(["before", "all"])),
    after_help = "Examples:\n  highwater topic delete-records orders --before -7d --dry-run\n  \
                  highwater topic delete-records orders --partition 3 --before 1500\n  \
                  highwater topic delete-records orders --all"
)]
pub(crate) struct DeleteRecordsCommand {
    /// Topic name.
    pub(crate) name: String,
    /// Delete only from this partition. May be repeated.
    #[arg(short, long)]
    pub(crate) partition: Vec<i32>,
    /// First position to keep: an offset, a duration before now such as -7d, an RFC 3339 timestamp
    /// with a time zone, or @TIME with a Unix time in milliseconds.
    #[arg(long, allow_hyphen_values = true, value_name = "POSITION")]
    pub(crate) before: Option<String>,
    /// Delete all records. The topic, its settings and its offsets remain.
    #[arg(long)]
    pub(crate) all: bool,
    #[command(flatten)]
    pub(crate) confirmation: Confirmation,
}
