//! Polls the brokers for replica and volume sizes with DescribeLogDirs.

use std::collections::BTreeMap;
use std::time::Duration;

use balancer_core::{Directory, Obstacle, ObstacleKind};
use controller_core::{ReplicaSize, SizeReport, Sizes};
use environment::{Call, CallError, CallId, Endpoint, Lane, Output, Response, Role};
use metadata::{BrokerRegistration, Image, SecurityProtocol};
use protocol::ErrorCode;
use protocol::messages::describe_log_dirs::{DescribeLogDirsRequest, DescribeLogDirsResponse};
use settings::BrokerConfig;
use types::{BrokerEpoch, BrokerId, Instant, PartitionIndex};

/// Timeout of a poll. Planning waits for each broker's first poll, but not for later ones.
const POLL_TIMEOUT: Duration = Duration::from_secs(3);
/// First call ID for polls: above those of refusal probes, and below those of the ZooKeeper store.
pub(super) const FIRST_CALL_ID: u64 = 5 << 60;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum PollError {
    /// This node lacks the TLS or SASL settings of the broker's listener.
    NotConfigured,
    Denied,
    Failed,
}

#[derive(Debug)]
struct BrokerPoll {
    epoch: BrokerEpoch,
    /// When the last request was sent.
    sent_at: Instant,
    in_flight: Option<CallId>,
    /// `None` until the first poll has ended.
    outcome: Option<Result<(), PollError>>,
}

#[derive(Debug, Default)]
pub(super) struct SizePoller {
    pub(super) sizes: Sizes,
    polls: BTreeMap<BrokerId, BrokerPoll>,
    call_count: u64,
}

impl SizePoller {
    /// Stops polling and forgets all sizes, which would become stale.
    pub(super) fn stop(&mut self) {
        self.polls.clear();
        self.sizes = Sizes::default();
    }

    /// Polls the active brokers that have not been polled within `period`.
    pub(super) fn poll(
        &mut self,
        image: &Image,
        node: Option<&BrokerConfig>,
        (now, period): (Instant, Duration),
        outputs: &mut Vec<Output>,
    ) {
        self.polls.retain(|&id, poll| {
            let broker = image.broker(id);
            let is_current = broker.is_some_and(|it| it.is_active() && it.epoch == poll.epoch);
            if !is_current {
                self.sizes.remove(id);
            }
            is_current
        });
        for broker in image.brokers().values().filter(|it| it.is_active()) {
            let previous = self.polls.get(&broker.id);
            if previous.is_some_and(|it| it.in_flight.is_some() || now < it.sent_at + period) {
                continue;
            }
            let mut poll = BrokerPoll {
                epoch: broker.epoch,
                sent_at: now,
                in_flight: None,
                outcome: previous.and_then(|it| it.outcome),
            };
            if let Some(endpoint) = usable_endpoint(broker, node) {
                let id = CallId(FIRST_CALL_ID + self.call_count);
                self.call_count += 1;
                poll.in_flight = Some(id);
                let request = DescribeLogDirsRequest { topics: None };
                outputs.push(Output::Call(Call {
                    id,
                    peer: broker.id,
                    endpoint,
                    role: Role::Broker,
                    lane: Lane::LogDirs,
                    request: peers::negotiated_request(request, "balancer", None),
                    deadline: now + POLL_TIMEOUT,
                }));
            } else {
                poll.outcome = Some(Err(PollError::NotConfigured));
            }
            self.polls.insert(broker.id, poll);
        }
    }

    /// Handles the result of a call, if it is a poll. Returns whether it may change the plan.
    pub(super) fn on_result(&mut self, call: CallId, result: &Result<Response, CallError>) -> bool {
        let mut polls = self.polls.iter_mut();
        let Some((&broker, poll)) = polls.find(|(_, it)| it.in_flight == Some(call)) else {
            return false;
        };
        poll.in_flight = None;
        let report = parse_report(result);
        let outcome = Some(report.as_ref().map(|_| ()).map_err(|error| *error));
        let is_new_outcome = std::mem::replace(&mut poll.outcome, outcome) != outcome;
        // After a failure the last report is kept, because an unknown disk is assumed to have room.
        let has_changed = report.is_ok_and(|it| self.sizes.insert(broker, it, poll.sent_at));
        has_changed || is_new_outcome
    }

    pub(super) fn is_awaiting_first_reports(&self) -> bool {
        self.polls.values().any(|poll| poll.outcome.is_none())
    }

    pub(super) fn next_deadline(&self, period: Duration) -> Instant {
        let idle = self.polls.values().filter(|it| it.in_flight.is_none());
        let times = idle.map(|poll| poll.sent_at + period);
        times.min().unwrap_or(Instant::NEVER)
    }

