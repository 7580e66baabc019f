//! Tests TLS listeners: handshakes, certificate validation, reloads and dynamic changes.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::nodes::{Ca, Node, assert_rejected, ca, free_port, signed, trusting};
use crate::polling::retry;
use rcgen::{
    CertificateParams, CertificateRevocationListParams, DnType, ExtendedKeyUsagePurpose,
    KeyIdMethod, KeyPair, RevokedCertParams, date_time_ymd,
};
use rustix::fs::{CWD, FileType, Mode, mknodat};

#[test]
fn client_verifies_listener_certificate_before_and_after_replacement() {
    let (trusted_ca, other) = (ca("Known"), ca("Other"));
    let mut node = Node::start(&signed(&trusted_ca, &["127.0.0.1"], 2100), "");
    let trusting_client = trusting(&node, "known.pem", &trusted_ca.pem());
    assert_eq!(node.list(&trusting_client), Ok(()));

    let distrusting_client = trusting(&node, "other.pem", &other.pem());
    assert_rejected(node.list(&distrusting_client), "is not trusted");
    node.wait_for("refused the certificate of this listener");
    assert_rejected(
        node.list("security.protocol=PLAINTEXT\n"),
        "If the listener has TLS",
    );
    node.wait_for("does not speak TLS");
    assert_eq!(
        node.list(&trusting_client),
        Ok(()),
        "other clients are unaffected"
    );

    // A new certificate applies without a restart. An unusable file is ignored.
    fs::write(node.path("node.pem"), "nothing").expect("written");
    node.wait_for("keeps the previous content of a store");
    assert_eq!(node.list(&trusting_client), Ok(()));
    fs::write(node.path("node.pem"), signed(&other, &["127.0.0.1"], 2100)).expect("written");
    node.wait_for("uses its new certificates");
    assert_eq!(node.list(&distrusting_client), Ok(()));
    assert_rejected(node.list(&trusting_client), "is not trusted");

    // A certificate from a dynamic setting also applies without a restart.
    let changed = node.path("changed.pem");
    fs::write(&changed, signed(&trusted_ca, &["127.0.0.1"], 2100)).expect("written");
    let setting = format!("ssl.keystore.location={}", changed.display());
    assert_eq!(
        node.run(
            &distrusting_client,
            &["config", "set", "broker", "1", &setting]
        ),
        Ok(())
    );
    node.wait_for("uses its new certificates");
    assert_eq!(node.list(&trusting_client), Ok(()));
}

#[test]
fn tls_client_on_plaintext_listener_is_diagnosed_by_both_sides() {
    let trusted_ca = ca("Known");
    let plain = "listener.security.protocol.map=CLIENTS:PLAINTEXT";
    let mut node = Node::start(&signed(&trusted_ca, &["127.0.0.1"], 2100), plain);
    let trusting_client = trusting(&node, "known.pem", &trusted_ca.pem());
    assert_rejected(node.list(&trusting_client), "may not have TLS");
    node.wait_for("the client speaks TLS, and this listener does not");
    assert_eq!(node.list("security.protocol=PLAINTEXT\n"), Ok(()));
}

#[test]
fn certificate_host_name_and_expiry_are_verified() {
    let ca = ca("Known");
    let elsewhere = Node::start(&signed(&ca, &["elsewhere.example"], 2100), "");
    let trusting_client = trusting(&elsewhere, "ca.pem", &ca.pem());
    assert_rejected(elsewhere.list(&trusting_client), "does not name this host");
    let any_name = format!("{trusting_client}ssl.endpoint.identification.algorithm=\n");
    assert_eq!(elsewhere.list(&any_name), Ok(()));

    let expired = Node::start(&signed(&ca, &["127.0.0.1"], 2001), "");
    let trusting_client = trusting(&expired, "ca.pem", &ca.pem());
    assert_rejected(expired.list(&trusting_client), "has expired");
}

