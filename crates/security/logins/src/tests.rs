//! Drives SASL exchanges, request by request, against a guarded node that echoes the principal.

use std::num::NonZeroU32;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use authentication::{
    Credentials, DelegationTokenKey, Hash, KeySet, Mechanism, SaslClient, ScramKeys, Secret,
};
use bytes::Bytes;
use codec::Frame;
use environment::{
    AuthenticationState, ConnectionId, ConnectionInfo, Entropy, Event, Node, Output, Reply,
    RequestId,
};
use metadata::records::{
    DelegationTokenRecord, RemoveUserScramCredentialRecord, UserScramCredentialRecord,
};
use metadata::{Image, Record, replay};
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::metadata::MetadataRequest;
use protocol::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use protocol::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use protocol::{ErrorCode, Request, decode_response, encode_request};
use settings::{BrokerConfig, Properties, SaslConfig, SigningKeys};
use types::{ControllerEpoch, Instant, Now, Offset, Timestamp};

use super::*;

mod node_user;
mod provisional;
mod reports;

const SETTINGS: &str = "listeners=CLIENTS://:9092,INSIDE://:9094\n\
    listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,INSIDE:PLAINTEXT\n\
    inter.broker.listener.name=INSIDE\n\
    sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,OAUTHBEARER\n\
    listener.name.clients.plain.connections.max.reauth.ms=60000\n\
    listener.name.clients.plain.sasl.jaas.config=\
    org.apache.kafka.common.security.plain.PlainLoginModule required \
    user_alice=\"secret\" user_bob=\"secret\";\n\
    sasl.oauthbearer.jwks.endpoint.url=file:///keys.json\n\
    sasl.oauthbearer.expected.audience=kafka\n\
    sasl.oauthbearer.expected.issuer=https://login\n";

/// The authorization server's key set. `TOKEN` is for alice and valid for 45 seconds.
const KEYS: &str = concat!(
    r#"{"keys":[{"kty":"EC","x":"lEWwN3iBTG7IRmPBEDGsWWiOyyFv3_MIimJXFOMogog","#,
    r#""y":"lLmI78udE-EUXRqvZ4CYF3xUFl0QqItQzKRNWepurSs","crv":"P-256","kid":"one"}]}"#
);
const TOKEN: &str = "eyJhbGciOiJFUzI1NiIsImtpZCI6Im9uZSJ9.\
    eyJzdWIiOiJhbGljZSIsImlzcyI6Imh0dHBzOi8vbG9naW4iLCJhdWQiOiJrYWZrYSIsImlhdCI6MTY5OTk5OTk5MCwiZXhwIjoxNzAwMDAwMDQ1fQ.\
    T9oJtWAPdc1MQGyRJ9mrmKqcy6Hn0fTx1K7pMx3BBLDaFs-7DzHJYBO7fe0Jem0KAmNnUJ2KPKPAKc_IyDyKiA";

/// Responds to every request with the sender's principal.
struct EchoPrincipal;

impl Node for EchoPrincipal {
    fn handle(
        &self,
        _: Now,
        from: &ConnectionInfo,
        _: RequestId,
        _: Bytes,
        _: &mut Vec<Output>,
    ) -> Reply {
        let text = from.principal.to_string();
        Reply::Now(Frame::from(Bytes::from(text)))
    }

    fn on(&self, _: Now, event: Event, out: &mut Vec<Output>) {
        if let Event::Stop = event {
            out.push(Output::Ready);
        }
    }

    fn tick(&self, _: Now, _: &mut Vec<Output>) {}
}

#[derive(Clone)]
struct FakeSource {
    /// The JSON Web Key Set.
    keys: &'static str,
    sasl: SaslConfig,
    image: Arc<Mutex<Image>>,
    is_controller: bool,
    is_caught_up: Arc<AtomicBool>,
    /// The authentication reports received so far.
    reports: Arc<Mutex<Vec<String>>>,
}

impl CredentialSource for FakeSource {
    fn sasl(&self, listener: &str) -> Option<SaslConfig> {
        (listener == "CLIENTS").then(|| self.sasl.clone())
    }

    fn image(&self) -> Image {
        self.image.lock().expect("sound").clone()
    }

    fn is_controller(&self) -> bool {
        self.is_controller
    }

    fn is_caught_up(&self) -> bool {
        self.is_caught_up.load(Ordering::Relaxed)
    }

    fn signing_keys(&self, keys: &SigningKeys) -> Result<Arc<KeySet>, String> {
        assert_eq!(*keys, SigningKeys::File("/keys.json".into()));
        let keys = KeySet::parse(self.keys.as_bytes());
        keys.map(Arc::new).map_err(|error| error.to_string())
    }

