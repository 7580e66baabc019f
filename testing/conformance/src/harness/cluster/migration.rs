//! Gives a test cluster on ZooKeeper a controller quorum, and moves its brokers to that quorum.

use super::{Cluster, FIRST_CONTROLLER_ID, NodeSpec, format_voters};
use crate::Failure;

const QUORUM_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
const ZOOKEEPER_AUTHORIZER: &str = "kafka.security.authorizer.AclAuthorizer";

impl Cluster {
    /// Replaces any dedicated controllers with three empty ones that wait for a migration.
    pub fn start_migration_quorum(&mut self) -> Result<(), Failure> {
        for mut old in self.nodes.extract_if(.., |it| !it.is_broker()) {
            old.kill();
            std::fs::remove_dir_all(old.dir()).map_err(|error| error.to_string())?;
        }
        let cluster_id = self.cluster_id().ok_or("no broker has a cluster ID")?;
        let mut specs = Vec::new();
        for id in FIRST_CONTROLLER_ID..FIRST_CONTROLLER_ID + 3 {
            let spec = self.allocate_node(self.nodes.len() + specs.len(), id, false, true)?;
            specs.push(NodeSpec {
                shares_client_listener: false,
                ..spec
            });
        }
        let store = format!(
            "controller.quorum.voters={}\nzookeeper.metadata.migration.enable=true\n{}",
            format_voters(&Vec::from_iter(&specs)),
            self.store_setting(&[]),
        );
        for spec in specs {
            let mut node = self.configure_node(spec, &store)?;
            node.replace_in_settings(ZOOKEEPER_AUTHORIZER, QUORUM_AUTHORIZER)?;
            let file = node.properties_path().display().to_string();
            self.run_command(&["storage", "format", "-c", &file, "-t", &cluster_id])?
                .require_success()?;
            node.start()?;
            self.nodes.push(node);
        }
        Ok(())
    }

    /// Replaces the ZooKeeper settings in all files with those of the quorum. Returns the IDs of
    /// the nodes, which must be restarted.
    pub fn configure_for_quorum(&mut self) -> Result<Vec<i32>, Failure> {
        let specs = Vec::from_iter(self.nodes.iter().map(|it| it.spec()));
        let (voters, zookeeper) = (format_voters(&specs), self.store_setting(&[]));
        for node in &self.nodes {
            node.replace_in_settings(&zookeeper, "")?;
            node.replace_in_settings("zookeeper.metadata.migration.enable=true\n", "")?;
            node.replace_in_settings(ZOOKEEPER_AUTHORIZER, QUORUM_AUTHORIZER)?;
            node.replace_in_settings(
                "broker.id=",
                &format!(
                    "process.roles=broker\ncontroller.listener.names=CONTROLLER\n\
                 controller.quorum.voters={voters}\nnode.id="
                ),
            )?;
        }
        Ok(self.nodes.iter().rev().map(|it| it.id()).collect())
    }

    pub fn stop_zookeeper(&mut self) {
        self.zookeeper = None;
    }
}
