//! Tests ACLs and the audit log with clients that authenticate by certificate.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::IntoIter;

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType, IsCa, KeyPair,
};
use rustix::process::{Pid, Signal, kill_process};

type Ca = CertifiedIssuer<'static, KeyPair>;

fn ca() -> Ca {
    let mut params = CertificateParams::new(Vec::new()).expect("parameters");
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let key = KeyPair::generate().expect("a key");
    CertifiedIssuer::self_signed(params, key).expect("a certificate")
}

/// Returns a PEM key and certificate with the common name `name`.
fn issue_certificate(ca: &Ca, name: &str) -> String {
    let hosts = vec!["127.0.0.1".to_owned()];
    let mut params = CertificateParams::new(hosts).expect("parameters");
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    let key = KeyPair::generate().expect("a key");
    let certificate = params.signed_by(&key, ca).expect("a certificate");
    format!("{}{}", key.serialize_pem(), certificate.pem())
}

/// A node with an authorizer, which is killed on drop.
struct Node {
    dir: tempfile::TempDir,
    ca: Ca,
    process: Child,
    address: String,
    /// The log lines after startup.
    log: IntoIter<String>,
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

impl Node {
    fn start(extra_settings: &str) -> Self {
        let (dir, ca) = (tempfile::tempdir().expect("a directory"), ca());
        let write = |name: &str, text: &str| {
            let path = dir.path().join(name);
            fs::write(&path, text).expect("written");
            path.display().to_string()
        };
        let (trust, key_store) = (
            write("ca.pem", &ca.pem()),
            write("node.pem", &issue_certificate(&ca, "node")),
        );
        let text = format!(
            "node.id=1\n\
             listeners=CLIENTS://127.0.0.1:0\n\
             listener.security.protocol.map=CLIENTS:SSL\n\
             log.dirs={}/data\n\
             ssl.keystore.location={key_store}\n\
             ssl.truststore.location={trust}\n\
             ssl.client.auth=required\n\
             authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
             highwater.audit.log={}/audit.log\n\
             {extra_settings}\n",
            dir.path().display(),
            dir.path().display(),
        );
        let file = write("server.properties", &text);
        let mut command = Command::new(env!("CARGO_BIN_EXE_highwater"));
        command.args(["server", &file]).stdin(Stdio::null());
        let mut process = command.stderr(Stdio::piped()).spawn().expect("a process");
        let log = BufReader::new(process.stderr.take().expect("piped"));
        let (sender, receiver) = std::sync::mpsc::channel();
        std::thread::spawn(move || {
            for line in log.lines().map_while(Result::ok) {
                let _ = sender.send(line);
            }
        });
        let mut lines = receiver.into_iter();
        let ready = lines.find(|line| line.contains("is ready for clients on CLIENTS://"));
        let ready = ready.expect("it starts");
        let (_, address) = ready.split_once("CLIENTS://").expect("an address");
        let address = address.split(',').next().expect("an address").to_owned();
        Self {
            dir,
            ca,
            process,
            address,
            log: lines,
        }
    }

    /// Runs a command as `user`. Returns its standard output, or all output if it fails.
    fn run(&self, user: &str, command: &str) -> Result<String, String> {
        let path = |name: &str| self.dir.path().join(name);
        let keys = path(&format!("{user}.pem"));
        if !keys.exists() {
            fs::write(&keys, issue_certificate(&self.ca, user)).expect("written");
        }
        let settings = path(&format!("{user}.properties"));
        let text = format!(
            "security.protocol=SSL\nssl.truststore.location={}\nssl.keystore.location={}\n",
            path("ca.pem").display(),
            keys.display()
        );
        fs::write(&settings, text).expect("written");
        let mut process = Command::new(env!("CARGO_BIN_EXE_highwater"));
        process.args(["-b", &self.address, "--request-timeout", "10"]);
        process.arg("--command-config").arg(settings);
        let output = process.args(command.split(' ')).output();
        let output = output.expect("it runs");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
        match output.status.success() {
            true => Ok(text(&output.stdout)),
            false => Err(text(&[output.stdout, output.stderr].concat())),
        }
    }

    /// Polls the audit log for a line that contains `expected`, since the log is written
    /// asynchronously.
    fn audit_log_contains(&self, path: &Path, expected: &str) -> bool {
        (0..1_000).any(|_| {
            let listed = self.run("admin", "acl list");
            assert!(listed.is_ok(), "{listed:?}");
            let written = fs::read_to_string(path).unwrap_or_default();
            written.lines().any(|line| line.contains(expected))
        })
    }

