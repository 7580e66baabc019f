//! Listeners with TLS, as clients meet them: who comes in, who does not, and why.

mod nodes;

use std::fs;
use std::path::Path;
use std::process::Command;

use nodes::{Ca, Node, assert_refused, ca, free_port, signed, trusting};
use rcgen::{
    CertificateParams, CertificateRevocationListParams, ExtendedKeyUsagePurpose, KeyIdMethod,
    KeyPair, RevokedCertParams, date_time_ymd,
};

#[test]
fn a_client_comes_in_if_it_trusts_the_listener_and_both_say_why_if_not() {
    let (known, other) = (ca("Known"), ca("Other"));
    let mut node = Node::start(&signed(&known, &["127.0.0.1"], 2100), "");
    let trusts = trusting(&node, "known.pem", &known.pem());
    assert_eq!(node.list(&trusts), Ok(()));

    let distrusts = trusting(&node, "other.pem", &other.pem());
    assert_refused(node.list(&distrusts), "is not trusted");
    node.wait_for("refused the certificate of this listener");
    assert_refused(
        node.list("security.protocol=PLAINTEXT\n"),
        "If the listener has TLS",
    );
    node.wait_for("does not speak TLS");
    assert_eq!(node.list(&trusts), Ok(()), "others are not disturbed");

    // New certificates are used without a restart; those that cannot be used change nothing.
    fs::write(node.path("node.pem"), "nothing").expect("written");
    node.wait_for("goes on with its earlier certificates");
    assert_eq!(node.list(&trusts), Ok(()));
    fs::write(node.path("node.pem"), signed(&other, &["127.0.0.1"], 2100)).expect("written");
    node.wait_for("uses its new certificates");
    assert_eq!(node.list(&distrusts), Ok(()));
    assert_refused(node.list(&trusts), "is not trusted");

    // So are those that a changed setting names.
    let changed = node.path("changed.pem");
    fs::write(&changed, signed(&known, &["127.0.0.1"], 2100)).expect("written");
    let setting = format!("ssl.keystore.location={}", changed.display());
    assert_eq!(
        node.run(&distrusts, &["config", "set", "broker", "1", &setting]),
        Ok(())
    );
    node.wait_for("uses its new certificates");
    assert_eq!(node.list(&trusts), Ok(()));
}

#[test]
fn a_client_with_tls_and_a_listener_without_it_say_so() {
    let known = ca("Known");
    let plain = "listener.security.protocol.map=CLIENTS:PLAINTEXT";
    let mut node = Node::start(&signed(&known, &["127.0.0.1"], 2100), plain);
    let trusts = trusting(&node, "known.pem", &known.pem());
    assert_refused(node.list(&trusts), "may not have TLS");
    node.wait_for("the client speaks TLS, and this listener does not");
    assert_eq!(node.list("security.protocol=PLAINTEXT\n"), Ok(()));
}

#[test]
fn names_and_dates_of_certificates_count() {
    let ca = ca("Known");
    let elsewhere = Node::start(&signed(&ca, &["elsewhere.example"], 2100), "");
    let trusts = trusting(&elsewhere, "ca.pem", &ca.pem());
    assert_refused(elsewhere.list(&trusts), "does not name this host");
    let any_name = format!("{trusts}ssl.endpoint.identification.algorithm=\n");
    assert_eq!(elsewhere.list(&any_name), Ok(()));

    let expired = Node::start(&signed(&ca, &["127.0.0.1"], 2001), "");
    let trusts = trusting(&expired, "ca.pem", &ca.pem());
    assert_refused(expired.list(&trusts), "has expired");
}

