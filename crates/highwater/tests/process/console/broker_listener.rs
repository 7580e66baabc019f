//! The console that a broker serves on `highwater.console.listener`.

use std::fs;
use std::net::Ipv4Addr;

use base64ct::{Base64UrlUnpadded, Encoding as _};
use rcgen::{KeyPair, SigningKey as _};
use serde_json::{Value, json};

use crate::console::harness::{AUTHORIZER, Browser, OPENAPI, password, wait_for, wait_until};
use crate::nodes::{Ca, Node, ca, signed};

const PLAIN_USERS: &str = "sasl.enabled.mechanisms=PLAIN\n\
    listener.name.clients.plain.sasl.jaas.config=\
    org.apache.kafka.common.security.plain.PlainLoginModule required \
    user_root=\"root-password\" user_alice=\"alice-password\" user_bob=\"bob-password\";";

/// A broker whose console uses the listener `CLIENTS`. Commands run as a super user on the
/// plaintext inter-broker listener.
struct Broker {
    node: Node,
    ca: Ca,
    console_url: String,
}

impl Broker {
    fn start(protocol: &str, settings: &str) -> Self {
        let ca = ca("CA");
        let settings = format!(
            "listeners=INTERNAL://127.0.0.1:0,CLIENTS://127.0.0.1:0\n\
             listener.security.protocol.map=INTERNAL:PLAINTEXT,CLIENTS:{protocol}\n\
             inter.broker.listener.name=INTERNAL\n\
             {PLAIN_USERS}\n{AUTHORIZER}\nsuper.users=User:ANONYMOUS;User:root\n\
             highwater.audit.log=DIR/audit.log\n\
             highwater.console.listener=127.0.0.1:0\n\
             highwater.console.client.listener=CLIENTS\n{}",
            settings.replace("CA_PEM", &ca.pem().replace('\n', "\\n"))
        );
        let mut node = Node::spawn(&signed(&ca, &["127.0.0.1"], 2100), &settings);
        let address = address_after(&node.wait_for("the web console is at"), "bound to ");
        node.address = address_after(&node.wait_for("is ready for clients"), "INTERNAL://");
        let scheme = if protocol.ends_with("SSL") {
            "https"
        } else {
            "http"
        };
        Self {
            node,
            ca,
            console_url: format!("{scheme}://{address}"),
        }
    }

    /// Returns a browser at `127.0.0.host`. The console itself connects from 127.0.0.1.
    fn browser(&self, host: u8) -> Browser {
        let mut browser = Browser::new(&self.console_url);
        browser.source = Ipv4Addr::new(127, 0, 0, host);
        match self.console_url.starts_with("https") {
            true => browser.with_trust(&self.ca.pem()),
            false => browser,
        }
    }

    fn status(&self, user: &str, host: u8) -> u16 {
        self.browser(host)
            .with_basic(user, &password(user))
            .get(OPENAPI)
            .status
    }

    fn run(&self, command: &str) {
        let words: Vec<&str> = command.split(' ').collect();
        self.node.run("", &words).expect(command);
    }

    fn audit_log(&self) -> String {
        fs::read_to_string(self.node.path("audit.log")).unwrap_or_default()
    }

    /// Waits for the first audit line with this event and host.
    fn audit_line(&self, event: &str, host: &str) -> Value {
        wait_for(event, || {
            let log = self.audit_log();
            let mut lines = log.lines().flat_map(serde_json::from_str::<Value>);
            lines.find(|line| line["event"] == event && line["host"] == host)
        })
    }
}

fn address_after(line: &str, prefix: &str) -> String {
    let (_, rest) = line.split_once(prefix).expect(line);
    rest.split([',', ' ']).next().expect(line).to_owned()
}

#[test]
fn console_uses_selected_listener() {
    let broker = Broker::start("SASL_SSL", "");
    let browser = broker.browser(2);
    browser.get(OPENAPI).assert_status(401);
    let response = browser
        .sign_in("alice", &password("alice"))
        .assert_status(303);
    let cookie = response.header("set-cookie").unwrap();
    assert!(
        cookie.starts_with("__Host-") && cookie.contains("; Secure"),
        "{cookie}"
    );
    browser.page(OPENAPI);
    let login = broker.audit_line("login", "127.0.0.1");
    assert_eq!(
        [&login["listener"], &login["principal"]],
        ["CLIENTS", "User:alice"]
    );
}