#[test]
fn required_client_auth_accepts_only_trusted_certificates() {
    let (trusted_ca, other) = (ca("Known"), ca("Other"));
    let key_store = signed(&trusted_ca, &["127.0.0.1"], 2100);
    let trust = tempfile::NamedTempFile::new().expect("a file");
    fs::write(trust.path(), trusted_ca.pem()).expect("written");
    // The listener-specific setting overrides the global one.
    let required = format!(
        "ssl.client.auth=none\n\
         listener.name.clients.ssl.client.auth=required\n\
         ssl.truststore.location={}\n",
        trust.path().display()
    );
    let mut node = Node::start(&key_store, &required);
    let trusting_client = trusting(&node, "known.pem", &trusted_ca.pem());
    let with_key = |name: &str, key: &str| {
        let path = node.path(name);
        fs::write(&path, key).expect("written");
        format!(
            "{trusting_client}ssl.keystore.location={}\n",
            path.display()
        )
    };
    let trusted_client = with_key("client.pem", &signed(&trusted_ca, &["client"], 2100));
    let untrusted_client = with_key("stranger.pem", &signed(&other, &["client"], 2100));
    assert_eq!(node.list(&trusted_client), Ok(()));
    assert!(node.list(&trusting_client).is_err());
    node.wait_for("the client has no certificate");
    assert!(node.list(&untrusted_client).is_err());
    node.wait_for("the certificate of the client is not trusted");
}

#[test]
fn nodes_connect_to_each_other_over_tls() {
    let (trusted_ca, other) = (ca("Known"), ca("Other"));
    let trust = tempfile::NamedTempFile::new().expect("a file");
    fs::write(trust.path(), trusted_ca.pem()).expect("written");
    let controller = free_port();
    // Every listener requires a client certificate from the nodes' CA.
    let node = |id: u16, roles: &str, listener: &str| {
        format!(
            "node.id={id}\n\
             process.roles={roles}\n\
             controller.quorum.voters=1@127.0.0.1:{controller}\n\
             controller.listener.names=CONTROLLER\n\
             listeners=CLIENTS://127.0.0.1:{}{listener}\n\
             listener.security.protocol.map=CLIENTS:SSL,CONTROLLER:SSL\n\
             inter.broker.listener.name=CLIENTS\n\
             ssl.client.auth=required\n\
             ssl.truststore.location={}\n",
            free_port(),
            trust.path().display()
        )
    };
    let key_store = |ca| signed(ca, &["127.0.0.1"], 2100);
    let listener = format!(",CONTROLLER://127.0.0.1:{controller}");
    let first = Node::start(
        &key_store(&trusted_ca),
        &node(1, "broker,controller", &listener),
    );
    let _second = Node::start(&key_store(&trusted_ca), &node(2, "broker", ""));
    let key = first.path("node.pem");
    let client = trusting(&first, "known.pem", &trusted_ca.pem());
    let client = format!("{client}ssl.keystore.location={}\n", key.display());
    let create = ["topic", "create", "orders", "--replication-factor", "2"];
    assert_eq!(first.run(&client, &create), Ok(()));
    retry(|| first.run(&client, &["cluster", "health"]));

    // The certificate of the controller does not name localhost.
    let by_name = |id| node(id, "broker", "").replace("1@127.0.0.1", "1@localhost");
    Node::spawn(&key_store(&trusted_ca), &by_name(3)).wait_for("does not name this host");
    let any_name = format!("{}ssl.endpoint.identification.algorithm=\n", by_name(3));
    Node::spawn(&key_store(&trusted_ca), &any_name).wait_for("is ready for clients");

    let mut untrusted_node = Node::spawn(&key_store(&other), &node(4, "broker", ""));
    untrusted_node.wait_for("cannot connect to node");
}

