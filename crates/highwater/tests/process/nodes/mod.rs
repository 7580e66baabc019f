//! Test helpers that run a node as a child process and issue certificates from a test CA.

use std::fs;
use std::io::{BufRead as _, BufReader, Lines};
use std::path::PathBuf;
use std::process::{Child, ChildStderr, Command, Stdio};

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair, date_time_ymd};
use rustix::process::{Pid, Resource, Rlimit, Signal, kill_process, prlimit};

pub(crate) type Ca = CertifiedIssuer<'static, KeyPair>;

pub(crate) fn ca(name: &str) -> Ca {
    let mut params = CertificateParams::new(Vec::new()).expect("parameters");
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let common_name = rcgen::DnType::CommonName;
    params.distinguished_name.push(common_name, name);
    let key = KeyPair::generate().expect("a key");
    CertifiedIssuer::self_signed(params, key).expect("a certificate")
}

/// Returns a PEM key and certificate for `hosts` that expires at the start of the year `until`.
pub(crate) fn signed(ca: &Ca, hosts: &[&str], until: i32) -> String {
    let hosts = hosts
        .iter()
        .map(|host| (*host).to_owned())
        .collect::<Vec<_>>();
    let mut params = CertificateParams::new(hosts).expect("parameters");
    params.not_before = date_time_ymd(2000, 1, 1);
    params.not_after = date_time_ymd(until, 1, 1);
    let key = KeyPair::generate().expect("a key");
    let certificate = params.signed_by(&key, ca).expect("a certificate");
    format!("{}{}", key.serialize_pem(), certificate.pem())
}

/// Returns a PEM key and certificate whose subject has only the common name `name`.
pub(crate) fn named(ca: &Ca, name: &str) -> String {
    let mut params = CertificateParams::new(vec!["client".to_owned()]).expect("parameters");
    let common_name = rcgen::DnType::CommonName;
    params.distinguished_name = rcgen::DistinguishedName::new();
    params.distinguished_name.push(common_name, name);
    let key = KeyPair::generate().expect("a key");
    let certificate = params.signed_by(&key, ca).expect("a certificate");
    format!("{}{}", key.serialize_pem(), certificate.pem())
}

/// Returns a command for the binary, without the developer's own connection settings.
pub(crate) fn highwater() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_highwater"));
    command.env_remove("HIGHWATER_BOOTSTRAP_SERVER");
    command.env_remove("HIGHWATER_COMMAND_CONFIG");
    command
}

/// A node process and its directory. The process is killed on drop.
pub(crate) struct Node {
    dir: tempfile::TempDir,
    process: Child,
    log: Lines<BufReader<ChildStderr>>,
    pub(crate) address: String,
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

impl Node {
    /// Starts a node with the PEM key store `key_store` and extra settings, and waits until it is
    /// ready.
    pub(crate) fn start(key_store: &str, extra_settings: &str) -> Self {
        let mut node = Self::spawn(key_store, extra_settings);
        let ready = node.wait_for("is ready for clients on CLIENTS://");
        let (_, address) = ready.split_once("CLIENTS://").expect("an address");
        node.address = address.split(',').next().expect("an address").to_owned();
        node
    }

    /// Like [`Node::start`], but does not wait until the node is ready.
    pub(crate) fn spawn(key_store: &str, extra_settings: &str) -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let write = |name: &str, text: &str| {
            let path = dir.path().join(name);
            fs::write(&path, text).expect("written");
            path
        };
        let keys = write("node.pem", key_store);
        let text = format!(
            "node.id=1\n\
             listeners=CLIENTS://127.0.0.1:0\n\
             listener.security.protocol.map=CLIENTS:SSL\n\
             log.dirs={}\n\
             ssl.keystore.location={}\n\
             {}\n",
            dir.path().join("data").display(),
            keys.display(),
            extra_settings.replace("DIR", &dir.path().display().to_string()),
        );
        write("server.properties", &text);
        Self::run_in(dir)
    }