    /// Returns an obstacle for each broker whose last poll failed.
    pub(super) fn obstacles(&self) -> Vec<Obstacle> {
        let polls = self.polls.iter();
        let failed = polls.filter_map(|(&id, poll)| Some((id, poll.outcome?.err()?)));
        failed.map(|(id, error)| error.obstacle(id)).collect()
    }
}

impl PollError {
    fn obstacle(self, broker: BrokerId) -> Obstacle {
        let remedy = match self {
            Self::NotConfigured => {
                "set highwater.balancer.mode, inter.broker.listener.name and that listener's TLS \
                 and SASL settings in the properties file of each dedicated controller"
            }
            Self::Denied => "allow the controllers' principal to describe the cluster",
            Self::Failed => {
                "check that the active controller can connect and authenticate to the broker's \
                 inter-broker listener"
            }
        };
        Obstacle {
            kind: ObstacleKind::SizesUnknown,
            broker: Some(broker.0),
            partitions: 0,
            problem: format!(
                "the controller cannot read the disk usage of broker {broker}, so it uses the \
                 last known sizes, if any"
            ),
            remedy: remedy.to_owned(),
        }
    }
}

/// Returns the broker's inter-broker endpoint, unless this node is a dedicated controller whose
/// settings do not match its security protocol.
fn usable_endpoint(broker: &BrokerRegistration, node: Option<&BrokerConfig>) -> Option<Endpoint> {
    let name = node.map_or("", |node| node.inter_broker_listener_name.as_str());
    let listener = broker.endpoint(name).or(broker.endpoints.first())?;
    let has_tls = node.is_some_and(|node| node.tls.contains_key(name));
    let sasl = node.and_then(|node| node.sasl.get(name));
    let protocol = match (
        has_tls,
        sasl.is_some_and(|it| it.client_credentials.is_some()),
    ) {
        (false, false) => SecurityProtocol::PLAINTEXT,
        (true, false) => SecurityProtocol::SSL,
        (false, true) => SecurityProtocol::SASL_PLAINTEXT,
        (true, true) => SecurityProtocol::SASL_SSL,
    };
    let is_broker = node.is_some_and(|node| node.roles.broker);
    (is_broker || protocol == listener.security_protocol).then(|| Endpoint {
        host: listener.host.to_string(),
        port: listener.port,
    })
}

fn parse_report(result: &Result<Response, CallError>) -> Result<SizeReport, PollError> {
    let response = result.clone().map_err(|_| PollError::Failed)?;
    let response = peers::parse_response::<DescribeLogDirsRequest>(response);
    let response = response.map_err(|_| PollError::Failed)?;
    match ErrorCode::from_code(response.error_code) {
        Some(ErrorCode::None) => Ok(to_report(&response)),
        Some(ErrorCode::ClusterAuthorizationFailed) => Err(PollError::Denied),
        _ => Err(PollError::Failed),
    }
}

fn to_report(response: &DescribeLogDirsResponse) -> SizeReport {
    let bytes = |value: i64| u64::try_from(value).unwrap_or(0);
    let mut report = SizeReport::default();
    let online = response.results.iter().filter(|it| it.error_code == 0);
    for (directory, result) in online.enumerate() {
        report.directories.push(Directory {
            total_bytes: bytes(result.total_bytes),
            usable_bytes: bytes(result.usable_bytes),
        });
        for topic in &result.topics {
            let replicas = report.replicas.entry(topic.name.to_string()).or_default();
            for partition in topic.partitions.iter().filter(|it| !it.is_future_key) {
                let bytes = bytes(partition.partition_size);
                let index = PartitionIndex(partition.partition_index);
                replicas.insert(index, ReplicaSize { directory, bytes });
            }
        }
    }
    // Versions before 4 have no volume sizes.
    if report.directories.iter().any(|it| it.total_bytes == 0) {
        report.directories.clear();
    }
    report
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_poll_keeps_last_report() {
        let (broker, call) = (BrokerId(1), CallId(FIRST_CALL_ID));
        let mut poller = SizePoller::default();
        poller
            .sizes
            .insert(broker, SizeReport::default(), Instant(1));
        let poll = BrokerPoll {
            epoch: BrokerEpoch::NONE,
            sent_at: Instant(2),
            in_flight: Some(call),
            outcome: Some(Ok(())),
        };
        poller.polls.insert(broker, poll);
        assert!(poller.on_result(call, &Err(CallError::Refused)));
        assert_eq!(poller.sizes.reported_at(broker), Some(Instant(1)));
        assert_eq!(poller.obstacles().len(), 1);
    }
}
