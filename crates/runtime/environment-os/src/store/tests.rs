//! Tests of the clients against a scripted HTTP server, and of the directory store's files. The
//! contract test in the `conformance` crate covers the requests against a real S3 server.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::thread;

use bytes::Bytes;
use codec::{FileRange, Frame, Piece};
use environment::{Disk as _, OpenMode};
use settings::{BrokerConfig, Properties};

use super::*;
use crate::OsDisk;

const TIMEOUT: Duration = Duration::from_secs(60);
const S3: &str = "highwater.remote.url=s3://logs/a\n\
                  highwater.remote.access.key.id=KEYID\n\
                  highwater.remote.secret.access.key=hunter2";

fn config(text: &str) -> ObjectStoreConfig {
    let text = format!("remote.log.storage.system.enable=true\n{text}");
    let properties = Properties::parse(&text).expect("well formed");
    let (config, _) = BrokerConfig::from_properties(&properties, "box").expect("valid");
    config.object_store.expect("a store")
}

/// Reads a request, and returns its head.
fn read_request(stream: &TcpStream) -> String {
    let (mut reader, mut head) = (BufReader::new(stream), String::new());
    while reader.read_line(&mut head).is_ok_and(|count| count > 2) {}
    let length = head
        .lines()
        .find_map(|it| it.strip_prefix("content-length: "));
    let length = length.map_or(0, |length| length.parse().expect("a number"));
    let _ = std::io::copy(&mut reader.take(length), &mut std::io::sink());
    head
}

/// Executes a request against a server that responds with the status and body that `respond`
/// returns for the head of each HTTP request. Returns the result and those heads.
fn exchange(
    settings: &str,
    variables: &[(&str, &str)],
    request: StoreRequest,
    respond: impl Fn(&str) -> (&'static str, &'static str) + Send,
) -> (Result<StoreResponse>, Vec<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("bound");
    let config = config(&format!(
        "{settings}\nhighwater.remote.endpoint=http://{address}"
    ));
    let variable = |name: &str| Some(variables.iter().find(|it| it.0 == name)?.1.to_owned());
    let store = OsStore::open(&config, &variable).expect("opens");
    thread::scope(|scope| {
        let server = scope.spawn(move || {
            let streams = listener.incoming().flatten();
            let requests = streams.map(|stream| (read_request(&stream), stream));
            let heads = requests
                .take_while(|it| it.0 != "stop")
                .map(|(head, mut stream)| {
                    let (status, body) = respond(&head);
                    let headers = format!("connection: close\r\ncontent-length: {}", body.len());
                    let _ = write!(
                        stream,
                        "HTTP/1.1 {status}\r\netag: e\r\n{headers}\r\n\r\n{body}"
                    );
                    head
                });
            heads.collect()
        });
        let result = store.call(request, TIMEOUT);
        let stop = TcpStream::connect(address).and_then(|mut it| it.write_all(b"stop"));
        stop.expect("listening");
        (result, server.join().expect("no panic"))
    })
}

fn put(body: impl Into<Frame>) -> StoreRequest {
    StoreRequest::Put {
        key: "t.1_-/0/x.log".into(),
        body: body.into(),
        max_bytes_per_second: None,
    }
}

fn get() -> StoreRequest {
    let (key, range) = ("x".into(), 0..1);
    StoreRequest::Get { key, range }
}

/// Returns the head of the only request that an upload sends.
fn upload_head(settings: &str, variables: &[(&str, &str)]) -> String {
    let (result, heads) = exchange(settings, variables, put(Bytes::new()), |_| ("200 OK", ""));
    assert_eq!((result, heads.len()), (Ok(StoreResponse::Done), 1));
    heads.concat()
}

#[test]
fn s3_request_is_signed_for_the_configured_key_and_region() {
    let settings = format!("{S3}\nhighwater.remote.region=eu-north-1");
    let head = upload_head(&settings, &[("AWS_ACCESS_KEY_ID", "OTHER")]);
    assert!(head.starts_with("PUT /logs/a/t.1_-/0/x.log "), "{head}");
    assert!(
        head.contains("Credential=KEYID/") && head.contains("/eu-north-1/s3/"),
        "{head}"
    );
}

