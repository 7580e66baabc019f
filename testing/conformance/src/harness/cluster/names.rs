//! DNS faults in a networked cluster: an unresponsive name server, and a host that changes its
//! address.
//!
//! Each node has its own mount namespace with the cluster's resolver files. The resolver queries
//! the name server before it reads the hosts file, so an unresponsive server delays every lookup by
//! five seconds, as if the first of two name servers were down.

use std::fmt::Write as _;
use std::fs;
use std::net::{IpAddr, Ipv4Addr};

use super::{Cluster, Node, NodeSpec};
use crate::Failure;

/// Bind-mounts the resolver files from the directory `$0`, then runs the remaining arguments.
const WITH_RESOLVER_FILES: &str = r#"for f in hosts resolv.conf nsswitch.conf; do mount --bind "$0/$f" "/etc/$f" || exit; done; exec "$@""#;

impl Cluster {
    /// Makes the nodes reach their controllers or ZooKeeper by host name. Must be called before
    /// they start.
    pub fn use_host_names(&mut self) -> Result<(), Failure> {
        self.write_hosts()?;
        self.write_resolver_file("nsswitch.conf", "hosts: dns files\n")?;
        self.restore_name_server()?;
        let specs: Vec<&NodeSpec> = self.nodes.iter().map(Node::spec).collect();
        let by_address = self.store_setting(&specs);
        let mut by_name = by_address.clone();
        for (address, name) in self.host_names()? {
            by_name = by_name.replace(&format!("{address}:"), &format!("{name}:"));
        }
        let dir = self.dir.display().to_string();
        for node in &mut self.nodes {
            node.replace_in_settings(&by_address, &by_name)?;
            let words = ["sh", "-c", WITH_RESOLVER_FILES, &dir];
            node.add_wrapper(words.map(str::to_owned).into());
        }
        Ok(())
    }

    /// Sends all DNS lookups to an address whose packets the router drops.
    pub fn silence_name_server(&mut self) -> Result<(), Failure> {
        let unused = self.nodes.len() + 1;
        let network = self.network()?;
        network.block(None, Some(unused))?;
        let address = network.address(unused);
        self.set_name_server(address)
    }

    /// Sends all DNS lookups to a port that refuses them immediately.
    pub fn restore_name_server(&self) -> Result<(), Failure> {
        self.set_name_server(Ipv4Addr::LOCALHOST.into())
    }

    /// Isolates and kills a node, then restarts it with the same name and data at the spare
    /// address. Can be called only once per cluster.
    pub fn replace_host(&mut self, id: i32) -> Result<(), Failure> {
        self.isolate(id)?;
        let (old, spare) = (self.node_index(id)?, self.nodes.len());
        let network = self.network()?;
        let (from, to) = (network.address(old), network.address(spare));
        let namespaces = (network.namespace(old), network.namespace(spare));
        let node = self.node(id)?;
        node.kill();
        node.replace_in_settings(&format!("//{from}:"), &format!("//{to}:"))?;
        node.relocate(spare, to, &namespaces);
        self.write_hosts()?;
        self.node(id)?.spawn()
    }

    fn host_names(&mut self) -> Result<Vec<(IpAddr, String)>, Failure> {
        let indexes = self.nodes.iter().map(|node| (node.spec().index, node.id()));
        let indexes: Vec<(usize, i32)> = indexes.collect();
        let network = self.network()?;
        let nodes = indexes
            .into_iter()
            .map(|(index, id)| (network.address(index), format!("node-{id}.test")));
        let ensemble = (network.host_address(), "zookeeper.test".to_owned());
        Ok(nodes.chain([ensemble]).collect())
    }

    fn write_hosts(&mut self) -> Result<(), Failure> {
        // Keep the existing entries, because Java resolves the local host name.
        let mut hosts = fs::read_to_string("/etc/hosts").unwrap_or_default();
        for (address, name) in self.host_names()? {
            let _ = write!(hosts, "\n{address} {name}\n");
        }
        self.write_resolver_file("hosts", &hosts)
    }

    fn set_name_server(&self, address: IpAddr) -> Result<(), Failure> {
        let text = format!("nameserver {address}\nsearch .\noptions timeout:5 attempts:1\n");
        self.write_resolver_file("resolv.conf", &text)
    }

    /// Writes in place, because a bind mount does not follow a rename.
    fn write_resolver_file(&self, name: &str, text: &str) -> Result<(), Failure> {
        let path = self.dir.join(name);
        fs::write(&path, text).map_err(|error| format!("{}: {error}", path.display()))
    }
}
