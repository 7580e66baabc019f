//! Queries each broker for its local state, in parallel and with a short timeout.

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::metadata::MetadataRequest;

use crate::connection::Connection;
use crate::problems::BrokerDiagnostics;
use crate::{Broker, ClientError, Cluster, LogDirectoryState, Quorum, ReplicaProblem};

/// Maximum time spent retrying transient failures.
const TIMEOUT: Duration = Duration::from_secs(3);
const RETRY_BACKOFF: Duration = Duration::from_millis(100);

/// The responses of one broker.
#[derive(Clone, Debug)]
pub struct BrokerReport {
    /// `None` if the broker does not support the query.
    pub problems: Result<Option<Vec<ReplicaProblem>>, ClientError>,
    /// The listeners whose dynamic settings are unusable.
    pub listener_problems: Result<Vec<String>, ClientError>,
    /// The time of a rollback of the metadata that the operator has not accepted. Unknown if
    /// `listener_problems` is an error.
    pub unaccepted_rollback: Option<i64>,
    /// How far the broker's clock is ahead of the cluster's. 0 if that is unknown or tolerated.
    pub clock_error_ms: i64,
    /// The path of one log of each topic that the metadata lacks.
    pub unknown_logs: Vec<String>,
    /// The values of [`settings::RETENTION_DEFAULT_KEYS`] in all their units, and of
    /// [`metadata::AGREED_RETENTION_KEY`]. Empty if `listener_problems` is an error.
    pub retention_settings: BTreeMap<String, String>,
    pub directories: Result<Vec<LogDirectoryState>, ClientError>,
    /// The brokers that are fenced according to this broker's metadata. Empty if it does not report
    /// them.
    pub fenced: Vec<i32>,
    /// The result of a request that the broker forwarded to the active controller.
    pub quorum: Result<Quorum, ClientError>,
    /// The expiry of the broker's certificate in Unix seconds, or `None` without TLS.
    pub certificate_expiry: Option<u64>,
}

/// Reports by broker ID. An error means that the broker did not respond.
pub type BrokerReports = BTreeMap<i32, Result<BrokerReport, ClientError>>;

/// The state of the cluster that affects the result of an unclean election.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ElectionConditions {
    /// Whether the controller chooses the most complete log.
    pub compares_logs: bool,
    /// Whether restored metadata may lack replicas that have newer records.
    pub has_unaccepted_rollback: bool,
}

/// The records of a broker that no reassignment moves.
#[derive(Clone, Debug, Default)]
pub struct KeptRecords {
    pub set_aside: Vec<ReplicaProblem>,
    /// The number of removed replicas whose leaders have not confirmed their records yet.
    pub unconfirmed_logs: usize,
    /// The paths of the logs of topics that the metadata lacks.
    pub unknown_logs: Vec<String>,
}

impl Cluster {
    /// Collects a report from each broker, including the problems of its replicas of `topics`.
    pub fn inspect<'a>(
        &mut self,
        brokers: impl Iterator<Item = &'a Broker>,
        topics: &[&str],
    ) -> BrokerReports {
        let limit = self.timeout().min(TIMEOUT);
        self.query_addresses(brokers, |id, connection| {
            inspect_broker(id, connection, topics, limit)
        })
    }

    /// Returns the brokers that are unfenced according to the metadata, but do not respond.
    /// Requires no permission.
    pub fn unresponsive_brokers(&mut self) -> Result<Vec<i32>, ClientError> {
        let members = self.registered_brokers()?;
        let unfenced = members.iter().filter(|it| !it.fenced).map(|it| &it.broker);
        let request = MetadataRequest {
            topics: Some(Vec::new()),
            ..Default::default()
        };
        let results = self.query_addresses(unfenced, |_, it| it.call(&request, i16::MAX).map(drop));
        Ok(results
            .iter()
            .filter(|(_, it)| it.is_err())
            .map(|(id, _)| *id)
            .collect())
    }

    /// Asks `broker` about the conditions under which an unclean election would run.
    pub fn election_conditions(&self, broker: &Broker) -> Result<ElectionConditions, ClientError> {
        let mut connection = self.connect_with_short_timeout(broker, None)?;
        Ok(ElectionConditions {
            compares_logs: connection.broker_values(broker.id, metadata::COMPARES_LOGS_KEY)?
                == ["true"],
            has_unaccepted_rollback: !connection
                .broker_values(broker.id, metadata::UNACCEPTED_ROLLBACK)?
                .is_empty(),
        })
    }

    /// Returns the records that a broker has outside its replicas of `topics`.
    pub fn kept_records(
        &self,
        broker: &Broker,
        topics: &[&str],
    ) -> Result<KeptRecords, ClientError> {
        let mut connection = self.connect_with_short_timeout(broker, None)?;
        let mut set_aside = connection.replica_problems(topics)?.unwrap_or_default();
        let unconfirmed = set_aside
            .iter()
            .filter(|it| it.kind == "set_aside_unconfirmed");
        let unconfirmed_logs = unconfirmed.count();
        set_aside.retain(|it| it.kind == "set_aside");
        let diagnostics = propagate_connection_error(connection.broker_diagnostics(broker.id))?;
        Ok(KeptRecords {
            set_aside,
            unconfirmed_logs,
            unknown_logs: diagnostics.unwrap_or_default().unknown_logs,
        })
    }

    /// Returns the problems of a broker's replicas of `topic`, or `None` if the broker does not
    /// support the query.
    pub fn replica_problems(
        &self,
        broker: &Broker,
        topic: &str,
    ) -> Result<Option<Vec<ReplicaProblem>>, ClientError> {
        let mut connection = self.connect_with_short_timeout(broker, None)?;
        persistent_problems(&mut connection, &[topic], self.timeout().min(TIMEOUT))
    }
}

