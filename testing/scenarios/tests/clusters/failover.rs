//! Failover time after a broker failure, in simulated time.
//!
//! The bounds limit the number of timeouts, connection attempts, flushes and round trips in a
//! failover. They do not depend on the speed of the machine.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use environment::{Call, CallId, ConnectionInfo, Endpoint, Event, Node, Output, Reply, RequestId};
use environment_sim::{Crash, NodeSpec, SimulationSettings};
use metadata::Image;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::{decode_response, encode_request};
use simulator::{Cluster, ClusterSettings, WorkloadSettings};
use types::{BrokerId, Instant, Now};

const NODES: usize = 3;
const TOPIC: &str = "events";
const POLL_STEP: Duration = Duration::from_millis(1);

fn broker_id(member: usize) -> BrokerId {
    BrokerId(i32::try_from(member + 1).expect("a small number"))
}

struct Fixture {
    cluster: Cluster,
}

impl Fixture {
    /// Starts a cluster with a workload and waits until all replicas are in sync.
    fn start(seed: u64) -> Self {
        let simulation = SimulationSettings {
            seed,
            ..SimulationSettings::default()
        };
        let mut cluster = Cluster::new(&ClusterSettings {
            nodes: NODES,
            properties: String::new(),
            simulation,
        });
        for member in 0..NODES {
            cluster.start(member).expect("the node starts");
        }
        cluster.start_workload(WorkloadSettings {
            topic: TOPIC.into(),
            replication_factor: 3,
            ..WorkloadSettings::default()
        });
        let mut fixture = Self { cluster };
        let is_fully_replicated = |image: &Image| {
            let topic = image.topic(TOPIC);
            topic.is_some_and(|topic| {
                let mut partitions = topic.partitions.values();
                partitions.all(|partition| partition.has_leader() && partition.in_sync.len() == 3)
            })
        };
        fixture.run_until(&[0, 1, 2], Duration::from_secs(20), is_fully_replicated);
        fixture.cluster.simulation.run_for(Duration::from_secs(2));
        fixture
    }

    /// Runs until the metadata image of all `members` satisfies `condition`. Returns the elapsed
    /// time.
    fn run_until(
        &mut self,
        members: &[usize],
        limit: Duration,
        condition: impl Fn(&Image) -> bool,
    ) -> Duration {
        let start = self.cluster.simulation.now();
        loop {
            let image = |member: &usize| self.cluster.controller(*member).map(|it| it.image());
            let mut images = members.iter().filter_map(image);
            if images.all(|image| condition(&image)) {
                return self.cluster.simulation.now().since(start);
            }
            assert!(
                self.cluster.simulation.now().since(start) < limit,
                "the condition was not met within {limit:?}"
            );
            self.cluster.simulation.run_for(POLL_STEP);
        }
    }

    fn active_controller(&self) -> usize {
        let is_active = |member: &usize| {
            let controller = self.cluster.controller(*member);
            controller.is_some_and(|controller| controller.is_active())
        };
        (0..NODES).find(is_active).expect("an active controller")
    }

    /// Kills a node and returns how long it takes until the other nodes see that it is neither a
    /// leader nor in any ISR.
    fn measure_failover_after_kill(&mut self, victim: usize) -> Duration {
        self.cluster.crash(victim, Crash::Process);
        let others: Vec<_> = (0..NODES).filter(|member| *member != victim).collect();
        self.run_until(&others, Duration::from_secs(20), |image| {
            let topic = image.topic(TOPIC).expect("the topic");
            let mut partitions = topic.partitions.values();
            partitions.all(|partition| {
                partition.has_leader()
                    && partition.leader != broker_id(victim)
                    && !partition.in_sync.contains(&broker_id(victim))
            })
        })
    }
}

#[test]
fn killed_broker_is_replaced_once_connections_are_refused() {
    for seed in 0..20 {
        let mut fixture = Fixture::start(seed);
        let victim = (fixture.active_controller() + 1) % NODES;
        let elapsed = fixture.measure_failover_after_kill(victim);
        // The bound allows for 50 ms of connection probes and one commit.
        assert!(
            elapsed < Duration::from_millis(100),
            "seed {seed}: {elapsed:?}"
        );
    }
}

#[test]
fn broker_of_killed_controller_is_fenced_right_after_election() {
    for seed in 0..20 {
        let mut fixture = Fixture::start(seed);
        let victim = fixture.active_controller();
        let elapsed = fixture.measure_failover_after_kill(victim);
        // The connection probes run concurrently with the controller election.
        assert!(
            elapsed < Duration::from_millis(150),
            "seed {seed}: {elapsed:?}"
        );
    }
}