#[test]
fn clients_need_a_trusted_certificate_if_the_listener_requires_one() {
    let (known, other) = (ca("Known"), ca("Other"));
    let own = signed(&known, &["127.0.0.1"], 2100);
    let trust = tempfile::NamedTempFile::new().expect("a file");
    fs::write(trust.path(), known.pem()).expect("written");
    // The listener's own setting goes before that of all listeners.
    let required = format!(
        "ssl.client.auth=none\nlistener.name.clients.ssl.client.auth=required\nssl.truststore.location={}\n",
        trust.path().display()
    );
    let mut node = Node::start(&own, &required);
    let trusts = trusting(&node, "known.pem", &known.pem());
    let with_key = |name: &str, key: &str| {
        let path = node.path(name);
        fs::write(&path, key).expect("written");
        format!("{trusts}ssl.keystore.location={}\n", path.display())
    };
    let of_known = with_key("client.pem", &signed(&known, &["client"], 2100));
    let of_other = with_key("stranger.pem", &signed(&other, &["client"], 2100));
    assert_eq!(node.list(&of_known), Ok(()));
    assert!(node.list(&trusts).is_err());
    node.wait_for("the client has no certificate");
    assert!(node.list(&of_other).is_err());
    node.wait_for("the certificate of the client is not trusted");
}

#[test]
fn nodes_connect_to_each_other_over_tls() {
    let (known, other) = (ca("Known"), ca("Other"));
    let trust = tempfile::NamedTempFile::new().expect("a file");
    fs::write(trust.path(), known.pem()).expect("written");
    let controller = free_port();
    // A client that has no certificate of the nodes' authority is let in nowhere.
    let node = |id: u16, roles: &str, listener: &str| {
        format!(
            "node.id={id}\nprocess.roles={roles}\ncontroller.quorum.voters=1@127.0.0.1:{controller}\n\
             controller.listener.names=CONTROLLER\nlisteners=CLIENTS://127.0.0.1:{}{listener}\n\
             listener.security.protocol.map=CLIENTS:SSL,CONTROLLER:SSL\ninter.broker.listener.name=CLIENTS\n\
             ssl.client.auth=required\nssl.truststore.location={}\n",
            free_port(),
            trust.path().display()
        )
    };
    let own = |ca| signed(ca, &["127.0.0.1"], 2100);
    let listener = format!(",CONTROLLER://127.0.0.1:{controller}");
    let first = Node::start(&own(&known), &node(1, "broker,controller", &listener));
    let _second = Node::start(&own(&known), &node(2, "broker", ""));
    let key = first.path("node.pem");
    let client = trusting(&first, "known.pem", &known.pem());
    let client = format!("{client}ssl.keystore.location={}\n", key.display());
    let create = ["topic", "create", "orders", "--replication-factor", "2"];
    assert_eq!(first.run(&client, &create), Ok(()));
    assert_eq!(first.run(&client, &["cluster", "health"]), Ok(()));

    // The certificate of the controller does not name localhost.
    let by_name = |id| node(id, "broker", "").replace("1@127.0.0.1", "1@localhost");
    Node::begin(&own(&known), &by_name(3)).wait_for("does not name this host");
    let any_name = format!("{}ssl.endpoint.identification.algorithm=\n", by_name(3));
    Node::begin(&own(&known), &any_name).wait_for("is ready for clients");

    let mut stranger = Node::begin(&own(&other), &node(4, "broker", ""));
    stranger.wait_for("cannot connect to node");
}

/// A revocation list of `ca` with these serial numbers.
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

/// A key and its certificate for 127.0.0.1, with the changes that `adjust` makes.
fn issue(ca: &Ca, adjust: impl FnOnce(&mut CertificateParams)) -> String {
    let mut params = CertificateParams::new(["127.0.0.1".to_owned()]).expect("parameters");
    adjust(&mut params);
    let key = KeyPair::generate().expect("a key");
    let certificate = params.signed_by(&key, ca).expect("a certificate");
    format!("{}{}", key.serialize_pem(), certificate.pem())
}

/// Writes a file atomically, and returns its path.
fn write(folder: &Path, name: &str, text: &str) -> String {
    let (temporary, path) = (folder.join("temporary"), folder.join(name));
    fs::write(&temporary, text).expect("written");
    fs::rename(temporary, &path).expect("renamed");
    path.display().to_string()
}