#[test]
fn path_style_selects_where_the_bucket_is_named() {
    let endpoint = |extra: &str| match config(&format!("{S3}\n{extra}")).backend {
        StoreBackend::S3(bucket) => connect::s3_endpoint(&bucket),
        other => panic!("{other:?}"),
    };
    let (custom, off) = (
        "highwater.remote.endpoint=https://",
        "highwater.remote.path.style=false",
    );
    for (extra, url, is_virtual_hosted) in [
        (format!("{custom}s3.test"), "https://s3.test", false),
        (
            format!("{custom}s3.test\n{off}"),
            "https://logs.s3.test",
            true,
        ),
        (
            format!("{custom}127.0.0.1:1\n{off}"),
            "https://127.0.0.1:1",
            false,
        ),
    ] {
        assert_eq!(endpoint(&extra), (Some(url.into()), is_virtual_hosted));
    }
    assert_eq!(endpoint(""), (None, true));
    assert_eq!(endpoint("highwater.remote.url=s3://a.b"), (None, false));
}

#[test]
fn environment_credentials_must_be_complete() {
    let source = "highwater.remote.credentials=environment\nhighwater.remote.azure.account.name=a";
    let variables = [
        ("AWS_ACCESS_KEY_ID", "FROMENV"),
        ("AWS_SECRET_ACCESS_KEY", "hunter2"),
        ("AWS_SESSION_TOKEN", "token"),
    ];
    let head = upload_head(
        &format!("{source}\nhighwater.remote.url=s3://logs"),
        &variables,
    );
    assert!(head.contains("Credential=FROMENV/"), "{head}");
    assert!(head.contains("x-amz-security-token: token"), "{head}");
    let incomplete = |name: &str| name.ends_with("_ID").then(|| "id".to_owned());
    for (scheme, remedy) in [
        ("s3", "Set AWS_"),
        ("gs", "Set GOOGLE_"),
        ("az", "Set AZURE_"),
    ] {
        let config = config(&format!("{source}\nhighwater.remote.url={scheme}://logs"));
        let error = OsStore::open(&config, &incomplete).expect_err("no credentials");
        assert!(error.contains(remedy), "{error}");
    }
}

#[test]
fn azure_request_is_signed_with_the_account_key() {
    let settings = "highwater.remote.url=az://logs\n\
                    highwater.remote.azure.account.name=acme\n\
                    highwater.remote.azure.account.key=";
    let head = upload_head(&format!("{settings}aHVudGVyMg=="), &[]);
    assert!(head.starts_with("PUT /logs/t.1_-/0/x.log "), "{head}");
    assert!(head.contains("authorization: SharedKey acme:"), "{head}");
    let error = OsStore::open(&config(&format!("{settings}hunter!")), &|_| None);
    assert!(error.expect_err("malformed").contains("Base64"));
}

