//! Starts, monitors and stops the broker processes of `highwater dev`.

use std::fmt;
use std::fs::File;
use std::io;
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};

use super::layout::{BrokerLayout, Layout};
use crate::cli::Failure;
use crate::cli::failure::FAILED;

/// Time allowed for a graceful shutdown before the brokers are killed.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// A broker and its process, which is `None` after it has exited.
#[derive(Debug)]
struct Node {
    layout: BrokerLayout,
    process: Option<Child>,
}

pub(super) struct RunningBroker {
    pub(super) id: u16,
    pub(super) port: u16,
    pub(super) process_id: u32,
}

impl Node {
    fn running(&self) -> Option<RunningBroker> {
        Some(RunningBroker {
            id: self.layout.id,
            port: self.layout.port,
            process_id: self.process.as_ref()?.id(),
        })
    }
}

#[derive(Debug)]
pub(super) struct Nodes(Vec<Node>);

#[derive(Debug)]
pub(super) struct ExitedBroker {
    layout: BrokerLayout,
    process_id: u32,
    status: ExitStatus,
}

impl fmt::Display for ExitedBroker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (id, process) = (self.layout.id, self.process_id);
        write!(f, "broker {id} (process {process}) ")?;
        match (self.status.signal(), self.status.code()) {
            (Some(signal), _) => write!(f, "was killed by signal {signal}"),
            (None, Some(0)) => write!(f, "has stopped"),
            (None, code) => write!(f, "has failed, exit code {}", code.unwrap_or(-1)),
        }
    }
}

fn spawn(broker: &BrokerLayout) -> Result<Child, Failure> {
    let log = File::options()
        .create(true)
        .append(true)
        .open(broker.log_file())?;
    let program = std::env::current_exe()?;
    let process = Command::new(program)
        .arg("server")
        .arg(broker.properties_file())
        .args(["--stop-with-parent", &std::process::id().to_string()])
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log)
        // Use a new process group, so that Ctrl-C reaches only the parent, which then stops the
        // brokers.
        .process_group(0)
        .spawn();
    Ok(process?)
}

fn send_signal(process: &Child, signal: Signal) {
    let pid = i32::try_from(process.id()).ok().and_then(Pid::from_raw);
    if let Some(pid) = pid {
        // The process may have just exited.
        let _ = kill_process(pid, signal);
    }
}

impl Nodes {
    pub(super) fn start(layout: &Layout) -> Result<Self, Failure> {
        let mut nodes = Self(Vec::new());
        for broker in &layout.brokers {
            match spawn(broker) {
                Ok(process) => nodes.0.push(Node {
                    layout: broker.clone(),
                    process: Some(process),
                }),
                Err(failure) => {
                    nodes.kill();
                    return Err(failure);
                }
            }
        }
        Ok(nodes)
    }

    /// Returns the number of brokers, including stopped ones.
    pub(super) fn count(&self) -> usize {
        self.0.len()
    }

    pub(super) fn running(&self) -> impl Iterator<Item = RunningBroker> {
        self.0.iter().filter_map(Node::running)
    }

    /// Returns the brokers that have exited since the last call.
    pub(super) fn take_exited(&mut self) -> Vec<ExitedBroker> {
        let mut exited = Vec::new();
        for node in &mut self.0 {
            let Some(process) = &mut node.process else {
                continue;
            };
            if let Ok(Some(status)) = process.try_wait() {
                exited.push(ExitedBroker {
                    layout: node.layout.clone(),
                    process_id: process.id(),
                    status,
                });
                node.process = None;
            }
        }
        exited
    }

    /// Restarts the brokers that have exited, and returns them.
    pub(super) fn restart_exited(&mut self) -> Result<Vec<RunningBroker>, Failure> {
        let mut restarted = Vec::new();
        for node in self.0.iter_mut().filter(|node| node.process.is_none()) {
            node.process = Some(spawn(&node.layout)?);
            restarted.extend(node.running());
        }
        Ok(restarted)
    }

    pub(super) fn restart_hint(&self, exited: &ExitedBroker, is_interactive: bool) -> String {
        if is_interactive {
            return "Press Enter to start it again.".to_owned();
        }
        let settings = exited.layout.properties_file();
        format!("To start it again: highwater server {}", settings.display())
    }

    /// Returns the failure for a broker that exited during startup, with the last lines of its log.
    pub(super) fn startup_failure(&self, exited: &ExitedBroker) -> Failure {
        let log = std::fs::read_to_string(exited.layout.log_file()).unwrap_or_default();
        let lines: Vec<&str> = log.lines().collect();
        let last = lines[lines.len().saturating_sub(5)..].join("\n       ");
        Failure::new(FAILED, format!("{exited}:\n       {last}"), "")
    }

    /// Kills all running brokers and waits for them to exit.
    pub(super) fn kill(&mut self) {
        let running = || self.0.iter().filter_map(|node| node.process.as_ref());
        running().for_each(|process| send_signal(process, Signal::KILL));
        for node in &mut self.0 {
            if let Some(mut process) = node.process.take() {
                // Nothing more can be done if waiting fails after SIGKILL.
                let _: io::Result<_> = process.wait();
            }
        }
    }

    /// Asks all brokers to shut down gracefully, and kills those that exceed the timeout.
    pub(super) fn shut_down(&mut self) {
        let running = self.0.iter().filter_map(|node| node.process.as_ref());
        running.for_each(|process| send_signal(process, Signal::TERM));
        let deadline = Instant::now() + SHUTDOWN_TIMEOUT;
        while self.running().next().is_some() && Instant::now() < deadline {
            thread::sleep(POLL_INTERVAL);
            self.take_exited();
        }
        self.kill();
    }
}
