//! The arguments of the `highwater group` commands that show lag.

use clap::Args;

use super::seconds;

pub(super) const COLUMNS_HELP: &str = "Columns:\n\
    - LAG       records between the committed offset and the end of the log\n\
    - AGE       lag in time: the age of the oldest unread record\n\
    - CONSUME   records committed per second, over the last minute\n\
    - PRODUCE   records written per second, over the last minute\n\
    - CATCH UP  estimated time until the lag is consumed\n\
    - EXPIRES   time until retention may delete unread records\n\
    - LOST      records that were deleted unread; shown only if there are any\n\n\
    ? marks an unknown value, and - one that does not apply.";

#[derive(Args, Debug)]
pub(crate) struct WatchArguments {
    /// Refresh the output until interrupted. With JSON output, print one line per refresh.
    #[arg(short, long)]
    pub(crate) watch: bool,
    /// Seconds between refreshes.
    #[arg(
        long,
        requires = "watch",
        default_value = "2",
        value_parser = seconds,
        value_name = "SECONDS"
    )]
    pub(crate) interval: f64,
}

#[derive(Args, Debug)]
#[command(
    after_help = "Exit codes: 0 if the group is healthy, catching up or rebalancing, 1 if it is \
    behind or its status is unknown."
)]
pub(crate) struct ExplainGroupArguments {
    /// Group ID.
    pub(crate) name: String,
    /// Lag in seconds that does not count as a backlog. Brokers that report no rates, such as
    /// Kafka's, are sampled twice, this far apart.
    #[arg(long, default_value = "15", value_parser = seconds, value_name = "SECONDS")]
    pub(crate) max_lag: f64,
}