    /// Spawns a node with the `server.properties` in `dir`, without waiting until it is ready.
    pub(crate) fn run_in(dir: tempfile::TempDir) -> Self {
        Self::run_with_variables(dir, &[])
    }

    /// Like [`Node::run_in`], with additional environment variables.
    pub(crate) fn run_with_variables(dir: tempfile::TempDir, variables: &[(&str, &str)]) -> Self {
        let file = dir.path().join("server.properties");
        let mut command = highwater();
        command.arg("server").arg(file).stdin(Stdio::null());
        command.envs(variables.iter().copied());
        let mut process = command.stderr(Stdio::piped()).spawn().expect("a process");
        let log = BufReader::new(process.stderr.take().expect("piped")).lines();
        Self {
            dir,
            process,
            log,
            address: String::new(),
        }
    }

    /// Kills the process and keeps its files.
    pub(crate) fn kill(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }

    /// Starts a killed node again, without waiting until it is ready.
    pub(crate) fn restart(&mut self) {
        let placeholder = tempfile::tempdir().expect("a directory");
        let mut restarted = Self::run_in(std::mem::replace(&mut self.dir, placeholder));
        restarted.address.clone_from(&self.address);
        *self = restarted;
    }

    /// Returns the next log line that contains `text`. Panics if the log ends first.
    pub(crate) fn wait_for(&mut self, text: &str) -> String {
        let mut seen = Vec::new();
        for line in self.log.by_ref() {
            let line = line.expect("text");
            if line.contains(text) {
                return line;
            }
            seen.push(line);
        }
        panic!("no \"{text}\" in {seen:#?}");
    }

    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.process), signal).expect("a running node");
    }

    /// Sends a signal, and waits until the process has exited.
    pub(crate) fn stop(mut self, signal: Signal) {
        self.signal(signal);
        self.process.wait().expect("it exits");
    }

    pub(crate) fn open_files(&self) -> u64 {
        let descriptors = std::fs::read_dir(format!("/proc/{}/fd", self.process.id()));
        descriptors.expect("a running node").count() as u64
    }

    pub(crate) fn limit_open_files(&self, files: u64) {
        let limit = Rlimit {
            current: Some(files),
            maximum: Some(files),
        };
        prlimit(
            Some(Pid::from_child(&self.process)),
            Resource::Nofile,
            limit,
        )
        .expect("lowered");
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Runs `topic list` with the given client settings. Returns standard error on failure.
    pub(crate) fn list(&self, client: &str) -> Result<(), String> {
        self.run(client, &["topic", "list"])
    }

    pub(crate) fn run(&self, client: &str, command: &[&str]) -> Result<(), String> {
        let file = self.path("client.properties");
        fs::write(&file, client).expect("written");
        let mut process = highwater();
        process.args(["-b", &self.address, "--request-timeout", "10"]);
        process.arg("--command-config").arg(file).args(command);
        let output = process.output().expect("it runs");
        match output.status.success() {
            true => Ok(()),
            false => Err(String::from_utf8_lossy(&output.stderr).into_owned()),
        }
    }
}

/// Returns the settings of a TLS client that trusts `certificates`.
pub(crate) fn trusting(node: &Node, name: &str, certificates: &str) -> String {
    let path = node.path(name);
    fs::write(&path, certificates).expect("written");
    format!(
        "security.protocol=SSL\nssl.truststore.location={}\n",
        path.display()
    )
}

pub(crate) fn assert_rejected(outcome: Result<(), String>, expected: &str) {
    let message = outcome.expect_err("refused");
    assert!(message.contains(expected), "{message}");
}

/// Returns a free port and reserves it for a minute.
///
/// The port is left in `TIME_WAIT`, so the system assigns it to no other socket. A node can still
/// bind it, because its listeners set `SO_REUSEADDR`.
pub(crate) fn free_port() -> u16 {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("an address");
    let _client = std::net::TcpStream::connect(address).expect("a connection");
    // The side that closes first enters `TIME_WAIT`.
    drop(listener.accept().expect("a connection"));
    address.port()
}
