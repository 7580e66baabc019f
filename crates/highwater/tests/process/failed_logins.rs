//! Clients that fail to authenticate cannot forge log lines or flood the log.

use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};

use crate::nodes::{Node, ca, named, signed, trusting};
use rustix::net::{AddressFamily, SocketType};

/// Sends an HTTP request from `127.0.0.host`, and waits until the node closes the connection.
fn send_garbage(node: &Node, host: u8) {
    let socket =
        rustix::net::socket(AddressFamily::INET, SocketType::STREAM, None).expect("a socket");
    let from = SocketAddr::from((Ipv4Addr::new(127, 0, 0, host), 0));
    rustix::net::bind(&socket, &from).expect("bound");
    let to: SocketAddr = node.address.parse().expect("an address");
    rustix::net::connect(&socket, &to).expect("connected");
    let mut stream = TcpStream::from(socket);
    stream.write_all(b"GET / HTTP/1.1\r\n\r\n").expect("sent");
    let _ = stream.read_to_end(&mut Vec::new());
}

#[test]
fn failure_flood_from_one_host_does_not_suppress_logs_for_another() {
    let certificate = signed(&ca("Known"), &["127.0.0.1"], 2100);
    let sasl = "listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT\n\
                sasl.enabled.mechanisms=SCRAM-SHA-256";
    for settings in ["", sasl] {
        let mut node = Node::start(&certificate, settings);
        (0..100).for_each(|_| send_garbage(&node, 1));
        send_garbage(&node, 2);
        let line = node.wait_for("host=127.0.0.2");
        assert!(line.contains("suppressed="), "{line}");
    }
}

#[test]
fn newline_in_rejected_certificate_cannot_forge_log_line() {
    let known = ca("Known");
    let trust = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(trust.path(), known.pem()).expect("written");
    let settings = format!(
        "ssl.client.auth=required\n\
         ssl.truststore.location={}\n\
         ssl.principal.mapping.rules=RULE:^CN=alice$/alice/",
        trust.path().display()
    );
    let mut node = Node::start(&signed(&known, &["127.0.0.1"], 2100), &settings);
    let key = node.path("client.pem");
    std::fs::write(&key, named(&known, "bob\nFORGED")).expect("written");
    let trusts = trusting(&node, "known.pem", &known.pem());
    assert!(
        node.list(&format!(
            "{trusts}ssl.keystore.location={}\n",
            key.display()
        ))
        .is_err()
    );
    let line = node.wait_for("no rule of ssl.principal.mapping.rules applies");
    assert!(line.contains("bob") && line.contains("FORGED"), "{line}");
}