    fn on_unknown_key(&self, _: &SigningKeys) {
        self.reports
            .lock()
            .expect("sound")
            .push("unknown key".into());
    }

    fn token_secret(&self) -> Option<Secret> {
        Some(token_secret())
    }

    fn on_login(&self, report: LoginReport<'_>) {
        let reason = report.failure_reason.unwrap_or("let in");
        let mut text = format!("{} {}: {reason}", report.principal, report.mechanism);
        text.extend(report.token_id.map(|id| format!(" [token {id}]")));
        if report.suppressed > 0 {
            text.push_str(&format!(" [{} suppressed]", report.suppressed));
        }
        self.reports.lock().expect("sound").push(text);
    }
}

fn token_secret() -> Secret {
    Secret("made with this".to_owned())
}

struct CountingEntropy(Mutex<u8>);

impl Entropy for CountingEntropy {
    fn fill(&self, buffer: &mut [u8]) {
        let mut last = self.0.lock().expect("sound");
        *last += 1;
        buffer.fill(*last);
    }
}

struct Fixture {
    guard: SaslGuard,
    source: FakeSource,
    from: ConnectionInfo,
    now: Now,
}

#[derive(Debug, PartialEq)]
enum Outcome {
    Response(Bytes),
    Rejected(Bytes, String),
    Closed(String),
}

impl Fixture {
    fn new(readiness: Readiness) -> Self {
        Self::with_settings(SETTINGS, readiness)
    }

    /// Connects to the listener CLIENTS of a node with these settings.
    fn with_settings(settings: &str, readiness: Readiness) -> Self {
        let properties = Properties::parse(settings).expect("properties");
        let (config, _) = BrokerConfig::from_properties(&properties, "box").expect("settings");
        let source = FakeSource {
            keys: KEYS,
            sasl: config.sasl["CLIENTS"].clone(),
            image: Arc::new(Mutex::new(Image::empty())),
            is_controller: false,
            is_caught_up: Arc::new(AtomicBool::new(true)),
            reports: Arc::default(),
        };
        let entropy = Arc::new(CountingEntropy(Mutex::new(0)));
        let from = ConnectionInfo {
            authentication: AuthenticationState::Pending,
            ..ConnectionInfo::anonymous(ConnectionId(1), "CLIENTS".into(), false, "h".into())
        };
        Self {
            guard: SaslGuard::new(Arc::new(EchoPrincipal), entropy, readiness, source.clone()),
            source,
            from,
            now: Now {
                instant: Instant(1_000_000_000),
                wall: Timestamp(1_700_000_000_000),
            },
        }
    }

    fn apply_records(&self, records: &[Record]) {
        let mut image = self.source.image.lock().expect("sound");
        let next = Offset(image.position().offset.0 + 1);
        *image = replay(&image, next, ControllerEpoch(1), records)
            .expect("replayed")
            .0;
    }

    /// Applies a reply as the network driver would, storing any new principal on the connection.
    fn apply_reply(&mut self, reply: Reply) -> Outcome {
        let bytes = |frame: Frame| frame.into_bytes().expect("in memory");
        match reply {
            Reply::Now(frame) => Outcome::Response(bytes(frame)),
            Reply::Authenticated(frame, principal, login) => {
                (self.from.principal, self.from.authentication) = (principal, login);
                Outcome::Response(bytes(frame))
            }
            Reply::AuthenticationFailed(frame, reason) => Outcome::Rejected(bytes(frame), reason),
            Reply::Close(reason) => Outcome::Closed(reason),
            Reply::Later | Reply::Parked { .. } | Reply::Never | Reply::Throttled(..) => {
                panic!("no answer")
            }
        }
    }

    fn send(&mut self, request: Bytes) -> Outcome {
        let id = RequestId {
            connection: self.from.id,
            sequence: 0,
        };
        let mut out = Vec::new();
        let reply = self
            .guard
            .handle(self.now, &self.from, id, request, &mut out);
        self.apply_reply(reply)
    }

    fn call<R: Request>(&mut self, version: i16, request: &R) -> Outcome {
        self.send(encode_request_frame(version, request))
    }

    fn handshake(&mut self, version: i16, mechanism: &str) -> SaslHandshakeResponse {
        let request = SaslHandshakeRequest {
            mechanism: mechanism.into(),
        };
        let outcome = self.call(version, &request);
        let (Outcome::Response(response) | Outcome::Rejected(response, _)) = outcome else {
            panic!("{outcome:?}");
        };
        decode_response::<SaslHandshakeRequest>(version, response)
            .expect("an answer")
            .1
    }