fn inspect_broker(
    id: i32,
    connection: &mut Connection,
    topics: &[&str],
    retry_limit: Duration,
) -> Result<BrokerReport, ClientError> {
    let problems =
        propagate_connection_error(persistent_problems(connection, topics, retry_limit))?;
    let (diagnostics, denial) = match propagate_connection_error(connection.broker_diagnostics(id))?
    {
        Ok(diagnostics) => (diagnostics, None),
        Err(error) => (BrokerDiagnostics::default(), Some(error)),
    };
    let directories = propagate_connection_error(connection.log_directories(id))?;
    let fenced = connection.fenced_brokers()?;
    // DescribeQuorum is sent last: a broker that cannot reach a controller delays the response,
    // which blocks the connection.
    let quorum = retry_while(
        retry_limit,
        || connection.describe_quorum(),
        |result| {
            matches!(result,
                Err(ClientError::Rejected { code, .. }) if code.is_retriable())
        },
    );
    Ok(BrokerReport {
        problems,
        listener_problems: denial.map_or(Ok(diagnostics.listener_problems), Err),
        unaccepted_rollback: diagnostics.unaccepted_rollback,
        clock_error_ms: diagnostics.clock_error_ms,
        unknown_logs: diagnostics.unknown_logs,
        retention_settings: diagnostics.retention_settings,
        directories,
        fenced,
        quorum,
        certificate_expiry: connection.certificate_expiry(),
    })
}

fn persistent_problems(
    connection: &mut Connection,
    topics: &[&str],
    retry_limit: Duration,
) -> Result<Option<Vec<ReplicaProblem>>, ClientError> {
    retry_while(
        retry_limit,
        || connection.replica_problems(topics),
        |result| {
            matches!(result,
                Ok(Some(all)) if all.iter().any(ReplicaProblem::may_be_transient))
        },
    )
}

fn retry_while<T>(
    limit: Duration,
    mut query: impl FnMut() -> T,
    is_transient: impl Fn(&T) -> bool,
) -> T {
    let deadline = Instant::now() + limit;
    loop {
        let result = query();
        if !is_transient(&result) || Instant::now() + RETRY_BACKOFF >= deadline {
            return result;
        }
        thread::sleep(RETRY_BACKOFF);
    }
}

impl Connection {
    fn fenced_brokers(&mut self) -> Result<Vec<i32>, ClientError> {
        let request = DescribeClusterRequest {
            include_fenced_brokers: true,
            ..DescribeClusterRequest::default()
        };
        let brokers = match self.call(&request, i16::MAX) {
            // `include_fenced_brokers` cannot be encoded before version 2.
            Err(ClientError::Protocol { .. }) => Vec::new(),
            response => propagate_connection_error(response)?.map_or(Vec::new(), |it| it.brokers),
        };
        let fenced = brokers.iter().filter(|broker| broker.is_fenced);
        Ok(fenced.map(|broker| broker.broker_id).collect())
    }
}

/// Returns `Err` for an error that leaves the connection unusable, and wraps any other result in
/// `Ok`.
fn propagate_connection_error<T>(
    result: Result<T, ClientError>,
) -> Result<Result<T, ClientError>, ClientError> {
    match result {
        Err(error) if error.code().is_none() && !error.is_unsupported() => Err(error),
        result => Ok(result),
    }
}
