//! Adds controllers to a test cluster, and runs the commands that change its voters.

use super::{CLUSTER_ID, Cluster, Node};
use crate::Failure;
use crate::harness::brokers::{BrokerKind, highwater};
use crate::harness::process::{Output, Run};

impl Cluster {
    /// Runs a `highwater` command against the running brokers.
    pub fn run_command(&self, arguments: &[&str]) -> Result<Output, Failure> {
        self.command(arguments)?.output()
    }

    /// Like [`Self::run_command`], but does not start the command.
    pub fn command(&self, arguments: &[&str]) -> Result<Run, Failure> {
        let program = match &self.kind {
            BrokerKind::Highwater(program) => program.clone(),
            BrokerKind::Kafka(_) => match highwater()? {
                BrokerKind::Highwater(program) => program,
                BrokerKind::Kafka(_) => unreachable!("`highwater` returns Highwater"),
            },
        };
        let running = self
            .nodes
            .iter()
            .filter(|it| it.is_broker() && it.is_running());
        let brokers = Vec::from_iter(running.map(Node::bootstrap)).join(",");
        let bootstrap = ["-b", &brokers].into_iter().filter(|_| !brokers.is_empty());
        Ok(Run::new(program).args(bootstrap).args(arguments))
    }

    /// Starts a dedicated controller that finds the quorum through the running controllers. It is
    /// not a voter yet.
    pub fn start_observer(
        &mut self,
        id: i32,
        kind: &BrokerKind,
        settings: &str,
    ) -> Result<(), Failure> {
        let running = self
            .nodes
            .iter()
            .filter(|it| it.is_controller() && it.is_running());
        let servers = Vec::from_iter(running.map(Node::controller_address)).join(",");
        let spec = self.allocate_node(self.nodes.len(), id, false, true)?;
        let cluster_kind = std::mem::replace(&mut self.kind, kind.clone());
        let store = format!("controller.quorum.bootstrap.servers={servers}\n{settings}");
        let node = self.configure_node(spec, &store);
        self.kind = cluster_kind;
        let node = node?;
        let cluster_id = self.cluster_id().unwrap_or_else(|| CLUSTER_ID.to_owned());
        node.format_storage(&cluster_id, &["--no-initial-controllers"])?;
        self.nodes.push(node);
        self.node(id)?.start()
    }

    pub(super) fn cluster_id(&self) -> Option<String> {
        self.nodes.iter().find_map(|node| {
            let text = std::fs::read_to_string(node.data_dir().join("meta.properties")).ok()?;
            let id = text.lines().find_map(|it| it.strip_prefix("cluster.id="))?;
            Some(id.to_owned())
        })
    }
}