    /// Sends SaslAuthenticate. The error is the failure that the client sees.
    fn authenticate(&mut self, message: Vec<u8>) -> Result<SaslAuthenticateResponse, String> {
        let request = SaslAuthenticateRequest {
            auth_bytes: message.into(),
        };
        let (response, is_rejected) = match self.call(1, &request) {
            Outcome::Response(response) => (response, false),
            Outcome::Rejected(response, _) => (response, true),
            Outcome::Closed(reason) => return Err(reason),
        };
        let response = decode_response::<SaslAuthenticateRequest>(1, response)
            .expect("an answer")
            .1;
        assert_eq!(response.error_code != 0, is_rejected);
        match response.error_message.clone().filter(|_| is_rejected) {
            Some(message) => Err(message.as_str().to_owned()),
            None => Ok(response),
        }
    }

    fn log_in(&mut self, credentials: &Credentials) -> Result<SaslAuthenticateResponse, String> {
        let response = self.handshake(1, credentials.mechanism.name());
        assert_eq!(response.error_code, 0);
        let mut client = SaslClient::new(credentials, "client".to_owned());
        let mut message = client.initial_response();
        loop {
            let response = self.authenticate(message)?;
            match client
                .evaluate_challenge(&response.auth_bytes)
                .map_err(|failure| failure.0)?
            {
                Some(next) => message = next,
                None => return Ok(response),
            }
        }
    }

    /// Returns the principal that the wrapped node sees.
    fn principal(&mut self) -> Result<String, String> {
        match self.call(9, &MetadataRequest::default()) {
            Outcome::Response(name) => Ok(String::from_utf8(name.to_vec()).expect("text")),
            Outcome::Closed(reason) => Err(reason),
            other => panic!("{other:?}"),
        }
    }
}

fn encode_request_frame<R: Request>(version: i16, request: &R) -> Bytes {
    let frame = encode_request(version, 7, Some("test"), request).expect("a request");
    frame.into_bytes().expect("in memory")
}

fn credentials(mechanism: Mechanism, user: &str, password: &str) -> Credentials {
    Credentials {
        mechanism,
        user: user.to_owned(),
        password: Secret(password.to_owned()),
        is_token: false,
    }
}

const SCRAM: Mechanism = Mechanism::Scram(Hash::Sha256);

fn scram_user(name: &str, password: &str) -> Record {
    let iterations = NonZeroU32::new(4096).expect("some");
    let salted = Hash::Sha256.salt_password(password, b"salt", iterations);
    let keys = ScramKeys::from_salted_password(Hash::Sha256, &salted, b"salt".to_vec(), 4096);
    UserScramCredentialRecord {
        name: name.into(),
        mechanism: Hash::Sha256.number(),
        salt: keys.salt.into(),
        stored_key: keys.stored_key.into(),
        server_key: keys.server_key.into(),
        iterations: 4096,
    }
    .into()
}

#[test]
fn only_api_versions_and_handshake_are_allowed_before_authentication() {
    let mut fixture = Fixture::new(Readiness::Immediate);
    let versions = fixture.call(3, &ApiVersionsRequest::default());
    assert!(matches!(versions, Outcome::Response(_)), "{versions:?}");
    let rejected = fixture.principal().expect_err("no login");
    assert!(rejected.contains("security.protocol"), "{rejected}");
    let reason = fixture
        .authenticate(b"\0alice\0secret".to_vec())
        .expect_err("no handshake");
    assert!(reason.contains("before it logged in"), "{reason}");

    let response = fixture.handshake(1, "SCRAM-SHA-512");
    assert_eq!(
        response.error_code,
        ErrorCode::UnsupportedSaslMechanism.code()
    );
    let names: Vec<&str> = response.mechanisms.iter().map(|it| it.as_str()).collect();
    assert_eq!(names, ["PLAIN", "SCRAM-SHA-256", "OAUTHBEARER"]);
    assert!(fixture.principal().is_err());
    fixture.handshake(1, "PLAIN");
    assert!(
        fixture.principal().is_err(),
        "authentication is in progress"
    );
}

#[test]
fn correct_password_sets_connection_principal() {
    let mut fixture = Fixture::new(Readiness::Immediate);
    let plain = |user, password| credentials(Mechanism::Plain, user, password);
    let error = fixture
        .log_in(&plain("alice", "Secret"))
        .expect_err("the wrong one");
    assert_eq!(error, "Authentication failed: Invalid username or password");
    assert!(fixture.principal().is_err());
    let response = fixture.log_in(&plain("alice", "secret")).expect("let in");
    assert_eq!(response.session_lifetime_ms, 60_000);
    assert_eq!(fixture.principal(), Ok("User:alice".to_owned()));
}

