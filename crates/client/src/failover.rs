//! Finds a broker that responds, without waiting for the timeout of one that hangs.

use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use crate::ClientError;

/// Default time that an attempt runs alone before the next one starts.
pub(crate) const HEAD_START: Duration = Duration::from_secs(1);

/// Runs `attempts` in order, and returns the first success. Otherwise returns the last error,
/// preferring [`ClientError::OtherCluster`], or `None` if there are no attempts.
///
/// The next attempt starts when one fails or after `head_start`. Slower attempts continue in the
/// background until they time out, so they must not change anything in the cluster.
pub(crate) fn first_success<T, F>(
    attempts: impl IntoIterator<Item = F>,
    head_start: Duration,
) -> Option<Result<T, ClientError>>
where
    T: Send + 'static,
    F: FnOnce() -> Result<T, ClientError> + Send + 'static,
{
    let is_final = |result: &Result<T, ClientError>| {
        // The other brokers would reject the same credentials.
        matches!(
            result,
            Ok(_) | Err(ClientError::AuthenticationFailed { .. })
        )
    };
    let (sender, receiver) = mpsc::channel();
    let mut failures = Vec::new();
    for attempt in attempts {
        let sender = sender.clone();
        // Sending fails if another attempt has already succeeded.
        thread::spawn(fail_stop::inherit_scope(move || {
            drop(sender.send(attempt()))
        }));
        match receiver.recv_timeout(head_start) {
            Ok(result) if is_final(&result) => return Some(result),
            Ok(failure) => failures.push(failure),
            Err(_) => {}
        }
    }
    drop(sender);
    for result in receiver {
        if is_final(&result) {
            return Some(result);
        }
        failures.push(result);
    }
    failures
        .into_iter()
        .max_by_key(|it| matches!(it, Err(ClientError::OtherCluster { .. })))
}