#[test]
fn changed_revocation_list_applies_without_a_restart() {
    let ca = ca("Known");
    let numbered = |number: u64| issue(&ca, |params| params.serial_number = Some(number.into()));
    let folder = tempfile::tempdir().expect("a folder");
    let write = |name: &str, text: &str| write(folder.path(), name, text);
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

    // The list also revokes the node's own certificate, which must not keep it from being applied.
    write("ca.crl", &revocation_list(&ca, &[1, 2]));
    node.wait_for("uses its new certificates");
    assert!(node.list(&alice).is_err());
    node.wait_for("highwater.ssl.crl.location revokes it");
    assert_refused(node.list(&format!("{bob}{crl}")), "revokes it");

    write("ca.crl", "");
    node.wait_for("contains no certificate revocation list");
    assert!(node.list(&alice).is_err());
    assert_eq!(node.list(&bob), Ok(()));
}

/// A folder with the `server.properties` of a node that has TLS between nodes and no trust store.
fn cluster_node(own: &str, more: &str) -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    let port = free_port();
    let text = format!(
        "node.id=1\nprocess.roles=broker,controller\ncontroller.quorum.voters=1@127.0.0.1:{port}\ncontroller.listener.names=CONTROLLER\n\
         listeners=CLIENTS://127.0.0.1:{},CONTROLLER://127.0.0.1:{port}\nlistener.security.protocol.map=CLIENTS:SSL,CONTROLLER:SSL\n\
         inter.broker.listener.name=CLIENTS\nlog.dirs={}\nssl.keystore.location={}\n{more}\n",
        free_port(),
        folder.path().join("data").display(),
        write(folder.path(), "node.pem", own),
    );
    write(folder.path(), "server.properties", &text);
    folder
}

#[test]
fn config_check_rejects_a_certificate_that_other_nodes_cannot_accept() {
    let ca = ca("Known");
    let expired = signed(&ca, &["127.0.0.1"], 2001);
    let server_only = issue(&ca, |params| {
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth]
    });
    for (own, settings, reason) in [
        (&expired, "", Some("has expired")),
        (&server_only, "ssl.client.auth=required", Some("clientAuth")),
        (&server_only, "", None),
        (
            &server_only,
            "highwater.ssl.crl.location=/dev/null",
            Some("contains no"),
        ),
    ] {
        let folder = cluster_node(own, settings);
        let mut check = Command::new(env!("CARGO_BIN_EXE_highwater"));
        check
            .args(["config", "check"])
            .arg(folder.path().join("server.properties"));
        check.env("SSL_CERT_FILE", write(folder.path(), "ca.pem", &ca.pem()));
        let output = check.output().expect("it runs");
        let report = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert_eq!(output.status.success(), reason.is_none(), "{report}");
        assert!(report.contains(reason.unwrap_or_default()), "{report}");
    }
}

#[test]
fn node_without_a_trust_store_trusts_the_machine_and_warns() {
    let (known, other) = (ca("Known"), ca("Other"));
    let folder = cluster_node(
        &signed(&known, &["127.0.0.1"], 2100),
        "ssl.client.auth=required",
    );
    let machine = write(folder.path(), "machine.pem", &known.pem());
    let [trusted, untrusted] = [("trusted.pem", &known), ("untrusted.pem", &other)].map(|(name, ca)| {
        let key = write(folder.path(), name, &signed(ca, &["client"], 2100));
        format!("security.protocol=SSL\nssl.truststore.location={machine}\nssl.keystore.location={key}\n")
    });
    let mut node = Node::run_with_variables(folder, &[("SSL_CERT_FILE", &machine)]);
    node.wait_for("ssl.client.auth is set without a trust store");
    let ready = node.wait_for("is ready for clients on CLIENTS://");
    let address = ready
        .split("CLIENTS://")
        .nth(1)
        .and_then(|rest| rest.split(',').next());
    node.address = address.expect("an address").to_owned();
    assert_eq!(node.list(&trusted), Ok(()));
    assert!(node.list(&untrusted).is_err());
}
