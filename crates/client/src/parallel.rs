//! Queries several brokers at once, so that an unresponsive broker does not delay the others.

use std::collections::BTreeMap;
use std::thread;
use std::time::Duration;

use protocol::ErrorCode;

use crate::connection::Connection;
use crate::{ClientError, Cluster};

/// Timeout for connecting, and for each request that does not set its own.
const TIMEOUT: Duration = Duration::from_secs(3);

impl Cluster {
    /// Runs `query` on a new connection to each broker. Later requests that any broker can handle
    /// go to one that has responded.
    pub(crate) fn query_in_parallel<T: Send>(
        &mut self,
        brokers: &[i32],
        query: impl Fn(i32, &mut Connection) -> Result<T, ClientError> + Sync,
    ) -> BTreeMap<i32, Result<T, ClientError>> {
        let run = |id: i32| query(id, &mut self.open_with_short_timeout(id)?);
        let results: BTreeMap<_, _> = thread::scope(|scope| {
            let run = &run;
            let threads = brokers.iter().map(|&id| (id, scope.spawn(move || run(id))));
            let threads: Vec<_> = threads.collect();
            let joined = threads.into_iter().map(|(id, thread)| match thread.join() {
                Ok(result) => (id, result),
                Err(panic) => std::panic::resume_unwind(panic),
            });
            joined.collect()
        });
        if let Some((&id, _)) = results.iter().find(|(_, result)| result.is_ok()) {
            // `call_any` prefers open connections. If this one fails, it tries all brokers.
            let _ = self.connection(id);
        }
        results
    }

    fn open_with_short_timeout(&self, id: i32) -> Result<Connection, ClientError> {
        let Some(broker) = self.broker(id) else {
            return Err(ClientError::rejected(
                format!("broker {id}"),
                ErrorCode::BrokerNotAvailable.code(),
                Some("it is not running"),
            ));
        };
        let timeout = self.timeout().min(TIMEOUT);
        Connection::open(&broker.host, broker.port, self.options(), timeout)
    }
}