#[test]
fn paused_active_controller_is_replaced_without_fencing_others() {
    for seed in 0..10 {
        let mut fixture = Fixture::start(seed);
        let victim = fixture.active_controller();
        let process = fixture.cluster.process(victim);
        fixture
            .cluster
            .simulation
            .pause(process, Duration::from_secs(10));
        let others: Vec<_> = (0..NODES).filter(|member| *member != victim).collect();
        let elapsed = fixture.run_until(&others, Duration::from_secs(9), |image| {
            let topic = image.topic(TOPIC).expect("the topic");
            let mut partitions = topic.partitions.values();
            // The node may lead no partition, so also wait until it is fenced.
            image
                .broker(broker_id(victim))
                .is_none_or(|broker| broker.fenced)
                && partitions.all(|partition| {
                    partition.has_leader() && partition.leader != broker_id(victim)
                })
        });
        // The bound allows for the quorum fetch timeout, an election and a broker session.
        let limit = Duration::from_millis(1_000 + 500 + 3_000 + 300);
        assert!(elapsed < limit, "seed {seed}: {elapsed:?}");
        for member in others {
            let image = fixture
                .cluster
                .controller(member)
                .expect("a running node")
                .image();
            let fenced = |it: &usize| {
                image
                    .broker(broker_id(*it))
                    .is_none_or(|broker| broker.fenced)
            };
            let fenced: Vec<_> = (0..NODES).filter(fenced).collect();
            assert_eq!(fenced, [victim], "seed {seed}");
        }
    }
}

#[test]
fn graceful_shutdown_transfers_leadership_without_heartbeat_delay() {
    for seed in 0..10 {
        let mut fixture = Fixture::start(seed);
        let victim = (fixture.active_controller() + 1) % NODES;
        let start = fixture.cluster.simulation.now();
        assert!(fixture.cluster.stop(victim, Duration::from_secs(10)));
        let elapsed = fixture.cluster.simulation.now().since(start);
        // The bound allows for two commits, with one heartbeat from each broker in between.
        assert!(
            elapsed < Duration::from_millis(150),
            "seed {seed}: {elapsed:?}"
        );
    }
}

/// A client that polls one broker for metadata. For each request it records the send time and the
/// returned leaders.
struct MetadataPoller {
    endpoint: Endpoint,
    responses: Mutex<Vec<(Instant, Vec<i32>)>>,
}

impl MetadataPoller {
    const VERSION: i16 = 12;
    const POLL_INTERVAL: Duration = Duration::from_micros(100);

    fn send_request(&self, now: Instant, out: &mut Vec<Output>) {
        let topic = MetadataRequestTopic {
            name: Some(TOPIC.into()),
            ..MetadataRequestTopic::default()
        };
        let request = MetadataRequest {
            topics: Some(vec![topic]),
            ..MetadataRequest::default()
        };
        let number = now.0;
        let correlation = i32::try_from(number % 1_000_000_007).expect("small");
        let frame = encode_request(Self::VERSION, correlation, None, &request);
        out.push(Output::Call(Call {
            id: CallId(number),
            peer: BrokerId(-1),
            endpoint: self.endpoint.clone(),
            role: environment::Role::Broker,
            lane: environment::Lane::Client(0),
            request: Arc::new(frame.expect("a request")),
            deadline: now + Duration::from_secs(5),
        }));
    }
}

impl Node for MetadataPoller {
    fn handle(
        &self,
        _: Now,
        _: &ConnectionInfo,
        _: RequestId,
        _: Bytes,
        _: &mut Vec<Output>,
    ) -> Reply {
        Reply::Never
    }

    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        if let Event::CallCompleted(CallId(sent_at), result) = event {
            let result = result.expect("the broker is running");
            let decoded = decode_response::<MetadataRequest>(Self::VERSION, result.frame);
            let (_, response) = decoded.expect("a valid response");
            let partitions = response.topics[0].partitions.iter();
            let leaders = partitions.map(|partition| partition.leader_id).collect();
            let mut responses = self.responses.lock().expect("not poisoned");
            responses.push((Instant(sent_at), leaders));
            out.push(Output::WakeAt(now.instant + Self::POLL_INTERVAL));
        }
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        self.send_request(now.instant, out);
    }
}

#[test]
fn metadata_response_after_crash_never_lists_dead_leader() {
    for seed in 0..10 {
        let mut fixture = Fixture::start(seed);
        let victim = (fixture.active_controller() + 1) % NODES;
        let polled = (fixture.active_controller() + 2) % NODES;
        let poller = Arc::new(MetadataPoller {
            endpoint: Endpoint {
                host: format!("n{}", polled + 1),
                port: 9092,
            },
            responses: Mutex::default(),
        });
        let process = fixture.cluster.simulation.add_process("asker");
        let node = NodeSpec {
            name: "asker",
            node: poller.clone(),
            initial_outputs: Vec::new(),
            listeners: Vec::new(),
        };
        fixture.cluster.simulation.start(process, vec![node]);
        fixture
            .cluster
            .simulation
            .run_for(Duration::from_millis(200));
        let crashed_at = fixture.cluster.simulation.now();
        fixture.measure_failover_after_kill(victim);
        fixture
            .cluster
            .simulation
            .run_for(Duration::from_millis(500));
        let responses = poller.responses.lock().expect("not poisoned");
        let reported = responses
            .iter()
            .filter(|(sent_at, _)| *sent_at > crashed_at);
        let reported: Vec<_> = reported.map(|(_, leaders)| leaders).collect();
        let dead = broker_id(victim).0;
        assert!(reported.len() > 10, "seed {seed}: {reported:?}");
        let stale_responses = reported
            .iter()
            .filter(|leaders| leaders.contains(&dead))
            .count();
        assert_eq!(stale_responses, 0, "seed {seed}: {reported:?}");
    }
}
