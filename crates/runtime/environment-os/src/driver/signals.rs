//! The signals that ask a process to end: SIGTERM, SIGINT, and SIGHUP, which a closed terminal sends.

use std::{fs, future, io};

use tokio::signal::unix::{Signal, SignalKind, signal};

use super::Ended;

impl Ended {
    /// Waits for a signal that asks this process to end. From the call on no such signal ends it by itself.
    ///
    /// # Errors
    /// When the system does not take a handler.
    pub async fn by_signal() -> io::Result<Self> {
        EndSignals::listen()?.next().await;
        Ok(Self::Signal)
    }
}

/// Listens for the signals that ask this process to end.
#[derive(Debug)]
pub(super) struct EndSignals {
    terminate: Signal,
    interrupt: Signal,
    /// None where the process was started with SIGHUP ignored, as `nohup` does: it is to survive its terminal.
    hangup: Option<Signal>,
}

impl EndSignals {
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

    /// Waits for the next of them.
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

/// Whether a process ignores a signal, by what Linux says of its state.
fn is_ignored(status: &str, signal: SignalKind) -> bool {
    let mask = status.lines().find_map(|it| it.strip_prefix("SigIgn:"));
    let mask = mask.and_then(|it| u64::from_str_radix(it.trim(), 16).ok());
    mask.is_some_and(|mask| mask >> (signal.as_raw_value() - 1) & 1 == 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_of_nohup_ignores_its_terminal() {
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
