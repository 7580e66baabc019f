//! A virtual network with one namespace per node and a router that can drop packets.
//!
//! The router is a namespace too. Each node and the host are connected to it by a veth pair. A
//! network partition is a routing rule that silently drops packets between two addresses, like a
//! broken switch.

use std::net::{IpAddr, Ipv4Addr};

use crate::Failure;
use crate::harness::process::Run;

/// The namespaces and veth pairs. They are removed when this is dropped.
#[derive(Debug)]
pub struct Network {
    name: String,
    /// The first three octets of every address.
    prefix: [u8; 3],
    node_count: usize,
    /// Commands that undo the active faults.
    undo_commands: Vec<String>,
}

impl Network {
    /// Creates a network for `nodes` nodes. Requires root, `ip` and network namespaces.
    pub fn create(nodes: usize) -> Result<Self, Failure> {
        if nodes > 60 {
            return Err("a network supports at most 60 nodes".to_owned());
        }
        let id = std::process::id();
        let byte = |value: u32| u8::try_from(value % 200).unwrap_or(0);
        for attempt in 0..50_u32 {
            let name = format!("hw{}x{attempt}", id % 100_000);
            // Another cluster in this process may already use the name.
            if run_ip(&["netns", "add", &format!("{name}r")]).is_ok() {
                let network = Self {
                    name,
                    prefix: [10, 50 + byte(id / 200 + attempt) % 200, byte(id)],
                    node_count: nodes,
                    undo_commands: Vec::new(),
                };
                network.create_links()?;
                return Ok(network);
            }
        }
        Err("no network namespace could be created (`ip netns add` requires root)".to_owned())
    }

    /// Returns the host's address as seen from the nodes.
    pub fn host_address(&self) -> IpAddr {
        self.link_address(0, 2)
    }

    fn create_links(&self) -> Result<(), Failure> {
        let router = self.router();
        self.run_on_router("sysctl -q -w net.ipv4.ip_forward=1")?;
        for link in 0..=self.node_count {
            let (inner, outer) = (
                self.interface_name(link, 'r'),
                self.interface_name(link, 'n'),
            );
            run_ip(&[
                "link", "add", &inner, "type", "veth", "peer", "name", &outer,
            ])?;
            run_ip(&["link", "set", &inner, "netns", &router])?;
            let (gateway, end) = (self.link_address(link, 1), self.link_address(link, 2));
            let gateway_net = format!("{gateway}/30");
            run_ip(&["-n", &router, "addr", "add", &gateway_net, "dev", &inner])?;
            run_ip(&["-n", &router, "link", "set", &inner, "up"])?;
            let (end_net, gateway) = (format!("{end}/30"), gateway.to_string());
            if link == 0 {
                run_ip(&["addr", "add", &end_net, "dev", &outer])?;
                run_ip(&["link", "set", &outer, "up"])?;
                let [a, b, c] = self.prefix;
                run_ip(&[
                    "route",
                    "add",
                    &format!("{a}.{b}.{c}.0/24"),
                    "via",
                    &gateway,
                ])?;
                continue;
            }
            let namespace = self.namespace(link - 1);
            run_ip(&["netns", "add", &namespace])?;
            run_ip(&["link", "set", &outer, "netns", &namespace])?;
            run_ip(&["-n", &namespace, "link", "set", "lo", "up"])?;
            run_ip(&["-n", &namespace, "addr", "add", &end_net, "dev", &outer])?;
            run_ip(&["-n", &namespace, "link", "set", &outer, "up"])?;
            run_ip(&["-n", &namespace, "route", "add", "default", "via", &gateway])?;
        }
        Ok(())
    }

    fn router(&self) -> String {
        format!("{}r", self.name)
    }

    fn interface_name(&self, number: usize, end: char) -> String {
        format!("{}{end}{number}", self.name)
    }

    fn link_address(&self, link: usize, end: u8) -> IpAddr {
        let [a, b, c] = self.prefix;
        let last = u8::try_from(link * 4).unwrap_or(0) + end;
        IpAddr::V4(Ipv4Addr::new(a, b, c, last))
    }

    #[must_use]
    pub fn namespace(&self, index: usize) -> String {
        format!("{}n{index}", self.name)
    }

    #[must_use]
    pub fn address(&self, index: usize) -> IpAddr {
        self.link_address(index + 1, 2)
    }

    /// Drops all packets between two nodes.
    pub fn disconnect(&mut self, one: usize, other: usize) -> Result<(), Failure> {
        self.block(Some(one), Some(other))?;
        self.block(Some(other), Some(one))
    }