#[test]
fn handshake_v0_is_followed_by_raw_sasl_messages() {
    let mut fixture = Fixture::new(Readiness::Immediate);
    fixture.handshake(0, "PLAIN");
    let response = fixture.send(Bytes::from_static(b"\0alice\0secret"));
    assert_eq!(response, Outcome::Response(Bytes::new()));
    assert_eq!(fixture.principal(), Ok("User:alice".to_owned()));

    let mut fixture = Fixture::new(Readiness::Immediate);
    fixture.handshake(0, "PLAIN");
    let response = fixture.send(Bytes::from_static(b"\0alice\0"));
    assert!(matches!(response, Outcome::Closed(_)), "{response:?}");
}

#[test]
fn deleted_scram_user_stays_connected_until_reauthentication() {
    let mut fixture = Fixture::new(Readiness::Immediate);
    let carol = credentials(SCRAM, "carol", "secret");
    let error = fixture.log_in(&carol).expect_err("unknown");
    let invalid = "Authentication failed during authentication due to invalid credentials with \
                   SASL mechanism SCRAM-SHA-256";
    assert_eq!(error, invalid);
    fixture.apply_records(&[scram_user("carol", "secret")]);
    let wrong = credentials(SCRAM, "carol", "Secret");
    assert_eq!(fixture.log_in(&wrong).expect_err("wrong"), invalid);
    fixture.log_in(&carol).expect("let in");
    assert_eq!(fixture.principal(), Ok("User:carol".to_owned()));

    let removed = RemoveUserScramCredentialRecord {
        name: "carol".into(),
        mechanism: 1,
    };
    fixture.apply_records(&[removed.into()]);
    assert_eq!(fixture.principal(), Ok("User:carol".to_owned()));
    let error = fixture.log_in(&carol).expect_err("removed");
    assert!(error.contains("re-authentication"), "{error}");
}

#[test]
fn session_expires_unless_same_user_reauthenticates() {
    let mut fixture = Fixture::new(Readiness::Immediate);
    let plain = |user| credentials(Mechanism::Plain, user, "secret");
    fixture.log_in(&plain("alice")).expect("let in");
    fixture.now.instant = fixture.now.instant + Duration::from_secs(50);
    fixture.handshake(1, "PLAIN");
    assert!(
        fixture.principal().is_err(),
        "nothing else until it is done"
    );
    let mut fixture = Fixture::new(Readiness::Immediate);
    fixture.log_in(&plain("alice")).expect("let in");
    fixture.now.instant = fixture.now.instant + Duration::from_secs(50);
    fixture.log_in(&plain("alice")).expect("let in again");
    fixture.now.instant = fixture.now.instant + Duration::from_secs(50);
    assert_eq!(fixture.principal(), Ok("User:alice".to_owned()));
    let error = fixture
        .log_in(&plain("bob"))
        .expect_err("a different principal");
    assert!(error.contains("Cannot change principals"), "{error}");

    let mut fixture = Fixture::new(Readiness::Immediate);
    fixture.log_in(&plain("alice")).expect("let in");
    fixture.apply_records(&[scram_user("alice", "secret")]);
    let error = fixture
        .log_in(&credentials(SCRAM, "alice", "secret"))
        .expect_err("a different mechanism");
    assert!(
        error.contains("not supported for re-authentication"),
        "{error}"
    );

    let mut fixture = Fixture::new(Readiness::Immediate);
    fixture.log_in(&plain("alice")).expect("let in");
    fixture.now.instant = fixture.now.instant + Duration::from_secs(61);
    let reason = fixture.principal().expect_err("too late");
    assert!(reason.contains("expired"), "{reason}");
}

