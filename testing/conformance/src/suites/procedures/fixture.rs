//! Three local nodes and a working directory that simulate the machines in the manual.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};

use super::TIMEOUT;
use crate::Failure;
use crate::harness::brokers::{BrokerKind, free_address};
use crate::harness::cluster::{Cluster, Layout, Store, until};
use crate::harness::process::{Output, Run};

const NODES: [i32; 3] = [1, 2, 3];
/// Logged when a node starts serving clients.
const UNFENCED_MESSAGE: &str = "the controller unfenced this broker";
/// Logged when a node has reloaded the keys or certificates of its client listener.
const RELOADED_MESSAGE: &str = "listener BROKER uses its new certificates";
/// A fake `scp` that maps `HOST:/etc/highwater/NAME` to that node's directory.
const FAKE_SCP_SCRIPT: &str = "#!/bin/sh\nexec cp \"$1\" \"machines/${2%%:*}/${2##*/}\"\n";

/// A cluster and its administrator's machine.
pub(super) struct Fixture {
    pub(super) cluster: Cluster,
    /// The administrator's working directory.
    pub(super) dir: PathBuf,
    /// Maps each node ID and port in the manual to a loopback address.
    addresses: BTreeMap<(i32, u16), String>,
}

impl Fixture {
    /// Configures three plaintext nodes, but does not start them.
    pub(super) fn prepare(kind: &BrokerKind, store: Store) -> Result<Self, Failure> {
        let BrokerKind::Highwater(program) = kind else {
            return Err("the procedures need Highwater".to_owned());
        };
        let mut layout = match store {
            Store::Quorum => Layout::combined(NODES.len()),
            Store::Zookeeper => Layout::in_zookeeper(NODES.len(), 1),
        };
        layout.first_id = NODES[0];
        let mut cluster = Cluster::prepare(kind, &layout.with_setting("min.insync.replicas=2"))?;
        let dir = cluster.dir().join("administrator");
        install_programs(&dir, program).map_err(|error| error.to_string())?;
        let mut addresses = BTreeMap::new();
        for id in NODES {
            let node = cluster.node(id)?;
            symlink(node.dir(), dir.join(format!("machines/host{id}")))
                .map_err(|error| error.to_string())?;
            addresses.insert((id, 9092), node.bootstrap());
            addresses.insert((id, 9093), node.controller_address());
            for port in [9094, 9095] {
                addresses.insert((id, port), free_address()?.to_string());
            }
        }
        Ok(Self {
            cluster,
            dir,
            addresses,
        })
    }

    /// Replaces the hosts and ports of the page with loopback addresses.
    pub(super) fn localize(&self, text: &str) -> String {
        let text = text.replace("DNS:$host", "IP:127.0.0.1");
        self.addresses
            .iter()
            .fold(text, |text, ((id, port), address)| {
                text.replace(&format!("host{id}:{port}"), address)
            })
    }

    /// Runs a script in the administrator's directory, and returns its standard output.
    pub(super) fn shell(&self, script: &str) -> Result<String, Failure> {
        let script = format!("PATH=$PWD/bin:$PATH\n{}", self.localize(script));
        Run::new("sh")
            .args(["-e", "-c", &script])
            .current_dir(&self.dir)
            .timeout_seconds(TIMEOUT.as_secs())
            .output()
            .and_then(Output::require_success)
            .map(|output| output.text())
    }

    /// Adds lines to the settings of every node.
    pub(super) fn configure(&mut self, lines: &str) -> Result<(), Failure> {
        for id in NODES {
            let lines = self.localize(&lines.replace("://:", &format!("://host{id}:")));
            let node = self.cluster.node(id)?;
            node.append_setting(
                &lines.replace("/etc/highwater", &node.dir().display().to_string()),
            )?;
        }
        Ok(())
    }

    /// Starts all nodes, and waits until they serve clients.
    pub(super) fn start(&mut self) -> Result<(), Failure> {
        for id in NODES {
            self.cluster.node(id)?.spawn()?;
        }
        NODES
            .into_iter()
            .try_for_each(|id| self.await_log(id, UNFENCED_MESSAGE, 1))
    }

    /// Restarts each node after the cluster has recovered from the previous restart.
    pub(super) fn rolling_restart(&mut self) -> Result<(), Failure> {
        for id in NODES {
            self.cluster.node(id)?.stop()?;
            let before = self.count_in_log(id, UNFENCED_MESSAGE)?;
            self.cluster.node(id)?.spawn()?;
            self.await_log(id, UNFENCED_MESSAGE, before + 1)?;
            self.await_health(id)?;
        }
        Ok(())
    }

    /// Waits until `cluster health` passes. Uses the secure listener once the administrator exists.
    fn await_health(&self, id: i32) -> Result<(), Failure> {
        let connection = if self.dir.join("admin.properties").exists() {
            format!("-b host{id}:9094 --command-config admin.properties")
        } else {
            format!("-b host{id}:9092")
        };
        until(
            TIMEOUT,
            &format!("the cluster is healthy after node {id} restarted"),
            || {
                self.shell(&format!("highwater {connection} cluster health"))
                    .map(Some)
            },
        )
        .map(drop)
    }

    /// Returns how often each node has reloaded its certificates.
    pub(super) fn reload_counts(&mut self) -> Result<Vec<usize>, Failure> {
        NODES
            .into_iter()
            .map(|id| self.count_in_log(id, RELOADED_MESSAGE))
            .collect()
    }

    /// Waits until each node has reloaded its certificates more often than `before`.
    pub(super) fn await_reload(&mut self, before: &[usize]) -> Result<(), Failure> {
        NODES
            .into_iter()
            .zip(before)
            .try_for_each(|(id, count)| self.await_log(id, RELOADED_MESSAGE, count + 1))
    }

    fn count_in_log(&mut self, id: i32, text: &str) -> Result<usize, Failure> {
        Ok(self.cluster.node(id)?.log_text().matches(text).count())
    }

    fn await_log(&mut self, id: i32, text: &str, count: usize) -> Result<(), Failure> {
        until(TIMEOUT, &format!("node {id} logs \"{text}\""), || {
            let alive = self.cluster.node(id)?.check_not_exited();
            Ok((alive.is_err() || self.count_in_log(id, text)? >= count).then_some(alive))
        })?
    }
}

fn install_programs(dir: &Path, highwater: &Path) -> std::io::Result<()> {
    let bin = dir.join("bin");
    fs::create_dir_all(&bin)?;
    fs::create_dir(dir.join("machines"))?;
    symlink(highwater, bin.join("highwater"))?;
    fs::write(bin.join("scp"), FAKE_SCP_SCRIPT)?;
    fs::set_permissions(bin.join("scp"), fs::Permissions::from_mode(0o755))
}