/// Returns a revocation list from `ca` that revokes the given serial numbers.
fn revocation_list(ca: &Ca, revoked: &[u64]) -> String {
    let entry = |serial_number: &u64| RevokedCertParams {
        serial_number: (*serial_number).into(),
        revocation_time: date_time_ymd(2000, 1, 1),
        reason_code: None,
        invalidity_date: None,
    };
    let params = CertificateRevocationListParams {
        this_update: date_time_ymd(2000, 1, 1),
        next_update: date_time_ymd(2100, 1, 1),
        crl_number: 1.into(),
        issuing_distribution_point: None,
        revoked_certs: revoked.iter().map(entry).collect(),
        key_identifier_method: KeyIdMethod::Sha256,
    };
    params
        .signed_by(ca)
        .and_then(|list| list.pem())
        .expect("a list")
}

/// Returns a key and certificate for 127.0.0.1, with parameters modified by `adjust`.
fn issue_certificate(ca: &Ca, adjust: impl FnOnce(&mut CertificateParams)) -> String {
    let mut params = CertificateParams::new(["127.0.0.1".to_owned()]).expect("parameters");
    adjust(&mut params);
    let key = KeyPair::generate().expect("a key");
    let certificate = params.signed_by(&key, ca).expect("a certificate");
    format!("{}{}", key.serialize_pem(), certificate.pem())
}

/// Returns the path of the written file.
fn write_atomically(dir: &Path, name: &str, text: &str) -> String {
    let (temporary, path) = (dir.join("temporary"), dir.join(name));
    fs::write(&temporary, text).expect("written");
    fs::rename(temporary, &path).expect("renamed");
    path.display().to_string()
}

#[test]
fn changed_revocation_list_applies_without_a_restart() {
    let ca = ca("Known");
    let numbered =
        |number: u64| issue_certificate(&ca, |params| params.serial_number = Some(number.into()));
    let dir = tempfile::tempdir().expect("a directory");
    let write = |name: &str, text: &str| write_atomically(dir.path(), name, text);
    let trust = format!("ssl.truststore.location={}\n", write("ca.pem", &ca.pem()));
    let crl = format!(
        "highwater.ssl.crl.location={}\n",
        write("ca.crl", &revocation_list(&ca, &[]))
    );
    let settings = format!("ssl.client.auth=required\n{trust}listener.name.clients.{crl}");
    let mut node = Node::start(&numbered(1), &settings);
    let [alice, bob] = [2, 3].map(|number| {
        let key = write(&format!("{number}.pem"), &numbered(number));
        format!("security.protocol=SSL\n{trust}ssl.keystore.location={key}\n")
    });
    assert_eq!(node.list(&format!("{alice}{crl}")), Ok(()));

    // The list must be applied even though it also revokes the node's own certificate.
    write("ca.crl", &revocation_list(&ca, &[1, 2]));
    node.wait_for("uses its new certificates");
    assert!(node.list(&alice).is_err());
    node.wait_for("highwater.ssl.crl.location revokes it");
    assert_rejected(node.list(&format!("{bob}{crl}")), "revokes it");

    write("ca.crl", "");
    node.wait_for("contains no certificate revocation list");
    assert!(node.list(&alice).is_err());
    assert_eq!(node.list(&bob), Ok(()));
}

/// Creates a directory with the `server.properties` of a node that has inter-node TLS and no trust
/// store.
fn create_cluster_node_dir(key_store: &str, extra_settings: &str) -> tempfile::TempDir {
    let dir = tempfile::tempdir().expect("a directory");
    let port = free_port();
    let text = format!(
        "node.id=1\n\
         process.roles=broker,controller\n\
         controller.quorum.voters=1@127.0.0.1:{port}\n\
         controller.listener.names=CONTROLLER\n\
         listeners=CLIENTS://127.0.0.1:{},CONTROLLER://127.0.0.1:{port}\n\
         listener.security.protocol.map=CLIENTS:SSL,CONTROLLER:SSL\n\
         inter.broker.listener.name=CLIENTS\n\
         log.dirs={}\n\
         ssl.keystore.location={}\n\
         {extra_settings}\n",
        free_port(),
        dir.path().join("data").display(),
        write_atomically(dir.path(), "node.pem", key_store),
    );
    write_atomically(dir.path(), "server.properties", &text);
    dir
}

