//! Listeners with TLS, as clients meet them: who comes in, who does not, and why.

mod nodes;

use std::fs;

use nodes::{Node, assert_refused, ca, free_port, signed, trusting};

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
