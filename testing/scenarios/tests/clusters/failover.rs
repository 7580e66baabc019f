//! Failover time after a broker failure, in simulated time.
//!
//! The bounds limit the number of timeouts, connection attempts, flushes and round trips in a
//! failover. They do not depend on the speed of the machine.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use environment::{Call, CallId, ConnectionInfo, Endpoint, Event, Node, Output, Reply, RequestId};
use environment_sim::Crash;
use metadata::Image;
use protocol::messages::metadata::MetadataRequest;
use protocol::{decode_response, encode_request};
use scenarios::{
    Destination, Fixture, Layout, WORKLOAD_TOPIC, broker_id, metadata_request, seeds,
    workload_settings,
};
use types::{BrokerId, Instant, Now};

const NODES: usize = 3;
const POLL_STEP: Duration = Duration::from_millis(1);

/// Starts a cluster with a workload and waits until all replicas are in sync.
fn start_cluster(seed: u64) -> Fixture {
    let mut fixture = Fixture::with_seed(seed, Layout::Combined(NODES), "");
    fixture.start_nodes();
    fixture.start_workload(workload_settings(3, NODES, &[]));
    let is_fully_replicated = |image: &Image| {
        let topic = image.topic(WORKLOAD_TOPIC);
        topic.is_some_and(|topic| {
            let mut partitions = topic.partitions.values();
            partitions.all(|partition| partition.has_leader() && partition.in_sync.len() == 3)
        })
    };
    wait_for_images(
        &mut fixture,
        &[0, 1, 2],
        Duration::from_secs(20),
        is_fully_replicated,
    );
    fixture.run_for_secs(2);
    fixture
}

/// Runs until the metadata image of all `members` satisfies `condition`. Returns the elapsed
/// time.
fn wait_for_images(
    fixture: &mut Fixture,
    members: &[usize],
    limit: Duration,
    condition: impl Fn(&Image) -> bool,
) -> Duration {
    let elapsed = fixture.poll(POLL_STEP, limit, |it| {
        let mut controllers = members
            .iter()
            .filter_map(|member| it.cluster.controller(*member));
        controllers.all(|controller| condition(&controller.image()))
    });
    elapsed.expect("the condition is met in time")
}

/// Kills a node and returns how long it takes until the other nodes see that it is neither a
/// leader nor in any ISR.
fn measure_failover_after_kill(fixture: &mut Fixture, victim: usize) -> Duration {
    fixture.cluster.crash(victim, Crash::Process);
    let others: Vec<_> = (0..NODES).filter(|member| *member != victim).collect();
    wait_for_images(fixture, &others, Duration::from_secs(20), |image| {
        let topic = image.topic(WORKLOAD_TOPIC).expect("the topic");
        let mut partitions = topic.partitions.values();
        partitions.all(|partition| {
            partition.has_leader()
                && partition.leader != broker_id(victim)
                && !partition.in_sync.contains(&broker_id(victim))
        })
    })
}

#[test]
#[ignore = "slow"]
fn killed_broker_is_replaced_once_connections_are_refused() {
    for seed in seeds(20) {
        let mut fixture = start_cluster(seed);
        let victim = (fixture.active_controller() + 1) % NODES;
        let elapsed = measure_failover_after_kill(&mut fixture, victim);
        // The bound allows for 50 ms of connection probes and one commit.
        assert!(
            elapsed < Duration::from_millis(100),
            "seed {seed}: {elapsed:?}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn broker_of_killed_controller_is_fenced_right_after_election() {
    for seed in seeds(20) {
        let mut fixture = start_cluster(seed);
        let victim = fixture.active_controller();
        let elapsed = measure_failover_after_kill(&mut fixture, victim);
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
        let mut fixture = start_cluster(seed);
        let victim = fixture.active_controller();
        fixture.pause(victim, Duration::from_secs(10));
        let others: Vec<_> = (0..NODES).filter(|member| *member != victim).collect();
        let elapsed = wait_for_images(&mut fixture, &others, Duration::from_secs(9), |image| {
            let topic = image.topic(WORKLOAD_TOPIC).expect("the topic");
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
            let image = fixture.controller(member).image();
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
        let mut fixture = start_cluster(seed);
        let victim = (fixture.active_controller() + 1) % NODES;
        let start = fixture.now();
        assert!(fixture.cluster.stop(victim, Duration::from_secs(10)));
        let elapsed = fixture.now().since(start);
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
        let request = metadata_request(WORKLOAD_TOPIC);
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
        let mut fixture = start_cluster(seed);
        let victim = (fixture.active_controller() + 1) % NODES;
        let polled = (fixture.active_controller() + 2) % NODES;
        let poller = Arc::new(MetadataPoller {
            endpoint: Destination::endpoint(polled),
            responses: Mutex::default(),
        });
        fixture.start_client("poller", poller.clone());
        fixture.run_for_ms(200);
        let crashed_at = fixture.now();
        measure_failover_after_kill(&mut fixture, victim);
        fixture.run_for_ms(500);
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