#[test]
fn config_check_rejects_a_certificate_that_other_nodes_cannot_accept() {
    let ca = ca("Known");
    let expired = signed(&ca, &["127.0.0.1"], 2001);
    let server_only = issue_certificate(&ca, |params| {
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth]
    });
    for (key_store, settings, reason) in [
        (&expired, "", Some("has expired")),
        (&server_only, "ssl.client.auth=required", Some("clientAuth")),
        (&server_only, "", None),
        (
            &server_only,
            "highwater.ssl.crl.location=/dev/null",
            Some("contains no"),
        ),
    ] {
        let dir = create_cluster_node_dir(key_store, settings);
        let trust = write_atomically(dir.path(), "ca.pem", &ca.pem());
        let mut check = Command::new(env!("CARGO_BIN_EXE_highwater"));
        check
            .args(["config", "check"])
            .arg(dir.path().join("server.properties"));
        check.env("KAFKA_OPTS", format!("-Djavax.net.ssl.trustStore={trust}"));
        let output = check.output().expect("it runs");
        let report = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert_eq!(output.status.success(), reason.is_none(), "{report}");
        assert!(report.contains(reason.unwrap_or_default()), "{report}");
    }
}

#[test]
fn system_trust_store_applies_only_to_outgoing_connections() {
    let trusted_ca = ca("Known");
    let key_store = signed(&trusted_ca, &["127.0.0.1"], 2100);
    let required = create_cluster_node_dir(&key_store, "ssl.client.auth=required");
    let system_store = write_atomically(required.path(), "machine.pem", &trusted_ca.pem());
    let variables = [("SSL_CERT_FILE", system_store.as_str())];
    let mut rejected = Node::run_with_variables(required, &variables);
    rejected.wait_for("requires client certificates, but has no trust store");

    let requested = create_cluster_node_dir(&key_store, "ssl.client.auth=requested");
    let mut node = Node::run_with_variables(requested, &variables);
    node.wait_for("client certificates are not requested");
    let ready = node.wait_for("is ready for clients on CLIENTS://");
    let address = ready
        .split("CLIENTS://")
        .nth(1)
        .and_then(|rest| rest.split(',').next());
    node.address = address.expect("an address").to_owned();
    let client = format!("security.protocol=SSL\nssl.truststore.location={system_store}\n");
    assert_eq!(node.list(&client), Ok(()));
}

/// A controller and a broker with mutual TLS on the listeners `INSIDE` and `CONTROLLER`. Clients
/// need no TLS.
struct Cluster {
    ca: Ca,
    dir: tempfile::TempDir,
    broker: Node,
    _controller: Node,
}

impl Cluster {
    fn start(broker_settings: &str) -> Self {
        let ca = ca("Known");
        let dir = tempfile::tempdir().expect("a directory");
        let port = free_port();
        let shared = format!(
            "controller.quorum.voters=2@127.0.0.1:{port}\n\
             controller.listener.names=CONTROLLER\n\
             listener.security.protocol.map=CLIENTS:PLAINTEXT,INSIDE:SSL,CONTROLLER:SSL\n\
             ssl.client.auth=required\n\
             ssl.truststore.location={}\n",
            write_atomically(dir.path(), "ca.pem", &ca.pem())
        );
        let controller = format!(
            "{shared}node.id=2\nprocess.roles=controller\nlisteners=CONTROLLER://127.0.0.1:{port}"
        );
        let controller = Node::spawn(&issue_certificate(&ca, |_| ()), &controller);
        let broker = format!(
            "{shared}process.roles=broker\n\
             inter.broker.listener.name=INSIDE\n\
             listeners=CLIENTS://127.0.0.1:0,INSIDE://127.0.0.1:0\n\
             {broker_settings}"
        );
        Self {
            broker: Node::start(&issue_certificate(&ca, |_| ()), &broker),
            _controller: controller,
            ca,
            dir,
        }
    }

