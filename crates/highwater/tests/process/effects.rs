//! Tests settings whose effect is visible outside the process: on client connections, and in
//! requests to ZooKeeper.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use serde_json::Value;

use crate::nodes::Node;
use crate::polling::TIMEOUT;

/// A child process that is killed on drop.
struct ChildGuard(Child);

impl Drop for ChildGuard {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn start(command: &mut Command) -> ChildGuard {
    let piped = command.stdin(Stdio::null()).stdout(Stdio::piped());
    ChildGuard(piped.stderr(Stdio::piped()).spawn().expect("a process"))
}

fn highwater() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_highwater"));
    command.env_remove("HIGHWATER_COMMAND_CONFIG");
    command
}

/// Starts a single broker with the given settings, and returns it with its address.
fn start_dev_broker(directory: &Path, settings: &[&str]) -> (ChildGuard, String) {
    let mut command = highwater();
    command.args(["dev", "--brokers", "1", "--port", "0", "-o", "json"]);
    command.arg("--data").arg(directory);
    for setting in settings {
        command.args(["--override", setting]);
    }
    let mut running = start(&mut command);
    let stdout = running.0.stdout.take().expect("piped");
    let mut line = String::new();
    BufReader::new(stdout).read_line(&mut line).expect("a line");
    let described: Value = serde_json::from_str(&line).expect("JSON");
    let address = described["bootstrap_servers"].as_str().expect("an address");
    let address = address.to_owned();
    (running, address)
}

/// Returns whether the broker responds to an ApiVersions request of about 1,500 bytes.
fn responds_to_large_request(address: &str) -> bool {
    let mut stream = TcpStream::connect(address).expect("it listens");
    let client = [b'c'; 1500];
    let mut request = vec![0, 18, 0, 0, 0, 0, 0, 1];
    request.extend(1500_u16.to_be_bytes());
    request.extend(client);
    let length = u32::try_from(request.len()).expect("short");
    stream.write_all(&length.to_be_bytes()).expect("sent");
    // The connection may be closed before everything is sent.
    let _ = stream.write_all(&request);
    stream.read_exact(&mut [0; 4]).is_ok()
}

#[test]
fn request_above_max_bytes_is_rejected() {
    for (settings, expects_response) in
        [(&[][..], true), (&["socket.request.max.bytes=1000"], false)]
    {
        let directory = tempfile::tempdir().expect("a directory");
        let (_running, address) = start_dev_broker(directory.path(), settings);
        assert_eq!(
            responds_to_large_request(&address),
            expects_response,
            "{settings:?}"
        );
    }
}

#[test]
fn idle_connection_is_closed_after_max_idle_time() {
    let directory = tempfile::tempdir().expect("a directory");
    let (_running, address) = start_dev_broker(directory.path(), &["connections.max.idle.ms=300"]);
    let mut stream = TcpStream::connect(&address).expect("it listens");
    // The default idle timeout is ten minutes.
    stream.set_read_timeout(Some(TIMEOUT)).expect("a socket");
    assert_eq!(stream.read(&mut [0; 1]).expect("closed cleanly"), 0);
}

#[test]
fn broker_responds_without_idle_timeout() {
    let settings = "listener.security.protocol.map=CLIENTS:PLAINTEXT\nconnections.max.idle.ms=-1";
    assert_eq!(Node::start("", settings).list(""), Ok(()));
}

/// The version that the fake ZooKeeper reports for `/brokers/seqid`.
const SEQUENCE_VERSION: i32 = 5;

fn read_frame(stream: &mut TcpStream) -> std::io::Result<Vec<u8>> {
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let mut frame = vec![0; usize::try_from(u32::from_be_bytes(length)).expect("small")];
    stream.read_exact(&mut frame)?;
    Ok(frame)
}

/// Acts as a ZooKeeper server on which only setting `/brokers/seqid` succeeds.
fn serve_fake_zookeeper(mut stream: TcpStream) -> std::io::Result<()> {
    const MULTI_OPCODE: i32 = 14;
    const SET_DATA_OPCODE: i32 = 5;
    const NO_NODE: i32 = -101;
    let number = |frame: &[u8], at: usize| {
        let bytes = frame.get(at..at + 4).and_then(|it| it.first_chunk());
        bytes.copied().map_or(0, i32::from_be_bytes)
    };
    let send = |stream: &mut TcpStream, frame: Vec<u8>| {
        let length = u32::try_from(frame.len()).expect("short").to_be_bytes();
        stream.write_all(&[&length[..], &frame].concat())
    };
    read_frame(&mut stream)?;
    // The connect response: protocol version, timeout, session ID and password.
    let session = [[0, 0, 0, 0], [0, 0, 0x17, 0x70], [0; 4], [0, 0, 0, 77]];
    let password = [&16_u32.to_be_bytes()[..], &[1; 16]].concat();
    send(&mut stream, [session.concat(), password].concat())?;
    loop {
        let request = read_frame(&mut stream)?;
        let (xid, kind, first) = (
            number(&request, 0),
            number(&request, 4),
            number(&request, 8),
        );
        let is_set = kind == MULTI_OPCODE && first == SET_DATA_OPCODE;
        let mut response = [&xid.to_be_bytes()[..], &[0; 8]].concat();
        response.extend(if is_set { 0 } else { NO_NODE }.to_be_bytes());
        if is_set {
            response.extend([0, 0, 0, 5, 0, 0, 0, 0, 0]);
            response.extend([0; 32]);
            response.extend(SEQUENCE_VERSION.to_be_bytes());
            response.extend([0; 32]);
            response.extend([255, 255, 255, 255, 1, 255, 255, 255, 255]);
        }
        send(&mut stream, response)?;
    }
}