#[test]
fn oauth_session_lasts_until_token_expires() {
    let mut fixture = Fixture::new(Readiness::Immediate);
    let token = |token: &str| credentials(Mechanism::OauthBearer, "", token);
    let forged = TOKEN.replace("T9oJ", "T9oK");
    let error = fixture
        .log_in(&token(&forged))
        .expect_err("not signed by it");
    assert!(error.contains("invalid_token"), "{error}");
    assert!(fixture.principal().is_err());
    let response = fixture.log_in(&token(TOKEN)).expect("let in");
    assert_eq!(response.session_lifetime_ms, 45_000);
    assert_eq!(fixture.principal(), Ok("User:alice".to_owned()));
    fixture.now.instant = fixture.now.instant + Duration::from_secs(46);
    let reason = fixture.principal().expect_err("too late");
    assert!(reason.contains("expired"), "{reason}");

    let mut fixture = Fixture::new(Readiness::Immediate);
    fixture.source.keys = "{}";
    let entropy = Arc::new(CountingEntropy(Mutex::new(0)));
    fixture.guard = SaslGuard::new(
        Arc::new(EchoPrincipal),
        entropy,
        Readiness::Immediate,
        fixture.source.clone(),
    );
    assert!(fixture.log_in(&token(TOKEN)).is_err(), "no keys, no logins");
}

#[test]
fn delegation_token_authenticates_as_owner_until_expiry() {
    let mut fixture = Fixture::new(Readiness::Immediate);
    let now = fixture.now.wall.0;
    let token = |owner: &str, id: &str, left_ms: i64| DelegationTokenRecord {
        owner: owner.into(),
        requester: owner.into(),
        token_id: id.into(),
        max_timestamp: now + 100_000,
        expiration_timestamp: now + left_ms,
        ..DelegationTokenRecord::default()
    };
    fixture.apply_records(&[
        token("User:alice", "valid", 30_000).into(),
        token("User:alice", "expired", -1).into(),
        token("Group:admins", "of-a-group", 30_000).into(),
    ]);
    let key = DelegationTokenKey::new(&token_secret());
    let with = |id: &str, is_token: bool| Credentials {
        is_token,
        ..credentials(SCRAM, id, &key.password(id).0)
    };
    for rejected in ["expired", "of-a-group", "unknown"] {
        assert!(fixture.log_in(&with(rejected, true)).is_err(), "{rejected}");
    }
    assert!(fixture.log_in(&with("valid", false)).is_err(), "no user");
    let response = fixture.log_in(&with("valid", true)).expect("let in");
    assert_eq!(response.session_lifetime_ms, 30_000);
    assert_eq!(fixture.principal(), Ok("User:alice".to_owned()));
    assert!(fixture.from.principal.token_authenticated);
    assert!(
        !fixture.from.may_request_tokens(),
        "a token cannot create another token"
    );
}

#[test]
fn every_authentication_is_reported_without_secrets() {
    let mut fixture = Fixture::new(Readiness::Immediate);
    let plain = |password| credentials(Mechanism::Plain, "alice", password);
    assert!(fixture.principal().is_err());
    fixture.handshake(1, "GSSAPI");
    assert!(fixture.log_in(&plain("Secret")).is_err());
    fixture.log_in(&plain("secret")).expect("let in");
    assert!(
        fixture
            .log_in(&credentials(SCRAM, "bob", "secret"))
            .is_err()
    );
    let reports = fixture.source.reports.lock().expect("sound").join("\n");
    let expected = "User:ANONYMOUS : it did not log in\nUser:ANONYMOUS GSSAPI: the client \
                    requested the mechanism GSSAPI, and the listener has PLAIN, SCRAM-SHA-256, \
                    OAUTHBEARER\nUser:alice PLAIN: there is no user alice, or the password is \
                    wrong\nUser:alice PLAIN: let in\nUser:alice SCRAM-SHA-256: SASL mechanism \
                    'SCRAM-SHA-256' requested by client is not supported for re-authentication of \
                    mechanism 'PLAIN'";
    assert_eq!(reports, expected);
}

#[test]
fn authentication_waits_until_broker_is_ready() {
    let mut fixture = Fixture::new(Readiness::OnReadyOutput);
    let request = SaslHandshakeRequest {
        mechanism: "PLAIN".into(),
    };
    let id = RequestId {
        connection: fixture.from.id,
        sequence: 0,
    };
    let mut out = Vec::new();
    let frame = encode_request_frame(1, &request);
    let reply = fixture
        .guard
        .handle(fixture.now, &fixture.from, id, frame, &mut out);
    assert!(matches!(reply, Reply::Later));
    // The stub node reports `Ready` when it receives `Stop`.
    fixture.guard.on(fixture.now, Event::Stop, &mut out);
    let output = out.pop().expect("an answer");
    let Output::Reply(to, reply) = output else {
        panic!("{output:?}");
    };
    assert_eq!(to, id);
    assert!(matches!(fixture.apply_reply(reply), Outcome::Response(_)));
    fixture
        .authenticate(b"\0alice\0secret".to_vec())
        .expect("let in");
    assert_eq!(fixture.principal(), Ok("User:alice".to_owned()));
}