    /// Writes each content to a new file, and sets the listener's settings to those files in one
    /// request.
    fn set_files(&self, listener: &str, files: &[(&str, &str)]) -> Result<(), String> {
        let dir = tempfile::tempdir_in(&self.dir).expect("a directory").keep();
        let settings: Vec<_> = files
            .iter()
            .map(|(key, content)| {
                format!(
                    "listener.name.{listener}.{key}={}",
                    write_atomically(&dir, key, content)
                )
            })
            .collect();
        self.set_broker_config(&settings)
    }

    fn set_broker_config(&self, settings: &[String]) -> Result<(), String> {
        let mut command = vec!["config", "set", "broker", "1"];
        command.extend(settings.iter().map(String::as_str));
        self.broker.run("", &command)
    }
}

const KEY_STORE: &str = "ssl.keystore.location";
const TRUST_STORE: &str = "ssl.truststore.location";
const CRL: &str = "highwater.ssl.crl.location";

#[test]
fn dynamic_change_that_breaks_connections_between_nodes_is_rejected() {
    let cluster = Cluster::start("");
    let other = ca("Other");
    let (other_key, other_ca) = (issue_certificate(&other, |_| ()), other.pem());
    let both_cas = cluster.ca.pem() + &other_ca;
    let expired = signed(&cluster.ca, &["127.0.0.1"], 2001);
    let other_list = revocation_list(&other, &[]);
    for listener in ["inside", "controller"] {
        for (files, reason) in [
            (&[(KEY_STORE, other_key.as_str())][..], "issuer is unknown"),
            (&[(TRUST_STORE, &other_ca)], "issuer is unknown"),
            (&[(KEY_STORE, &expired)], "has expired"),
            (&[(CRL, &other_list)], "has no revocation list"),
            (
                &[(KEY_STORE, &other_key), (TRUST_STORE, &both_cas)],
                "would reject the new certificate",
            ),
        ] {
            assert_rejected(cluster.set_files(listener, files), reason);
        }
        let protocols = |version| {
            cluster.set_broker_config(&[format!(
                "listener.name.{listener}.ssl.enabled.protocols={version}"
            )])
        };
        assert_eq!(protocols("TLSv1.3"), Ok(()));
        assert_rejected(protocols("TLSv1.2"), "in common");
    }

    // A CA is replaced in three steps.
    assert_eq!(
        cluster.set_files("inside", &[(TRUST_STORE, &both_cas)]),
        Ok(())
    );
    let last_steps = [(KEY_STORE, other_key.as_str()), (TRUST_STORE, &other_ca)];
    assert_rejected(
        cluster.set_files("inside", &last_steps),
        "like the current one",
    );
    for step in last_steps {
        assert_eq!(cluster.set_files("inside", &[step]), Ok(()));
    }
}

#[test]
fn dn_or_san_change_is_rejected_unless_enabled() {
    let settings = ["ssl.allow.dn.changes", "ssl.allow.san.changes"];
    for allowed in settings {
        let cluster = Cluster::start(&format!("{allowed}=true"));
        let renamed = issue_certificate(&cluster.ca, |params| {
            params
                .distinguished_name
                .push(DnType::CommonName, "renamed")
        });
        let other_host = signed(&cluster.ca, &["other.example"], 2100);
        let mut changes: Vec<_> = settings.into_iter().zip([renamed, other_host]).collect();
        changes.sort_by_key(|(setting, _)| *setting == allowed);
        let set = |key: &str| cluster.set_files("inside", &[(KEY_STORE, key)]);
        assert_eq!(set(&signed(&cluster.ca, &["127.0.0.1"], 2100)), Ok(()));
        assert_rejected(set(&changes[0].1), changes[0].0);
        assert_eq!(set(&changes[1].1), Ok(()));
    }
}