    /// Drops all packets to and from a node.
    pub fn isolate(&mut self, node: usize) -> Result<(), Failure> {
        self.block(Some(node), None)?;
        self.block(None, Some(node))
    }

    /// Drops all packets in one direction. `None` matches any address.
    pub fn block(&mut self, from: Option<usize>, to: Option<usize>) -> Result<(), Failure> {
        let all = |index: Option<usize>| {
            index.map_or("all".to_owned(), |index| self.address(index).to_string())
        };
        self.drop_packets(&format!("from {} to {}", all(from), all(to)))
    }

    /// Drops packets from one node to a TCP port of another.
    pub fn block_port(&mut self, from: usize, to: usize, port: u16) -> Result<(), Failure> {
        let (from, to) = (self.address(from), self.address(to));
        self.drop_packets(&format!("from {from} to {to} ipproto tcp dport {port}"))
    }

    /// Limits the bandwidth from the router to a node. Requires `tc` and the kernel's token bucket
    /// filter.
    pub fn limit_bandwidth(
        &mut self,
        index: usize,
        kilobits_per_second: u32,
    ) -> Result<(), Failure> {
        let link = self.interface_name(index + 1, 'r');
        let limit = format!("rate {kilobits_per_second}kbit burst 4kb latency 200ms");
        self.add_fault("tc qdisc", &format!("dev {link} root tbf {limit}"))
    }

    /// Removes all faults.
    pub fn heal(&mut self) -> Result<(), Failure> {
        for command in std::mem::take(&mut self.undo_commands) {
            self.run_on_router(&command)?;
        }
        Ok(())
    }

    fn drop_packets(&mut self, selector: &str) -> Result<(), Failure> {
        self.add_fault("ip rule", &format!("{selector} priority 100 blackhole"))
    }

    fn add_fault(&mut self, command: &str, arguments: &str) -> Result<(), Failure> {
        self.run_on_router(&format!("{command} add {arguments}"))?;
        self.undo_commands
            .push(format!("{command} del {arguments}"));
        Ok(())
    }

    fn run_on_router(&self, command: &str) -> Result<(), Failure> {
        let router = self.router();
        let mut words = vec!["netns", "exec", &router];
        words.extend(command.split(' '));
        run_ip(&words)
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        // Ignore errors: leftovers have unique names and do not affect later runs.
        drop(run_ip(&["link", "del", &self.interface_name(0, 'n')]));
        for index in 0..self.node_count {
            drop(run_ip(&["netns", "del", &self.namespace(index)]));
        }
        drop(run_ip(&["netns", "del", &self.router()]));
    }
}

fn run_ip(arguments: &[&str]) -> Result<(), Failure> {
    let run = Run::new("ip").args(arguments).output()?;
    run.require_success()
        .map(drop)
        .map_err(|reason| format!("ip {}: {reason}", arguments.join(" ")))
}

#[cfg(test)]
mod tests {
    use std::io::Read;
    use std::net::TcpStream;
    use std::time::Duration;

    use super::*;

    #[test]
    #[ignore = "needs root"]
    fn isolated_node_is_unreachable_until_healed() {
        let mut network = Network::create(1).unwrap();
        let program = "import socket\ns=socket.create_server(('0.0.0.0',9092))\nwhile True:\n \
                       c,_=s.accept()\n c.send(b'x')";
        let dir = std::env::temp_dir().join(format!("{}-log", network.name));
        let _server = Run::new("ip")
            .args([
                "netns",
                "exec",
                &network.namespace(0),
                "python3",
                "-c",
                program,
            ])
            .start(&dir)
            .unwrap();
        let address = std::net::SocketAddr::new(network.address(0), 9092);
        let reach = |limit| {
            let mut stream = TcpStream::connect_timeout(&address, limit).ok()?;
            stream.set_read_timeout(Some(limit)).ok()?;
            let mut byte = [0];
            stream.read_exact(&mut byte).ok()
        };
        let reached = (0..500).any(|_| {
            std::thread::sleep(Duration::from_millis(20));
            reach(Duration::from_secs(1)).is_some()
        });
        assert!(reached);
        network.isolate(0).unwrap();
        assert!(reach(Duration::from_millis(300)).is_none());
        network.heal().unwrap();
        assert!(reach(Duration::from_secs(5)).is_some());
        drop(std::fs::remove_file(dir));
    }
}