#[test]
fn gcs_request_carries_a_token_signed_with_the_key_file() {
    let file = tempfile::NamedTempFile::new().expect("a file");
    let path = file.path().display();
    let settings = format!("highwater.remote.url=gs://logs\nhighwater.remote.gcs.key.file={path}");
    std::fs::write(&file, "\"hunter2\"").expect("written");
    let error = OsStore::open(&config(&settings), &|_| None).expect_err("malformed");
    assert!(
        error.contains("JSON key file") && !error.contains("hunter2"),
        "{error}"
    );
    let key = include_str!("../../../../security/tls/tests/data/chains/rsa.key");
    let key = format!(r#"{{"private_key": {key:?}, "private_key_id": "1", "client_email": "a"}}"#);
    std::fs::write(&file, key).expect("written");
    let head = upload_head(&settings, &[]);
    assert!(head.starts_with("PUT /logs/"), "{head}");
    assert!(head.contains("authorization: Bearer ey"), "{head}");
}

#[test]
fn errors_are_not_retried_and_do_not_repeat_credentials() {
    const DENIED: &str = "<Error><Code>ExpiredToken</Code><Message>KEYID\nexpired</Message>\
                          <Token-0>hunter3</Token-0></Error>";
    let denied = StoreError::Denied("HTTP 400 Bad Request: ExpiredToken: [hidden] expired".into());
    let unavailable = StoreError::Failed("HTTP 503 Service Unavailable".into());
    let redirected = StoreError::Failed("HTTP 307 Temporary Redirect".into());
    for (response, expected) in [
        (("400 Bad Request", DENIED), denied),
        (("503 Service Unavailable", "hunter2"), unavailable),
        (
            ("307 Temporary Redirect\r\nlocation: /other", ""),
            redirected,
        ),
    ] {
        let (result, heads) = exchange(S3, &[], get(), |_| response);
        assert_eq!((result, heads.len()), (Err(expected), 1));
    }
}

#[test]
fn status_404_from_an_unrelated_server_is_not_a_missing_object() {
    let (result, _) = exchange(S3, &[], get(), |_| ("404 Not Found", "<html></html>"));
    assert_eq!(result, Err(StoreError::Failed("HTTP 404 Not Found".into())));
}

#[test]
fn failed_multipart_upload_is_aborted() {
    let body = Bytes::from(vec![0; 6 << 20]);
    let (result, heads) = exchange(S3, &[], put(body), |head| match head.split(' ').next() {
        Some("POST") => ("200 OK", "<Result><UploadId>u1</UploadId></Result>"),
        Some("PUT") => ("500 Internal Server Error", ""),
        _ => ("204 No Content", ""),
    });
    assert!(matches!(result, Err(StoreError::Failed(_))), "{result:?}");
    let abort = "DELETE /logs/a/t.1_-/0/x.log?uploadId=u1 ";
    assert!(heads.iter().any(|it| it.starts_with(abort)), "{heads:?}");
}

#[test]
fn unresponsive_server_causes_a_timeout() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("bound");
    let config = config(&format!("{S3}\nhighwater.remote.endpoint=http://{address}"));
    let store = OsStore::open(&config, &|_| None).expect("opens");
    for request in [get(), put(Bytes::new()), put(Bytes::from(vec![0; 6 << 20]))] {
        let result = store.call(request, Duration::from_millis(20));
        assert_eq!(result, Err(StoreError::TimedOut));
    }
}

#[tokio::test(start_paused = true)]
async fn rate_limit_delays_each_part() {
    let start = tokio::time::Instant::now();
    let mut body = Body::new(Bytes::from(vec![0; 11 << 20]).into(), Some(1 << 20));
    let mut seconds = Vec::new();
    while body.has_remaining() {
        body.next_part(TIMEOUT).await.expect("in memory");
        seconds.push(start.elapsed().as_secs());
    }
    body.wait_for_quota().await;
    seconds.push(start.elapsed().as_secs());
    assert_eq!(seconds, [0, 5, 10, 11]);
}

#[test]
fn directory_store_leaves_no_files_behind_and_stays_inside_its_root() {
    let parent = tempfile::tempdir().expect("a directory");
    let (root, outside) = (parent.path().join("root"), parent.path().join("outside"));
    let staging = root.join(".highwater-uploads");
    std::fs::create_dir_all(&staging).expect("created");
    let abandoned = std::fs::File::create(staging.join("abandoned"));
    abandoned
        .and_then(|it| it.set_modified(std::time::UNIX_EPOCH))
        .expect("created");
    let config = config(&format!("highwater.remote.url=file://{}", root.display()));
    let store = OsStore::open(&config, &|_| None).expect("opens");
    let delete = |key: &str| store.call(StoreRequest::Delete { key: key.into() }, TIMEOUT);

    let unreadable = Piece::File(FileRange {
        source: OsDisk.open(&outside, OpenMode::Create).expect("created"),
        position: 0,
        len: 1,
    });
    let pieces = vec![unreadable];
    assert!(store.call(put(Frame { pieces }), TIMEOUT).is_err());
    assert!(delete("../outside").is_err() && outside.exists());
    store.call(put(Bytes::from("x")), TIMEOUT).expect("stored");
    assert_eq!(
        std::fs::read(root.join("t.1_-/0/x.log")).expect("a file"),
        b"x"
    );
    delete("t.1_-/0/x.log").expect("deleted");
    let count = |path| std::fs::read_dir(path).expect("a directory").count();
    assert_eq!((count(&root), count(&staging)), (1, 0));
}