#[test]
fn audit_log_records_browser_address_without_password() {
    let broker = Broker::start("SASL_PLAINTEXT", "");
    assert_eq!(broker.status("alice", 2), 200);
    assert_eq!(
        broker.audit_line("console_login", "127.0.0.2")["principal"],
        "User:alice"
    );
    assert_eq!(broker.status("a\"}\n{", 3), 401);
    let line = broker.audit_line("console_login_refused", "127.0.0.3");
    assert_eq!(line["principal"], "User:a\"}\n{");
    assert!(!broker.audit_log().contains("-password"));
}

#[test]
fn failures_of_other_users_neither_block_nor_hide_login() {
    let broker = Broker::start(
        "SASL_PLAINTEXT",
        "connection.failed.authentication.delay.ms=0",
    );
    // The broker logs at most 60 failures per minute from the console's address.
    for host in 10..80 {
        assert_eq!(broker.status(&format!("unknown-{host}"), host), 401);
    }
    broker.audit_line("console_login_refused", "127.0.0.79");
    assert_eq!(broker.status("alice", 2), 200);
}

#[test]
fn console_follows_certificate_reload() {
    let mut broker = Broker::start("SASL_SSL", "");
    assert_eq!(broker.status("alice", 1), 200);
    broker.ca = ca("Replacement");
    fs::write(
        broker.node.path("node.pem"),
        signed(&broker.ca, &["127.0.0.1"], 2100),
    )
    .unwrap();
    broker.node.wait_for("uses its new certificates");
    // A new user needs a new Kafka connection, so this covers the client side too.
    assert_eq!(broker.status("bob", 1), 200);
}

#[test]
fn user_is_rejected_if_acl_distinguishes_browser_from_console() {
    let broker = Broker::start("SASL_PLAINTEXT", "");
    let session = broker.browser(2);
    session
        .sign_in("alice", &password("alice"))
        .assert_status(303);
    broker.run("acl add bob read topic:orders --host 127.0.0.0/8");
    broker.run("acl add alice read topic:orders --host 127.0.0.1");
    wait_until("the open session is rejected", || {
        session.get(OPENAPI).status == 403
    });
    let login = broker.browser(4).sign_in("alice", &password("alice"));
    assert_eq!(login.header("set-cookie"), None);
    login
        .assert_status(403)
        .assert_text("instead of yours (127.0.0.4)");
    broker.audit_line("console_login_refused", "127.0.0.4");
    let forwarded = session
        .request("GET", OPENAPI)
        .header("x-forwarded-for", "127.0.0.1");
    forwarded.send().assert_status(403);
    assert_eq!(
        [broker.status("alice", 1), broker.status("bob", 3)],
        [200, 200]
    );

    broker.run("acl add * read group:billing --prefixed --deny --host 127.0.0.3");
    wait_until("the wildcard ACL applies", || {
        broker.status("bob", 3) == 403
    });
    assert_eq!(
        [broker.status("bob", 2), broker.status("root", 3)],
        [200, 200]
    );
}

#[test]
fn host_acl_applies_to_anonymous_user() {
    let settings = "super.users=User:root\nallow.everyone.if.no.acl.found=true";
    let broker = Broker::start("PLAINTEXT", settings);
    broker.browser(2).page(OPENAPI);
    broker.run("acl add ANONYMOUS read topic:orders --host 127.0.0.1");
    wait_until("the ACL applies", || {
        broker.browser(2).get(OPENAPI).status == 403
    });
    broker.browser(1).page(OPENAPI);
}

/// Returns an `Authorization` header with a JWT that has the user's name in its `name` claim.
fn bearer(key: &KeyPair, name: &str) -> String {
    let claims = json!({
        "sub": "root", "name": name, "iss": "test", "aud": "kafka", "iat": 1, "exp": u32::MAX,
    });
    let encode = |part: Value| Base64UrlUnpadded::encode_string(part.to_string().as_bytes());
    let signed = [json!({"alg": "EdDSA"}), claims].map(encode).join(".");
    let signature = key.sign(signed.as_bytes()).expect("a signature");
    format!(
        "Bearer {signed}.{}",
        Base64UrlUnpadded::encode_string(&signature)
    )
}