#[test]
fn generated_broker_id_is_above_reserved_range() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("bound");
    let address = listener.local_addr().expect("bound");
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            std::thread::spawn(move || serve_fake_zookeeper(stream));
        }
    });
    for (line, message) in [
        ("", "broker ID 1005"),
        ("reserved.broker.max.id=2000", "broker ID 2005"),
        ("broker.id.generation.enable=false", "broker.id is missing"),
    ] {
        let directory = tempfile::tempdir().expect("a directory");
        let file = directory.path().join("server.properties");
        let logs = directory.path().join("logs");
        let text = format!(
            "zookeeper.connect={address}\nlisteners=PLAINTEXT://127.0.0.1:0\nlog.dirs={}\n{line}\n",
            logs.display()
        );
        std::fs::write(&file, text).expect("written");
        let mut running = start(highwater().arg("server").arg(&file));
        let stderr = running.0.stderr.take().expect("piped");
        let mut lines = BufReader::new(stderr).lines().map_while(Result::ok);
        assert!(
            lines.any(|line| line.contains(message)),
            "{line}: {message}"
        );
    }
}

const CA_CERTIFICATE: &str = "\
-----BEGIN CERTIFICATE-----
MIIBfzCCASWgAwIBAgIUVV3gKJmfRkVHy1rOK9krN08QEJ0wCgYIKoZIzj0EAwIw
FDESMBAGA1UEAwwJYXV0aG9yaXR5MCAXDTI2MTIyMjIyMTk1MVoYDzIxMjYxMTI4
MjIxOTUxWjAUMRIwEAYDVQQDDAlhdXRob3JpdHkwWTATBgcqhkjOPQIBBggqhkjO
PQMBBwNCAATUtaAz3EE2kX0E05H2tfRJD0BMQvIPMLjsPX4khpZtxInrutrFmoCG
Wtkg7e291riuBUYxqaCZX2s+mORdF5Luo1MwUTAdBgNVHQ4EFgQUnLCAqKLB/aGH
bqXx6hyAklbvKI8wHwYDVR0jBBgwFoAUnLCAqKLB/aGHbqXx6hyAklbvKI8wDwYD
VR0TAQH/BAUwAwEB/zAKBggqhkjOPQQDAgNIADBFAiBxIuOV19ug6qxIkixXNHQo
fpkuS22p1GwI37JzafXNLgIhAP8zKuR07+0tHnyjajJJo4lIfoDkmp8g1zOAx4y6
HP+d
-----END CERTIFICATE-----
";

#[test]
fn zookeeper_client_offers_only_enabled_tls_versions() {
    const TLS_1_2: [u8; 2] = [3, 3];
    const TLS_1_3: [u8; 2] = [3, 4];
    for (line, versions) in [
        ("", &[TLS_1_3, TLS_1_2][..]),
        ("zookeeper.ssl.enabled.protocols=TLSv1.3", &[TLS_1_3]),
        ("zookeeper.ssl.enabled.protocols=TLSv1.2", &[TLS_1_2]),
    ] {
        let listener = TcpListener::bind("127.0.0.1:0").expect("bound");
        let address = listener.local_addr().expect("bound");
        let directory = tempfile::tempdir().expect("a directory");
        let trust = directory.path().join("trust.pem");
        std::fs::write(&trust, CA_CERTIFICATE).expect("written");
        let file = directory.path().join("server.properties");
        let text = format!(
            "broker.id=1\n\
             zookeeper.connect={address}\n\
             zookeeper.ssl.client.enable=true\n\
             zookeeper.ssl.truststore.location={}\n\
             listeners=PLAINTEXT://127.0.0.1:0\n\
             log.dirs={}\n\
             {line}\n",
            trust.display(),
            directory.path().join("logs").display()
        );
        std::fs::write(&file, text).expect("written");
        let mut command = highwater();
        command.arg("server").arg(&file);
        let _running = ChildGuard(command.stdin(Stdio::null()).spawn().expect("a process"));
        let (mut stream, _) = listener.accept().expect("it connects");
        // A TLS record header has a type, a version and a length.
        let mut header = [0; 5];
        stream.read_exact(&mut header).expect("a record");
        let length = u16::from_be_bytes([header[3], header[4]]);
        let mut hello = vec![0; usize::from(length)];
        stream.read_exact(&mut hello).expect("a ClientHello");
        // The `supported_versions` extension (43): its length, the list length, and the list.
        let bytes = u8::try_from(versions.len() * 2).expect("few");
        let extension = [&[0, 43, 0, bytes + 1, bytes][..], &versions.concat()].concat();
        let has = hello.windows(extension.len()).any(|it| it == extension);
        assert!(has, "{line}: {extension:?} is not in {hello:?}");
    }
}