    fn assert_denied(&self, user: &str, command: &str) {
        let message = self.run(user, command).expect_err(command);
        assert!(
            message.contains("AUTHORIZATION_FAILED"),
            "{command}: {message}"
        );
    }
}

#[test]
fn acls_allow_and_deny_client_operations() {
    let node = Node::start("super.users=User:CN=admin");
    let output_of = |user, command| node.run(user, command).expect(command);
    node.assert_denied("alice", "topic create orders");
    node.assert_denied("alice", "acl add CN=alice all topic:orders");
    let denial = r#","event":"denied","principal":"User:CN=alice","host":"127.0.0.1""#;
    assert!(node.audit_log_contains(&node.dir.path().join("audit.log"), denial));
    let explain = "acl explain User:CN=alice create topic:orders";
    assert!(output_of("admin", explain).starts_with("denied: no ACL is about the resource"));

    output_of("admin", "acl add User:CN=alice all topic:orders");
    assert_eq!(
        output_of("admin", explain),
        "allowed: allow User:CN=alice all topic:orders"
    );
    output_of("alice", "topic create orders");
    node.assert_denied("alice", "topic create payments");
    output_of("admin", "topic create payments");
    let listed = output_of("alice", "topic list");
    assert!(
        listed.contains("orders") && !listed.contains("payments"),
        "{listed}"
    );

    output_of(
        "admin",
        "acl add User:CN=alice delete topic:ord --prefixed --deny",
    );
    node.assert_denied("alice", "topic delete orders");
    assert_eq!(output_of("admin", "acl list").lines().count(), 3);
    output_of(
        "admin",
        "acl remove User:CN=alice delete topic:ord --prefixed --deny",
    );
    output_of("alice", "topic delete orders");
    let again = node.run("admin", "acl remove User:CN=alice read topic:orders");
    assert!(again.expect_err("gone").contains("there is no such ACL"));
}

#[test]
fn allow_everyone_applies_only_to_resources_without_acls() {
    let node = Node::start("super.users=User:CN=admin\nallow.everyone.if.no.acl.found=true");
    let output_of = |user, command| node.run(user, command).expect(command);
    output_of("alice", "topic create orders");
    output_of("admin", "acl add User:CN=bob read topic:orders");
    let read = "consume orders --from-beginning --exit-at-end";
    node.assert_denied("alice", read);
    output_of("bob", read);
}

#[test]
fn controller_logs_unauthorized_principal_once() {
    let mut node = Node::start("super.users=User:CN=admin");
    for user in ["alice", "alice", "alice", "bob"] {
        // The command sends DescribeQuorum, and tolerates its denial.
        let _ = node.run(user, "cluster describe");
    }
    let rejections = node
        .log
        .by_ref()
        .filter(|it| it.contains("rejected a request"));
    let before_bob: Vec<_> = rejections.take_while(|it| !it.contains("CN=bob")).collect();
    assert_eq!(before_bob.len(), 1, "{before_bob:#?}");
    assert!(before_bob[0].contains("CN=alice"), "{before_bob:?}");
}

#[test]
fn health_is_unknown_until_the_acls_allow_every_query() {
    let node = Node::start("super.users=User:CN=admin");
    let admin = |command| node.run("admin", command).expect(command);
    admin("topic create orders");
    for acl in [
        "acl add User:CN=alice describe topic:orders",
        "acl add User:CN=alice describe cluster",
    ] {
        admin(acl);
        let output = node.run("alice", "cluster health").expect_err("denied");
        assert!(output.contains("is unknown"), "{output}");
    }
    admin("acl add User:CN=alice describe-configs topic:orders");
    let output = node.run("alice", "cluster health").expect("allowed");
    assert!(output.contains("is healthy"), "{output}");
}

#[test]
fn node_log_reports_denials_and_changes() {
    let mut node = Node::start("super.users=User:CN=admin");
    node.run("admin", "topic create orders").expect("allowed");
    for _ in 0..3 {
        node.assert_denied("alice", "topic create payments");
    }
    node.run("admin", "topic delete orders").expect("allowed");
    let expected = [
        ["denied CREATE on TOPIC payments", "User:CN=alice"],
        ["changed: delete_topic TOPIC orders", "User:CN=admin"],
        ["suppressed", "more denials"],
    ];
    let mut missing = expected.to_vec();
    while !missing.is_empty() {
        let line = node.log.next().expect("the node is running");
        missing.retain(|parts| !parts.iter().all(|part| line.contains(part)));
    }
}

#[test]
fn audit_log_recovers_from_missing_directory_and_rotation() {
    let volume = tempfile::tempdir().expect("a directory");
    let dir = volume.path().join("mounted-later");
    let path = dir.join("audit.log");
    let node = Node::start(&format!(
        "super.users=User:CN=admin\nhighwater.audit.log={}",
        path.display()
    ));
    node.run("admin", "topic create orders").expect("allowed");
    fs::create_dir(&dir).expect("a directory");
    assert!(node.audit_log_contains(
        &path,
        r#""action":"create_topic","resource":"TOPIC orders""#
    ));
    fs::rename(&path, dir.join("audit.log.1")).expect("renamed");
    node.run("admin", "topic delete orders").expect("allowed");
    assert!(node.audit_log_contains(
        &path,
        r#""action":"delete_topic","resource":"TOPIC orders""#
    ));
}

#[test]
fn stopping_node_reports_audit_lines_that_it_could_not_write() {
    let mut node = Node::start("super.users=User:CN=admin\nhighwater.audit.log=/dev/full");
    node.run("admin", "topic create orders").expect("allowed");
    kill_process(Pid::from_child(&node.process), Signal::TERM).expect("a signal");
    assert!(
        node.log
            .any(|line| line.contains("audit lines that could not be written"))
    );
}