#[test]
fn host_acl_applies_to_oauth_principal() {
    let [key, unknown_key] = [(); 2].map(|()| KeyPair::generate_for(&rcgen::PKCS_ED25519).unwrap());
    let public = Base64UrlUnpadded::encode_string(key.public_key_raw());
    let keys = json!({"keys": [{"kty": "OKP", "crv": "Ed25519", "x": public}]});
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, keys.to_string()).unwrap();
    let url = format!("file://{}", file.path().display());
    let settings = format!(
        "sasl.enabled.mechanisms=PLAIN,OAUTHBEARER\nsasl.oauthbearer.jwks.endpoint.url={url}\n\
         org.apache.kafka.sasl.oauthbearer.allowed.urls={url}\n\
         sasl.oauthbearer.expected.issuer=test\nsasl.oauthbearer.expected.audience=kafka\n\
         sasl.oauthbearer.sub.claim.name=name"
    );
    let broker = Broker::start("SASL_PLAINTEXT", &settings);
    let status = |key, name| {
        broker
            .browser(2)
            .with_authorization(bearer(key, name))
            .get(OPENAPI)
            .status
    };
    assert_eq!(
        [status(&key, "alice"), status(&unknown_key, "root")],
        [200, 401]
    );
    assert_eq!(
        broker.audit_line("console_login", "127.0.0.2")["principal"],
        "User:alice"
    );
    broker.run("acl add alice read topic:orders --host 127.0.0.1");
    wait_until("the ACL applies", || status(&key, "alice") == 403);
    // Brokers trim the name.
    assert_eq!([status(&key, " alice "), status(&key, "bob")], [403, 200]);
}

#[test]
fn proxied_console_uses_public_url() {
    let settings = "highwater.console.url=https://console.example/kafka\n\
                    highwater.console.insecure=true";
    let broker = Broker::start("SASL_PLAINTEXT", settings);
    // The test acts as the proxy: it connects to loopback and sends the public name in headers.
    let mut browser = broker.browser(1);
    (browser.origin, browser.base) = ("https://console.example".into(), "/kafka/".into());
    assert_eq!(browser.get("/kafka").header("location"), Some("/kafka/"));
    let response = browser
        .sign_in("alice", &password("alice"))
        .assert_status(303);
    assert!(response.header("set-cookie").unwrap().contains("; Secure"));
    browser.page(OPENAPI);
    browser.page(&format!("/{OPENAPI}"));
    browser
        .get(&format!("/kafkas/{OPENAPI}"))
        .assert_status(404);
    browser
        .request("GET", OPENAPI)
        .header("host", "other.example")
        .send()
        .assert_status(421);

    // The proxy and the console have the same address, but the browser may be anywhere.
    broker.run("acl add alice read topic:orders --host 127.0.0.1");
    wait_until("the ACL applies", || browser.get(OPENAPI).status == 403);
    assert_eq!(broker.status("bob", 1), 200);
}

#[test]
fn console_never_presents_node_certificate() {
    let settings = "ssl.client.auth=requested\nssl.truststore.type=PEM\n\
                    ssl.truststore.certificates=CA_PEM\n\
                    ssl.principal.mapping.rules=RULE:^.*$/root/\nsuper.users=User:root";
    let broker = Broker::start("SSL", settings);
    let response = broker
        .browser(1)
        .post_api("topics/create", &json!({"topic": "orders"}));
    response.assert_status(403);
    assert_eq!(
        broker.audit_line("denied", "127.0.0.1")["principal"],
        "User:ANONYMOUS"
    );
}

#[test]
fn read_only_console_rejects_changes() {
    for (is_read_only, status) in [(false, 200), (true, 403)] {
        let broker = Broker::start(
            "PLAINTEXT",
            &format!("highwater.console.read.only={is_read_only}"),
        );
        let browser = broker.browser(1);
        browser
            .post_api("topics/create", &json!({"topic": "orders"}))
            .assert_status(status);
        assert_eq!(
            browser.page("topics").body.contains("create-topic"),
            !is_read_only
        );
    }
}

#[test]
fn console_rejects_other_cluster_at_advertised_address() {
    let other = Node::start("", "listener.security.protocol.map=CLIENTS:PLAINTEXT");
    let settings = format!(
        "advertised.listeners=INTERNAL://127.0.0.1:0,CLIENTS://{}",
        other.address
    );
    let broker = Broker::start("PLAINTEXT", &settings);
    let response = broker
        .browser(1)
        .post_api("topics/create", &json!({"topic": "orders"}));
    assert!(
        response
            .assert_status(503)
            .body
            .contains("belongs to cluster")
    );
}
