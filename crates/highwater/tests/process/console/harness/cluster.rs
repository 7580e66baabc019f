//! Runs `highwater dev`, and other commands against it.

use std::fs;
use std::io::{BufRead as _, BufReader, Lines, Write as _};
use std::path::PathBuf;
use std::process::{Child, ChildStdout, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use super::{Browser, wait_until};
use crate::nodes::highwater;
use crate::polling::wait_for_logs;

pub(crate) const AUTHORIZER: &str =
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

/// Returns the password of a test user.
pub(crate) fn password(user: &str) -> String {
    format!("{user}-password")
}

/// A long-running command, which is stopped on drop.
pub(crate) struct Process {
    child: Child,
    output: Lines<BufReader<ChildStdout>>,
}

impl Process {
    pub(crate) fn spawn(command: &mut Command) -> Self {
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().expect("a process");
        let output = BufReader::new(child.stdout.take().expect("piped")).lines();
        Self { child, output }
    }

    /// Returns the next line of standard output that contains `text`.
    pub(crate) fn read_line(&mut self, text: &str) -> String {
        let mut lines = self.output.by_ref().map_while(Result::ok);
        let line = lines.find(|line| line.contains(text));
        line.unwrap_or_else(|| panic!("the process exited without printing {text}"))
    }

    pub(crate) fn read_json(&mut self) -> Value {
        serde_json::from_str(&self.read_line("")).expect("JSON")
    }

    pub(crate) fn press_enter(&mut self) {
        writeln!(self.child.stdin.as_mut().expect("piped")).expect("written");
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = kill_process(Pid::from_child(&self.child), Signal::TERM);
        let _ = self.child.wait();
    }
}

/// A development cluster with its console.
pub(crate) struct TestCluster {
    /// Pressing Enter restarts the brokers that have exited.
    pub(crate) process: Process,
    /// The output of `highwater dev -o json`.
    pub(crate) details: Value,
}

impl TestCluster {
    /// Starts a plaintext cluster. `settings` are `KEY=VALUE` pairs for all brokers.
    pub(crate) fn start(brokers: u16, settings: &[&str]) -> Self {
        Self::start_with_options(brokers, &[], settings)
    }

    /// Starts a SASL_SSL cluster with an authorizer and the super user `admin`.
    pub(crate) fn start_secure(brokers: u16, settings: &[&str]) -> Self {
        let security = [AUTHORIZER, "super.users=User:admin;User:node"];
        Self::start_with_options(brokers, &["--secure"], &[&security, settings].concat())
    }

    fn start_with_options(brokers: u16, options: &[&str], settings: &[&str]) -> Self {
        let mut command = highwater();
        command.args(["dev", "--port", "0", "--console-port", "0", "-o", "json"]);
        command
            .args(["--brokers", &brokers.to_string()])
            .args(options);
        for setting in ["offsets.topic.num.partitions=3"].iter().chain(settings) {
            command.args(["--override", setting]);
        }
        let mut process = Process::spawn(&mut command);
        let details = process.read_json();
        Self { process, details }
    }

    fn detail(&self, key: &str) -> &str {
        self.details[key].as_str().expect(key)
    }

    pub(crate) fn bootstrap(&self) -> &str {
        self.detail("bootstrap_servers")
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        PathBuf::from(self.detail("directory")).join(name)
    }

    /// Returns a browser that has not signed in, which is sufficient for a plaintext cluster.
    pub(crate) fn browser(&self) -> Browser {
        Browser::new(self.detail("console"))
    }

    /// Signs in as `admin`, or as a user from [`Self::add_user`].
    pub(crate) fn sign_in(&self, user: &str) -> Browser {
        let browser = self.browser();
        browser
            .sign_in(user, &self.password(user))
            .assert_status(303);
        browser
    }

    pub(crate) fn password(&self, user: &str) -> String {
        if user != "admin" {
            return password(user);
        }
        let settings = fs::read_to_string(self.detail("command_config")).expect("a file");
        let (_, rest) = settings.split_once("password=\"").expect("a password");
        rest.split('"').next().expect("a password").to_owned()
    }

    /// Adds a SCRAM user without ACLs.
    pub(crate) fn add_user(&self, user: &str) {
        self.run_with_input(&["user", "add", user], password(user).as_bytes());
        let name = Value::from(user).to_string();
        for broker in self.details["brokers"].as_array().expect("brokers") {
            let address = broker["address"].as_str().expect("an address");
            wait_until("the user is listed", || {
                let users = self.json(&["user", "list", "-b", address]);
                users.to_string().contains(&name)
            });
        }
    }

    /// Sends a signal to the process that the broker was first started as.
    pub(crate) fn signal_broker(&self, id: usize, signal: Signal) {
        let process = self.details["brokers"][id - 1]["process"].as_i64();
        let process = process.and_then(|it| Pid::from_raw(it.try_into().ok()?));
        kill_process(process.expect("a broker"), signal).expect("a running broker");
    }

    /// Returns a command that connects to this cluster with all permissions.
    pub(crate) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = highwater();
        command.env("HIGHWATER_BOOTSTRAP_SERVER", self.bootstrap());
        if let Some(file) = self.details["command_config"].as_str() {
            command.env("HIGHWATER_COMMAND_CONFIG", file);
        }
        command.args(arguments);
        command
    }

    /// Runs a command that must succeed, and returns its standard output. After `topic create`,
    /// waits until the leaders have created their logs.
    #[track_caller]
    pub(crate) fn run(&self, arguments: &[&str]) -> String {
        self.run_with_input(arguments, b"")
    }

    #[track_caller]
    pub(crate) fn run_with_input(&self, arguments: &[&str], input: &[u8]) -> String {
        let file = tempfile::NamedTempFile::new().expect("a file");
        fs::write(&file, input).expect("written");
        let mut command = self.command(arguments);
        command.stdin(file.reopen().expect("a file"));
        let output = command.output().expect("a process");
        assert!(output.status.success(), "{arguments:?}: {output:?}");
        if let ["topic", "create", topic, ..] = arguments {
            wait_for_logs(self.command(&[]), topic);
        }
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    /// Runs a command with `-o json`, and parses its output regardless of the exit code.
    #[track_caller]
    pub(crate) fn json(&self, arguments: &[&str]) -> Value {
        let output = self.command(&["-o", "json"]).args(arguments).output();
        let output = output.expect("a process");
        match serde_json::from_slice(&output.stdout) {
            Ok(value) => value,
            Err(error) => panic!("{arguments:?}: {error}: {output:?}"),
        }
    }
}
