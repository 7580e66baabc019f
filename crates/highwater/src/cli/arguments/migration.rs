//! The arguments of the commands that move a cluster away from ZooKeeper or back to Kafka.

use std::path::PathBuf;

use clap::Args;

#[derive(Args, Debug)]
#[command(
    after_help = "Start the new controllers first, with zookeeper.connect and\n\
    zookeeper.metadata.migration.enable=true. The brokers keep running. If the\ncommand is \
    interrupted, the controllers continue, and you can run it again.\n\n\
    Examples:\n  highwater cluster migrate-to-quorum broker-1.properties --dry-run\n  \
    highwater cluster migrate-to-quorum broker-1.properties --finalize"
)]
pub(crate) struct MigrateCommand {
    /// The properties file that a broker uses with ZooKeeper.
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
    /// Check the cluster without changing it.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Return the metadata to ZooKeeper, including all changes since the migration.
    #[arg(long, conflicts_with = "finalize")]
    pub(crate) rollback: bool,
    /// Make the migration permanent.
    #[arg(long)]
    pub(crate) finalize: bool,
}

#[derive(Args, Debug)]
#[command(
    after_help = "Stop all brokers first, and leave ZooKeeper running. Run the command \
    with every\nbroker's file, on one machine after the other if necessary. Then start Kafka \
    3.9.\n\n\
    Examples:\n  highwater cluster export-zookeeper server.properties --dry-run\n  \
    highwater cluster export-zookeeper broker-1.properties broker-2.properties"
)]
pub(crate) struct ExportCommand {
    /// The properties files of the brokers on this machine.
    #[arg(value_name = "FILE", required = true)]
    pub(crate) files: Vec<PathBuf>,
    /// Check the cluster without changing it.
    #[arg(long)]
    pub(crate) dry_run: bool,
}
