//! The commands for stopped nodes: formatting a dynamic quorum, and recovering a lost one.

use super::load::Load;
use super::{check_quorum, create_topic, directory_id, highwater_command, with_cluster};
use crate::Failure;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, Layout};
use crate::tools::GoClient;

const NODES: [i32; 3] = [0, 1, 2];

/// Fails unless the command exits with an error that contains `text`.
fn check_rejected(cluster: &Cluster, arguments: &[&str], text: &str) -> Result<(), Failure> {
    let output = cluster.run_command(arguments)?;
    match !output.is_success() && output.combined_text().contains(text) {
        true => Ok(()),
        false => Err(format!(
            "{arguments:?} must fail with {text:?}: {}",
            output.combined_text()
        )),
    }
}

fn properties_file(cluster: &mut Cluster, id: i32) -> Result<String, Failure> {
    Ok(cluster.node(id)?.properties_path().display().to_string())
}

/// Replaces `controller.quorum.voters` with bootstrap servers in all files.
fn use_bootstrap_servers(cluster: &mut Cluster) -> Result<(), Failure> {
    let addresses = NODES.map(|id| cluster.node(id).map(|it| it.controller_address()));
    let servers = addresses
        .into_iter()
        .collect::<Result<Vec<_>, _>>()?
        .join(",");
    let lines = format!("controller.quorum.voters=\ncontroller.quorum.bootstrap.servers={servers}");
    NODES
        .iter()
        .try_for_each(|id| cluster.node(*id)?.append_setting(&lines))
}

fn wipe(cluster: &mut Cluster, id: i32) -> Result<(), Failure> {
    let node = cluster.node(id)?;
    node.kill();
    std::fs::remove_dir_all(node.data_dir()).map_err(|error| error.to_string())
}

pub(super) fn format_and_replace_disk(kind: &BrokerKind) -> Result<(), Failure> {
    with_cluster(Cluster::prepare(kind, &Layout::combined(3))?, |cluster| {
        use_bootstrap_servers(cluster)?;
        let random_id = |cluster: &Cluster| -> Result<String, Failure> {
            Ok(cluster
                .run_command(&["storage", "random-uuid"])?
                .text()
                .trim()
                .to_owned())
        };
        let (cluster_id, mut voters) = (random_id(cluster)?, Vec::new());
        for id in NODES {
            let address = cluster.node(id)?.controller_address();
            voters.push(format!("{id}@{address}:{}", random_id(cluster)?));
        }
        let list = voters.join(",");
        for (id, voter) in NODES.into_iter().zip(&voters) {
            let file = properties_file(cluster, id)?;
            let format = [
                "storage",
                "format",
                "-c",
                &file,
                "-t",
                &cluster_id,
                "-I",
                &list,
            ];
            highwater_command(cluster, &format)?;
            check_rejected(cluster, &format, "already formatted")?;
            if !voter.ends_with(&directory_id(cluster, id)?) {
                return Err(format!("node {id} was not formatted as {voter}"));
            }
        }
        cluster.launch()?;
        check_quorum(cluster, &NODES)?;
        wipe(cluster, 2)?;
        cluster.node(2)?.start()?;
        check_replaced_disk_is_no_survivor(cluster)?;
        check_rejected(
            cluster,
            &["cluster", "controller", "add", "2"],
            "disk was replaced",
        )?;
        // The second time, the removed voter is the running process itself.
        for command in ["remove", "add", "remove", "add"] {
            highwater_command(cluster, &["cluster", "controller", command, "2"])?;
        }
        cluster.node(0)?.kill();
        create_topic(cluster, "after-replacement")
    })
}

/// Checks that node 0 and the new disk of node 2 do not count as a majority.
fn check_replaced_disk_is_no_survivor(cluster: &mut Cluster) -> Result<(), Failure> {
    cluster.wait_until_formed()?;
    let files = [properties_file(cluster, 0)?, properties_file(cluster, 2)?];
    NODES
        .iter()
        .try_for_each(|id| cluster.node(*id).map(|it| it.kill()))?;
    highwater_command(
        cluster,
        &[
            "cluster",
            "recover-quorum",
            &files[0],
            &files[1],
            "--dry-run",
        ],
    )?;
    cluster.launch()
}

/// Loses three of five voters. One of the two survivors lacks the latest topic.
pub(super) fn recover(kind: &BrokerKind, go: &GoClient) -> Result<(), Failure> {
    let (stale, current, lost) = (100, 101, [102, 103, 104]);
    with_cluster(Cluster::start(kind, &Layout::separate(3, 5))?, |cluster| {
        Load::start(cluster, go)?.finish(cluster)?;
        let written = cluster.high_watermark("orders", 0)?;
        cluster.node(stale)?.kill();
        create_topic(cluster, "latest")?;
        let files = [stale, current, lost[0]].map(|id| properties_file(cluster, id));
        let [stale_file, current_file, third_file] = files;
        let (stale_file, current_file) = (stale_file?, current_file?);
        let dry_run = [
            "cluster",
            "recover-quorum",
            &stale_file,
            &current_file,
            "--dry-run",
        ];
        check_rejected(cluster, &dry_run, "process")?;
        super::until(super::TIMEOUT, "the survivor has the topic", || {
            let quorum = cluster.admin().quorum()?;
            Ok(quorum
                .voters
                .contains(&(current, quorum.high_watermark))
                .then_some(()))
        })?;
        for id in cluster.brokers().into_iter().chain(cluster.controllers()) {
            cluster.node(id)?.kill();
        }
        check_rejected(
            cluster,
            &[&dry_run[..], &[&third_file?]].concat(),
            "needs no recovery",
        )?;
        let copy = cluster.node(current)?.data_dir().display().to_string();
        let on_wrong_node = [
            "cluster",
            "recover-quorum",
            &stale_file,
            &copy,
            "--accept-loss",
        ];
        check_rejected(
            cluster,
            &on_wrong_node,
            "node 101 has the most complete log",
        )?;
        let before = cluster.node(current)?.log_bytes("__cluster_metadata", 0)?;
        highwater_command(cluster, &dry_run)?;
        if cluster.node(current)?.log_bytes("__cluster_metadata", 0)? != before {
            return Err("the dry run changed the log".to_owned());
        }
        highwater_command(cluster, &[&dry_run[..4], &["--accept-loss"]].concat())?;
        for id in [current, stale].into_iter().chain(cluster.brokers()) {
            cluster.node(id)?.spawn()?;
        }
        cluster.wait_until_formed()?;
        // The cluster forms without this node, which is no longer a voter.
        cluster.node(stale)?.wait_until_up()?;
        highwater_command(cluster, &["cluster", "controller", "add", "100"])?;
        check_quorum(cluster, &[stale, current])?;
        cluster.admin().topic("latest")?;
        if cluster.admin().partition("orders")?.leader_epoch < 1_000 {
            return Err("the recovery may reuse leader epochs of the lost majority".to_owned());
        }
        super::until(super::TIMEOUT, "all records are readable", || {
            Ok((cluster.high_watermark("orders", 0)? == written).then_some(()))
        })
    })
}