#[test]
fn dynamic_change_can_replace_an_expired_certificate() {
    let mut cluster = Cluster::start("");
    // Opens the connection on which the broker forwards changes to the controller.
    assert_eq!(
        cluster.set_broker_config(&["ssl.client.auth=required".to_owned()]),
        Ok(())
    );
    // Install an expired certificate by replacing the file. A file reload skips the comparison with
    // the previous stores, and a listener used only for outgoing connections accepts an expired
    // certificate.
    let expired = signed(&cluster.ca, &["127.0.0.1", "old.example"], 2001);
    write_atomically(&cluster.broker.path(""), "node.pem", &expired);
    cluster
        .broker
        .wait_for("listener CONTROLLER uses its new certificates");
    let set = |ca| cluster.set_files("controller", &[(KEY_STORE, &issue_certificate(ca, |_| ()))]);
    let other = ca("Other");
    assert_rejected(set(&other), "issuer is unknown");
    assert_eq!(set(&cluster.ca), Ok(()));
}

#[test]
fn failed_store_reload_does_not_block_later_reloads() {
    let ca = ca("Known");
    let dir = tempfile::tempdir().expect("a directory");
    let write = |name: &str, text: &str| write_atomically(dir.path(), name, text);
    let trust = format!("{TRUST_STORE}={}\n", write("ca.pem", &ca.pem()));
    let crl = write("ca.crl", &revocation_list(&ca, &[]));
    let mut node = Node::start(
        &issue_certificate(&ca, |_| ()),
        &format!("ssl.client.auth=required\n{trust}{CRL}={crl}"),
    );
    let key = issue_certificate(&ca, |params| params.serial_number = Some(7.into()));
    let client = format!(
        "security.protocol=SSL\n{trust}{KEY_STORE}={}\n",
        write("client.pem", &key)
    );
    assert_eq!(node.list(&client), Ok(()));

    // Simulate a fix such as `chmod`, which changes neither the length nor the modification time.
    let write_list = |text: &str| {
        let path = write("next.crl", text);
        let file = fs::File::open(&path).expect("opened");
        file.set_modified(std::time::UNIX_EPOCH).expect("set");
        fs::rename(path, &crl).expect("renamed");
    };
    let list = revocation_list(&ca, &[7]);
    write_list(&"x".repeat(list.len()));
    node.wait_for("ca.crl cannot be used");
    fs::rename(write("key.pem", "not a key store"), node.path("node.pem")).expect("renamed");
    let error = node.wait_for("cannot be used");
    assert!(error.contains("node.pem"), "{error}");
    write_list(&list);
    node.wait_for("has reloaded only some of its changed files");
    assert!(node.list(&client).is_err());
    let next = node.wait_for(".location");
    assert!(next.contains("revokes it"), "{next}");
}

#[test]
fn hung_reload_does_not_block_a_dynamic_change() {
    let (old, new) = (ca("Old"), ca("New"));
    let node = Node::start(&issue_certificate(&old, |_| ()), "");
    mknodat(CWD, node.path("pipe"), FileType::Fifo, Mode::RWXU, 0).expect("a pipe");
    fs::rename(node.path("pipe"), node.path("node.pem")).expect("renamed");
    // This returns once the node has opened the pipe. The node's read then blocks for as long as
    // the write end stays open.
    let _writer = fs::File::create(node.path("node.pem")).expect("opened");

    let key = write_atomically(&node.path(""), "new.pem", &issue_certificate(&new, |_| ()));
    let client = trusting(&node, "old-ca.pem", &old.pem());
    let command = [
        "config",
        "set",
        "broker",
        "1",
        &format!("{KEY_STORE}={key}"),
    ];
    assert_eq!(node.run(&client, &command), Ok(()));
    assert_eq!(
        node.list(&trusting(&node, "new-ca.pem", &new.pem())),
        Ok(())
    );
}
