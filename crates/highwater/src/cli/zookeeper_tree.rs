//! Reads a cluster's znodes for the commands that import, export or migrate it.

use std::fmt::Display;
use std::path::PathBuf;
use std::time::Duration;

use metadata_store::ZnodeTree;
use settings::BrokerConfig;

use super::failure::{FAILED, REJECTED, USAGE};
use super::zookeeper_client::ZookeeperClient;
use super::{Failure, server};

const ZOOKEEPER_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) struct ClusterZnodes {
    pub(super) configs: Vec<BrokerConfig>,
    pub(super) client: ZookeeperClient,
    pub(super) tree: ZnodeTree,
}

impl ClusterZnodes {
    /// Reads the properties files of some brokers, and all znodes of their cluster.
    pub(super) fn read(files: &[PathBuf]) -> Result<Self, Failure> {
        let configs = files.iter().map(|file| {
            let origin = file.display().to_string();
            let properties = server::resolve_if_possible(&server::read(file)?, &origin)?;
            server::parse_config(&properties, &origin)
        });
        let configs: Vec<BrokerConfig> = configs.collect::<Result<_, Failure>>()?;
        let zookeeper = common_zookeeper_config(&configs)?;
        let mut client =
            ZookeeperClient::connect(zookeeper, ZOOKEEPER_TIMEOUT).map_err(unreachable)?;
        let tree = client.read_tree().map_err(unreachable)?;
        Ok(Self {
            configs,
            client,
            tree,
        })
    }
}

pub(super) fn unreachable(reason: String) -> Failure {
    Failure::new(
        FAILED,
        reason,
        "Check zookeeper.connect, and that ZooKeeper is running.",
    )
}

/// Returns the failure of a command that `reasons` prevent.
pub(super) fn blocked(summary: &str, reasons: &[impl Display]) -> Failure {
    let lines = Vec::from_iter(reasons.iter().map(ToString::to_string));
    let message = format!(
        "{summary}, and nothing was changed:\n       {}",
        lines.join("\n       ")
    );
    Failure::new(REJECTED, message, "Correct this and run the command again.")
}

fn common_zookeeper_config(
    configs: &[BrokerConfig],
) -> Result<&settings::ZookeeperConfig, Failure> {
    let mut zookeeper_configs = configs
        .iter()
        .filter_map(|config| config.zookeeper.as_ref());
    let first = zookeeper_configs
        .next()
        .filter(|_| configs.iter().all(|config| config.zookeeper.is_some()));
    let Some(first) = first else {
        let remedy = "Specify the files that the brokers use with ZooKeeper.";
        return Err(Failure::new(
            USAGE,
            "a file has no zookeeper.connect, or is not a broker's",
            remedy,
        ));
    };
    if zookeeper_configs
        .any(|other| (&other.servers, &other.chroot) != (&first.servers, &first.chroot))
    {
        let message = "the files have different values of zookeeper.connect";
        return Err(Failure::new(
            USAGE,
            message,
            "Specify the files of a single cluster.",
        ));
    }
    Ok(first)
}
