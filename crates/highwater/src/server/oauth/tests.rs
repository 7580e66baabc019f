//! Tests key and token requests against a local HTTP server with scripted responses.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;
use std::sync::Arc;
use std::thread::JoinHandle;

use authentication::KeySet;
use node::KeyServers as _;
use settings::{BrokerConfig, Properties};

use super::*;

/// Serves the responses in order. Returns the URL, and a thread that yields the received requests.
fn start_server(responses: Vec<(&'static str, String)>) -> (String, JoinHandle<Vec<String>>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("bound");
    let url = format!("http://{}/it", listener.local_addr().expect("an address"));
    let server_thread = std::thread::spawn(move || {
        let serve = |(status, body): (&str, String)| {
            let (mut stream, _) = listener.accept().expect("a client");
            let mut reader = BufReader::new(stream.try_clone().expect("the same"));
            let (mut request, mut length) = (String::new(), 0);
            loop {
                let mut line = String::new();
                reader.read_line(&mut line).expect("a line");
                let header = line.trim().to_lowercase();
                if let Some(value) = header.strip_prefix("content-length:") {
                    length = value.trim().parse().expect("a number");
                }
                request.push_str(&line);
                if header.is_empty() {
                    break;
                }
            }
            let mut form = vec![0; length];
            reader.read_exact(&mut form).expect("a form");
            request.push_str(&String::from_utf8(form).expect("text"));
            let length = body.len();
            write!(
                stream,
                "HTTP/1.1 {status}\r\nContent-Length: {length}\r\nConnection: close\r\nLocation: \
                 /other\r\n\r\n{body}"
            )
            .expect("sent");
            request
        };
        responses.into_iter().map(serve).collect()
    });
    (url, server_thread)
}

const JWKS_BODY: &str = r#"{"keys":[{"kty":"RSA","kid":"one","n":"AQAB","e":"AQAB"}]}"#;

fn config(keys: &str, tokens: &str) -> BrokerConfig {
    config_with(keys, tokens, "")
}

fn config_with(keys: &str, tokens: &str, extra_settings: &str) -> BrokerConfig {
    let text = format!(
        "broker.id=1\n\
         zookeeper.connect=zk:2181\n\
         listeners=SASL_PLAINTEXT://:9092\n\
         security.inter.broker.protocol=SASL_PLAINTEXT\n\
         sasl.enabled.mechanisms=OAUTHBEARER\n\
         sasl.mechanism.inter.broker.protocol=OAUTHBEARER\n\
         org.apache.kafka.sasl.oauthbearer.allowed.urls={keys},{tokens}\n\
         sasl.oauthbearer.jwks.endpoint.url={keys}\n\
         sasl.oauthbearer.token.endpoint.url={tokens}\n\
         sasl.oauthbearer.expected.audience=kafka\n\
         sasl.oauthbearer.expected.issuer=https://login\n\
         sasl.oauthbearer.header.urlencode=true\n\
         listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule \
         required;\n\
         sasl.oauthbearer.client.credentials.client.id=node 1\n\
         sasl.oauthbearer.client.credentials.client.secret=hunter2\n\
         sasl.oauthbearer.scope=kafka all\n\
         sasl.login.retry.backoff.ms=7\n\
         sasl.login.retry.backoff.max.ms=20\n\
         sasl.oauthbearer.jwks.endpoint.refresh.ms=70000\n\
         sasl.oauthbearer.jwks.endpoint.retry.backoff.ms=3\n\
         sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms=5\n\
         {extra_settings}"
    );
    let properties = Properties::parse(&text).expect("properties");
    let (config, _) = BrokerConfig::from_properties(&properties, "box").expect("settings");
    config
}

#[test]
fn keys_are_fetched_from_url_and_errors_are_reported() {
    let responses = vec![
        ("200 OK", JWKS_BODY.to_owned()),
        ("302 Found", String::new()),
        ("200 OK", "{}".to_owned()),
    ];
    let (url, server_thread) = start_server(responses);
    let config = config(&url, "http://127.0.0.1:1/unused");
    let tokens = config.sasl["SASL_PLAINTEXT"]
        .tokens
        .clone()
        .expect("tokens");
    let endpoint = tokens.keys;
    let fetched = KeySetCache::default();
    fetched.preload(&config);
    let [first, second] = [(); 2].map(|()| fetched.cached_keys(&endpoint).expect("keys"));
    assert_eq!(Ok(&*first), KeySet::parse(JWKS_BODY.as_bytes()).as_ref());
    assert!(Arc::ptr_eq(&first, &second), "parsed once");
    for reason in ["302", "no RSA, EC or Ed25519"] {
        let other = KeySetCache::default();
        other.preload(&config);
        let error = other.cached_keys(&endpoint).expect_err(reason);
        assert!(error.contains(reason), "{error}");
    }
    let requests = server_thread.join().expect("it served");
    assert!(requests[0].starts_with("GET /it HTTP/1.1"), "{requests:?}");
}

#[test]
fn key_sets_with_same_url_but_different_settings_are_cached_separately() {
    let (url, server_thread) = start_server(vec![("200 OK", JWKS_BODY.to_owned()); 2]);
    let fetched = KeySetCache::default();
    let sources = [80_000, 90_000].map(|refresh| {
        let refresh = format!("sasl.oauthbearer.jwks.endpoint.refresh.ms={refresh}");
        let config = config_with(&url, "http://127.0.0.1:1/unused", &refresh);
        fetched.preload(&config);
        config.sasl["SASL_PLAINTEXT"]
            .tokens
            .clone()
            .expect("tokens")
            .keys
    });
    server_thread.join().expect("it served");
    assert!(
        sources
            .iter()
            .all(|source| fetched.cached_keys(source).is_ok())
    );
}

#[test]
fn key_file_is_cached_with_background_refresh() {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(file.path(), JWKS_BODY).expect("written");
    let source = settings::SigningKeys::File(file.path().to_owned());
    let fetched = KeySetCache::default();
    assert!(fetched.cached_keys(&source).is_ok());
    file.close().expect("deleted");
    let deadline = Instant::now() + Duration::from_secs(120);
    while fetched.cached_keys(&source).is_ok() {
        assert!(Instant::now() < deadline, "the keys are never revoked");
        std::thread::park_timeout(Duration::from_millis(20));
    }
}

#[test]
fn token_is_fetched_with_client_credentials() {
    // {"alg":"none"} and {"exp":4102444800}. A node does not verify its own token's signature.
    let token = "eyJhbGciOiJub25lIn0.eyJleHAiOjQxMDI0NDQ4MDB9.";
    let response = format!("{{\"access_token\":\"{token}\"}}");
    let error_body = "{\"error\":\"invalid_client\"}".to_owned();
    let (url, server_thread) =
        start_server(vec![("401 Unauthorized", error_body), ("200 OK", response)]);
    let config = config("http://127.0.0.1:1/unused", &url);
    let endpoint = config.sasl["SASL_PLAINTEXT"].token_endpoint.clone();
    let endpoint = endpoint.expect("an endpoint");
    let error = tokens::fetch(&endpoint).expect_err("refused");
    assert!(error.contains("invalid_client"), "{error}");
    let fetched = tokens::fetch(&endpoint).expect("a token");
    assert_eq!(fetched.value.0, token);
    let remaining = fetched.expires_in;
    assert!(remaining > Duration::from_secs(3600), "{remaining:?}");
    let requests = server_thread.join().expect("it served");
    let form = "grant_type=client_credentials&scope=kafka+all";
    let encoded = form.replace('+', "%20");
    assert!(
        requests[1].ends_with(form) || requests[1].ends_with(&encoded),
        "{requests:?}"
    );
    // "node+1:hunter2"
    assert!(
        requests[1].contains("Basic bm9kZSsxOmh1bnRlcjI="),
        "{requests:?}"
    );
}

#[test]
fn unresponsive_server_is_retried_with_exponential_backoff() {
    // Accepts connections but never responds.
    let silent = TcpListener::bind("127.0.0.1:0").expect("bound");
    let url = format!("http://{}/it", silent.local_addr().expect("an address"));
    let config = config_with(
        "http://127.0.0.1:1/unused",
        &url,
        "sasl.login.read.timeout.ms=100",
    );
    let sasl = &config.sasl["SASL_PLAINTEXT"];
    let endpoint = sasl.token_endpoint.as_ref().expect("an endpoint");
    assert!(tokens::fetch(endpoint).is_err());
    let pauses = |server: &AuthorizationServer| {
        let mut backoff = Backoff::new(server);
        [(); 4].map(|()| {
            backoff
                .record_failure(server, "a token", "it is silent")
                .as_millis()
        })
    };
    assert_eq!(pauses(&endpoint.server), [7, 14, 20, 20]);
    let tokens = sasl.tokens.as_ref().expect("tokens");
    let settings::SigningKeys::Endpoint(keys) = &tokens.keys else {
        panic!("no endpoint");
    };
    assert_eq!(pauses(&keys.server), [3, 5, 5, 5]);
    assert_eq!(keys.refresh, Duration::from_secs(70));
}

#[test]
fn token_request_fails_after_connect_timeout() {
    // The kernel ignores new connections while the listen backlog is full.
    let full = TcpListener::bind("127.0.0.1:0").expect("bound");
    rustix::net::listen(&full, 0).expect("a queue of one");
    let address = full.local_addr().expect("an address");
    let _queued = std::net::TcpStream::connect(address).expect("connected");
    let url = format!("http://{address}/it");
    let config = config_with(
        "http://127.0.0.1:1/unused",
        &url,
        "sasl.login.connect.timeout.ms=50",
    );
    let endpoint = config.sasl["SASL_PLAINTEXT"].token_endpoint.as_ref();
    let error = tokens::fetch(endpoint.expect("an endpoint")).expect_err("no connection");
    assert!(error.contains("no connection within 50 ms"), "{error}");
}

#[test]
fn refresh_interval_of_zero_is_raised_to_one_second() {
    let (url, server_thread) = start_server(vec![("200 OK", JWKS_BODY.to_owned())]);
    let config = config_with(&url, &url, "sasl.oauthbearer.jwks.endpoint.refresh.ms=0");
    let tokens = config.sasl["SASL_PLAINTEXT"].tokens.as_ref();
    let delay = keys::Refresher::new(&tokens.expect("tokens").keys).refresh();
    assert_eq!(delay, std::time::Duration::from_secs(1));
    server_thread.join().expect("it served");
}
