//! Tests the principal that a node receives for a connection.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use codec::Frame;
use environment::{ConnectionInfo, Event, Node, Output, Reply, RequestId};
use environment_os::{
    BoundListener, Driver, DriverSettings, HostedNodeSpec, ListenerSpec, NodeCredentials, NodeTls,
    OsClock, ReloadableTls,
};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use tls::rustls::pki_types::{CertificateDer, ServerName};
use tls::rustls::{ClientConnection, StreamOwned};
use tls::{ClientTls, EnabledProtocols, Identity, ServerTls, client_config, server_config};
use types::Now;

/// Responds to every request with the client's principal.
struct PrincipalEcho;

impl Node for PrincipalEcho {
    fn handle(
        &self,
        _: Now,
        from: &ConnectionInfo,
        _: RequestId,
        _: Bytes,
        _: &mut Vec<Output>,
    ) -> Reply {
        let text = format!("{} {:?}", from.principal, from.authentication);
        Reply::Now(Frame::from(Bytes::from(text)))
    }

    fn on(&self, _: Now, event: Event, out: &mut Vec<Output>) {
        if let Event::Stop = event {
            out.push(Output::Stopped);
        }
    }

    fn tick(&self, _: Now, _: &mut Vec<Output>) {}
}

type Ca = CertifiedIssuer<'static, KeyPair>;

fn generate_ca() -> Ca {
    let mut params = CertificateParams::new(Vec::new()).expect("parameters");
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    CertifiedIssuer::self_signed(params, KeyPair::generate().expect("a key")).expect("signed")
}

fn issue_identity(ca: &Ca, name: &str) -> Identity {
    let mut params = CertificateParams::new(vec!["localhost".to_owned()]).expect("parameters");
    let names = &mut params.distinguished_name;
    names.push(DnType::CommonName, name);
    names.push(DnType::OrganizationName, "Example");
    let key = KeyPair::generate().expect("a key");
    let certificate = params.signed_by(&key, ca).expect("signed");
    let text = format!("{}{}", key.serialize_pem(), certificate.pem());
    tls::identity(text.as_bytes(), None, None).expect("an identity")
}

fn request_principal(stream: &mut (impl Read + Write)) -> String {
    let request = [0, 0, 0, 9, 0, 0, 0, 2, 0, 0, 0, 0, 1];
    stream.write_all(&request).expect("sent");
    let mut len = [0; 4];
    stream.read_exact(&mut len).expect("a response");
    let mut text = vec![0; u32::from_be_bytes(len) as usize];
    stream.read_exact(&mut text).expect("a response");
    String::from_utf8(text).expect("text")
}

fn listener(tls: Option<ServerTls>) -> BoundListener {
    let spec = ListenerSpec {
        name: "CLIENTS".into(),
        host: "127.0.0.1".into(),
        port: 0,
        privileged: false,
        tls: tls.map(|tls| ReloadableTls::new(server_config(tls).expect("rules"))),
        has_sasl: false,
        name_rules: Arc::default(),
    };
    BoundListener::bind(spec).expect("bound")
}

#[test]
fn principal_comes_from_client_certificate_or_is_anonymous() {
    let ca = generate_ca();
    let trusted: Vec<CertificateDer<'static>> = vec![ca.der().clone()];
    let plain = listener(None);
    let encrypted = listener(Some(ServerTls {
        revocation_lists: None,
        identity: issue_identity(&ca, "node"),
        trusted: trusted.clone(),
        requires_certificate: false,
        offered: EnabledProtocols::default(),
    }));
    let (to_plain, to_encrypted) = (plain.address(), encrypted.address());
    let hosted = HostedNodeSpec {
        name: "tells",
        node: Arc::new(PrincipalEcho),
        initial_outputs: Vec::new(),
        listeners: vec![plain, encrypted],
        uses_control_thread: false,
        tls: NodeTls::default(),
        credentials: Arc::new(NodeCredentials::default),
    };
    let driver = Driver::start(vec![hosted], OsClock::new(), DriverSettings::default());
    let driver = driver.expect("started");

    let mut stream = TcpStream::connect(to_plain).expect("connected");
    assert_eq!(request_principal(&mut stream), "User:ANONYMOUS NotNeeded");
    for (identity, name) in [
        (
            Some(issue_identity(&ca, "alice")),
            "User:O=Example,CN=alice NotNeeded",
        ),
        (None, "User:ANONYMOUS NotNeeded"),
    ] {
        let client = client_config(ClientTls {
            revocation_lists: None,
            trusted: trusted.clone(),
            identity,
            verifies_host: true,
            offered: EnabledProtocols::default(),
        });
        let host = ServerName::try_from("localhost").expect("a name");
        let session = ClientConnection::new(client.expect("rules"), host).expect("a session");
        let stream = TcpStream::connect(to_encrypted).expect("connected");
        assert_eq!(
            request_principal(&mut StreamOwned::new(session, stream)),
            name
        );
    }
    assert!(driver.stop(Duration::from_secs(30)));
}
