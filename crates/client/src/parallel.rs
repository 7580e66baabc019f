//! Queries several brokers at once, so that an unresponsive broker does not delay the others.

use std::collections::BTreeMap;
use std::thread;
use std::time::Duration;

use protocol::ErrorCode;

use crate::connection::Connection;
use crate::{Broker, ClientError, Cluster};

/// Timeout for connecting, and for each request that does not set its own.
const TIMEOUT: Duration = Duration::from_secs(3);
/// Age at which a connection is replaced, so that a renewed certificate is noticed.
const CONNECTION_AGE_MAX: Duration = Duration::from_secs(300);

impl Cluster {
    /// Runs `query` on a connection to each broker. Later requests that any broker can handle go to
    /// one that has responded.
    pub(crate) fn query_in_parallel<T: Send>(
        &mut self,
        brokers: &[i32],
        query: impl Fn(i32, &mut Connection) -> Result<T, ClientError> + Sync,
    ) -> BTreeMap<i32, Result<T, ClientError>> {
        let known = brokers.iter().filter_map(|&id| self.broker(id).cloned());
        let known: Vec<Broker> = known.collect();
        let mut results = self.query_addresses(known.iter(), query);
        for &id in brokers {
            results.entry(id).or_insert_with(|| {
                let code = ErrorCode::BrokerNotAvailable.code();
                Err(ClientError::rejected(
                    format!("broker {id}"),
                    code,
                    Some("it is not running"),
                ))
            });
        }
        results
    }

    /// Like [`Cluster::query_in_parallel`], for brokers that may not be in the cached metadata.
    pub(crate) fn query_addresses<'a, T: Send>(
        &mut self,
        brokers: impl Iterator<Item = &'a Broker>,
        query: impl Fn(i32, &mut Connection) -> Result<T, ClientError> + Sync,
    ) -> BTreeMap<i32, Result<T, ClientError>> {
        let targets: Vec<_> = brokers
            .map(|it| (it, self.take_idle_connection(it.id)))
            .collect();
        let run = |(broker, idle): (&Broker, _)| match self.connect_with_short_timeout(broker, idle)
        {
            Ok(mut connection) => (
                broker.id,
                query(broker.id, &mut connection),
                Some(connection),
            ),
            Err(error) => (broker.id, Err(error), None),
        };
        let joined: Vec<_> = thread::scope(|scope| {
            let run = &run;
            let threads = targets
                .into_iter()
                .map(|it| scope.spawn(fail_stop::inherit_scope(move || run(it))));
            let threads: Vec<_> = threads.collect();
            threads.into_iter().map(|thread| thread.join()).collect()
        });
        let mut results = BTreeMap::new();
        for outcome in joined {
            let (id, result, connection) =
                outcome.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
            self.track_timeout(id, &result);
            if let Some(connection) = connection {
                self.keep_connection(id, connection);
            }
            results.insert(id, result);
        }
        results
    }

    /// Returns a connection on which the broker has just responded, reusing `idle` if possible. A
    /// hung broker therefore fails early, even if the query has a long timeout.
    pub(crate) fn connect_with_short_timeout(
        &self,
        broker: &Broker,
        idle: Option<Connection>,
    ) -> Result<Connection, ClientError> {
        let timeout = self.timeout().min(TIMEOUT);
        if let Some(mut connection) = idle.filter(|it| it.age() < CONNECTION_AGE_MAX) {
            match connection
                .set_timeout(timeout)
                .and_then(|()| connection.negotiate_versions())
            {
                Err(ClientError::Disconnected { .. }) => {}
                result => return result.map(|()| connection),
            }
        }
        self.dialer(timeout).connect(broker)
    }
}
