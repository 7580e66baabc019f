//! A Java producer that writes numbered records at a steady rate while a procedure runs.

use std::io::Write as _;
use std::process::ChildStdin;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::JoinHandle;
use std::time::Duration;

use super::TIMEOUT;
use super::fixture::Fixture;
use crate::Failure;
use crate::harness::cluster::until;
use crate::harness::process::BackgroundProcess;
use crate::tools::Java;

const RECORD_INTERVAL: Duration = Duration::from_millis(5);
/// Restores the Java client's defaults, which the console producer overrides with lower values.
const CLIENT_DEFAULTS: [&str; 4] = [
    "--message-send-max-retries",
    "2147483647",
    "--request-timeout-ms",
    "30000",
];

/// A running producer. Its records are `NAME-0`, `NAME-1` and so on.
pub(super) struct Producer {
    name: String,
    process: BackgroundProcess,
    /// Dropping this closes the process's standard input.
    stop_signal: Sender<()>,
    writer_thread: JoinHandle<usize>,
}

impl Producer {
    /// Starts a producer, as the user `shop` if its client file exists, and waits for its first
    /// record.
    pub(super) fn start(java: &Java, fixture: &Fixture, name: String) -> Result<Self, Failure> {
        let is_secure = fixture.dir.join("shop.properties").exists();
        let port = if is_secure { 9094 } else { 9092 };
        let brokers = fixture.localize(&format!("host1:{port},host2:{port},host3:{port}"));
        let client_file = if is_secure {
            &["--command-config", "shop.properties"][..]
        } else {
            &[]
        };
        let (process, input) = java
            .run("org.apache.kafka.tools.ConsoleProducer")
            .args(["--bootstrap-server", &brokers, "--topic", "orders"])
            .args(CLIENT_DEFAULTS)
            .args(client_file)
            .current_dir(&fixture.dir)
            .start_with_stdin(&fixture.dir.join(format!("{name}.log")))?;
        let (stop, stopped) = mpsc::channel();
        let prefix = name.clone();
        let feeder = std::thread::spawn(move || write_records(input, &prefix, &stopped));
        let reader = if is_secure {
            "--command-config admin.properties"
        } else {
            ""
        };
        let read = format!(
            "highwater -b {brokers} {reader} consume orders --from-beginning --exit-at-end"
        );
        until(TIMEOUT, &format!("the producer {name} writes"), || {
            Ok(fixture
                .shell(&read)?
                .contains(&format!("{name}-0\n"))
                .then_some(()))
        })
        .map_err(|failure| format!("{failure}: {}", process.log_text()))?;
        Ok(Self {
            name,
            process,
            stop_signal: stop,
            writer_thread: feeder,
        })
    }

    /// Stops the producer, and returns all records that it was given.
    pub(super) fn finish(mut self) -> Result<Vec<String>, Failure> {
        drop(self.stop_signal);
        let count = self
            .writer_thread
            .join()
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        match self.process.wait(TIMEOUT) {
            Some(0) => Ok((0..count)
                .map(|number| format!("{}-{number}", self.name))
                .collect()),
            code => Err(format!(
                "the producer {} exited with {code:?}: {}",
                self.name,
                self.process.log_text()
            )),
        }
    }
}

/// Writes lines until it is stopped or the process exits, and returns their number.
fn write_records(mut input: ChildStdin, name: &str, stopped: &mpsc::Receiver<()>) -> usize {
    let mut count = 0;
    while stopped.recv_timeout(RECORD_INTERVAL) == Err(RecvTimeoutError::Timeout)
        && input
            .write_all(format!("{name}-{count}\n").as_bytes())
            .is_ok()
    {
        count += 1;
    }
    count
}
