//! Termination signals: SIGTERM, SIGINT, and SIGHUP, which is sent when the terminal closes.

use std::{fs, future, io};

use tokio::signal::unix::{Signal, SignalKind, signal};

use super::ExitReason;

impl ExitReason {
    /// Waits for a termination signal. After this call, these signals no longer kill the process.
    /// Fails if a handler cannot be installed.
    pub async fn wait_for_signal() -> io::Result<Self> {
        TerminationSignals::listen()?.next().await;
        Ok(Self::Signal)
    }
}

#[derive(Debug)]
pub(super) struct TerminationSignals {
    terminate: Signal,
    interrupt: Signal,
    /// `None` if the process was started with SIGHUP ignored, as by `nohup`, and should outlive its
    /// terminal.
    hangup: Option<Signal>,
}

impl TerminationSignals {
    pub(super) fn listen() -> io::Result<Self> {
        let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
        let hangup = SignalKind::hangup();
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
            hangup: (!is_ignored(&status, hangup))
                .then(|| signal(hangup))
                .transpose()?,
        })
    }

    pub(super) async fn next(&mut self) {
        let hangup = async {
            match &mut self.hangup {
                Some(hangup) => hangup.recv().await,
                None => future::pending().await,
            }
        };
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
            _ = hangup => {}
        }
    }
}

/// Returns whether `signal` is ignored, given the contents of `/proc/self/status`.
fn is_ignored(status: &str, signal: SignalKind) -> bool {
    let mask = status.lines().find_map(|it| it.strip_prefix("SigIgn:"));
    let mask = mask.and_then(|it| u64::from_str_radix(it.trim(), 16).ok());
    mask.is_some_and(|mask| mask >> (signal.as_raw_value() - 1) & 1 == 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ignored_signals_are_parsed_from_proc_status() {
        let status =
            |mask: &str| format!("Name:\thighwater\nSigBlk:\t0000000000000003\nSigIgn:\t{mask}\n");
        let hangup = |status: &str| is_ignored(status, SignalKind::hangup());
        assert!(hangup(&status("0000000000001001")));
        assert!(!hangup(&status("0000000000001002")) && !hangup(""));
        assert!(is_ignored(
            &status("0000000000001002"),
            SignalKind::interrupt()
        ));
    }
}
