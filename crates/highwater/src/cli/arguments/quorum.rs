//! The arguments of the commands that create, change and rebuild the controller quorum.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use environment::Endpoint;
use node::InitialController;
use types::{BrokerId, Uuid};

use super::{Confirmation, SettingSources};

#[derive(Subcommand, Debug)]
#[command(
    after_help = "These commands need a dynamic quorum (kraft.version=1).\n\n\
    Examples:\n  highwater cluster controller add 4\n  highwater cluster controller remove 1"
)]
pub(crate) enum ControllerCommand {
    /// Make a running controller a voter, once it has caught up.
    Add {
        /// Node ID.
        #[arg(value_parser = clap::value_parser!(i32).range(0..))]
        id: i32,
        /// Address of its controller listener. Defaults to the one that it has registered.
        #[arg(long, value_name = "HOST:PORT", value_parser = parse_endpoint)]
        address: Option<Endpoint>,
    },
    /// Remove a voter, which may be running, stopped or lost.
    Remove {
        /// Node ID.
        #[arg(value_parser = clap::value_parser!(i32).range(0..))]
        id: i32,
        #[command(flatten)]
        confirmation: Confirmation,
    },
}

#[derive(Args, Debug)]
#[command(
    after_help = "Stop all controllers and brokers first. The controller with the most \
    complete\nmetadata log becomes the only voter. Changes that only the lost controllers\nhad \
    are lost, and those controllers must never start again with their old disks.\n\
    --from-environment applies only to the first properties file.\n\n\
    Examples:\n  highwater cluster recover-quorum server.properties --dry-run\n  \
    highwater cluster recover-quorum server.properties copy-of-node-2 --accept-loss"
)]
pub(crate) struct RecoverQuorumCommand {
    /// For each surviving controller, its properties file or a copy of its metadata.log.dir.
    #[arg(value_name = "FILE|DIR", required = true)]
    pub(crate) survivors: Vec<PathBuf>,
    /// Compare the logs and show what may be lost, without changing anything.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Accept the loss of all metadata changes that the chosen log does not have.
    #[arg(long, required_unless_present = "dry_run")]
    pub(crate) accept_loss: bool,
    #[command(flatten)]
    pub(crate) sources: SettingSources,
}

#[derive(Subcommand, Debug)]
pub(crate) enum StorageCommand {
    /// Write the cluster ID, and optionally the first voters, to a node's empty directories.
    Format(FormatCommand),
    /// Set a stopped controller's metadata log aside, so that it joins the other controllers.
    #[command(
        after_help = "Use it on a controller that belongs to a second quorum. The log is renamed, \
        not deleted.\nAt its next start, the node copies the quorum's log and becomes a voter.\n\n\
        Examples:\n  highwater storage rejoin -c server.properties"
    )]
    Rejoin {
        /// The node's properties file.
        #[arg(short, long, value_name = "FILE")]
        config: PathBuf,
        #[command(flatten)]
        sources: SettingSources,
    },
    /// Print a new cluster ID or directory ID.
    RandomUuid,
    /// List, read or delete the records that a broker has set aside in -stray directories.
    #[command(subcommand)]
    Strays(super::StraysCommand),
}

#[derive(Args, Debug)]
#[command(
    after_help = "Formatting is needed only to start a dynamic quorum, and for the controllers \
    of a\nmigration. Other nodes format their directories at their first start.\n\n\
    Examples:\n  highwater storage format -c server.properties -t q1Sh-9_ISia_zwGINzRvyQ \
    --standalone\n  highwater storage format -c controller.properties -t q1Sh-9_ISia_zwGINzRvyQ"
)]
pub(crate) struct FormatCommand {
    /// The node's properties file.
    #[arg(short, long, value_name = "FILE")]
    pub(crate) config: PathBuf,
    /// The cluster ID, which is the same on all nodes.
    #[arg(short = 't', long, value_name = "ID", value_parser = parse_id)]
    pub(crate) cluster_id: Uuid,
    /// Make this controller the only voter.
    #[arg(short, long, group = "voters")]
    pub(crate) standalone: bool,
    /// All first voters, each as ID@HOST:PORT:DIRECTORY_ID. Use the same list on each of them.
    #[arg(short = 'I', long, group = "voters", value_name = "VOTERS", value_delimiter = ',',
        value_parser = parse_initial_controller)]
    pub(crate) initial_controllers: Vec<InitialController>,
    /// Record no voters, for a node that joins a cluster. This is the default.
    #[arg(short = 'N', long, group = "voters")]
    pub(crate) no_initial_controllers: bool,
    /// Skip directories that are already formatted, instead of failing.
    #[arg(short = 'g', long)]
    pub(crate) ignore_formatted: bool,
}

fn parse_endpoint(text: &str) -> Result<Endpoint, String> {
    let is_valid = |(host, port): &(&str, u16)| (1..=255).contains(&host.len()) && *port != 0;
    let (host, port) = settings::split_address(text)
        .filter(is_valid)
        .ok_or("expected HOST:PORT")?;
    let host = host.to_owned();
    Ok(Endpoint { host, port })
}

fn parse_id(text: &str) -> Result<Uuid, String> {
    let id = text.parse().ok().filter(|id: &Uuid| !id.is_reserved());
    id.ok_or_else(|| "expected an ID from `highwater storage random-uuid`".to_owned())
}

fn parse_initial_controller(text: &str) -> Result<InitialController, String> {
    let malformed = "expected ID@HOST:PORT:DIRECTORY_ID";
    let (id, rest) = text.trim().split_once('@').ok_or(malformed)?;
    let (address, directory) = rest.rsplit_once(':').ok_or(malformed)?;
    Ok(InitialController {
        id: BrokerId(id.parse().ok().filter(|id| *id >= 0).ok_or(malformed)?),
        endpoint: parse_endpoint(address).map_err(|_| malformed)?,
        directory: parse_id(directory)?,
    })
}
