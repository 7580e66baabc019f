//! A dynamic quorum whose log contains several voter sets.

use std::time::Duration;

use serde_json::{Value, json};

use super::data::{cli, cli_json};
use crate::Failure;
use crate::harness::cluster::{Cluster, FIRST_CONTROLLER_ID, until};

const TIMEOUT: Duration = Duration::from_secs(60);

/// Removes the static voters, so that the node has to read them from its log.
pub(super) fn remove_static_voters(cluster: &mut Cluster) -> Result<(), Failure> {
    let node = cluster.node(0)?;
    let address = node.controller_address();
    node.append_setting("controller.quorum.voters=")?;
    node.append_setting(&format!("controller.quorum.bootstrap.servers={address}"))
}

pub(super) fn fill(cluster: &mut Cluster) -> Result<(), Failure> {
    let upgrade = ["cluster", "features", "upgrade", "kraft.version=1"];
    cli(cluster, &upgrade, String::new())?;
    add_and_remove_voter(cluster, FIRST_CONTROLLER_ID)?;
    // The leader lists the former voter as an observer until it restarts.
    remove_static_voters(cluster)?;
    cluster.node(0)?.stop()?;
    cluster.node(0)?.start()?;
    cluster.wait_until_formed()
}

/// Returns the finalized feature levels. The supported ranges may change between releases.
pub(super) fn feature_levels(cluster: &Cluster) -> Result<Value, Failure> {
    let mut levels = json!({});
    for feature in cli_json(cluster, &["cluster", "features"])?
        .as_array()
        .into_iter()
        .flatten()
    {
        let name = feature["feature"].as_str().ok_or("a feature has no name")?;
        levels[name] = feature["level"].clone();
    }
    Ok(levels)
}

/// Checks that a new controller can replicate the release's log and become a voter.
pub(super) fn resume(cluster: &mut Cluster) -> Result<(), Failure> {
    add_and_remove_voter(cluster, FIRST_CONTROLLER_ID + 1)
}

fn add_and_remove_voter(cluster: &mut Cluster, id: i32) -> Result<(), Failure> {
    cluster.start_observer(id, &cluster.kind().clone(), "")?;
    for (action, voters) in [("add", 2), ("remove", 1)] {
        let change = ["cluster", "controller", action, &id.to_string()];
        until(TIMEOUT, &change.join(" "), || {
            if cluster.admin().quorum()?.voters.len() == voters {
                return Ok(Some(()));
            }
            cli(cluster, &change, String::new()).map(|_| None)
        })?;
    }
    cluster.node(id)?.stop()
}
