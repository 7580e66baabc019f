//! Plans that test availability: long-lasting partial faults, default broker timeouts and little
//! traffic.

use std::num::NonZeroU32;
use std::time::Duration;

use environment_sim::{Crash, DiskOperation, NameServer, Random, SimZookeeperSettings};

use super::fault::{Target, random_target};
use super::lasting_fault::{Flow, LastingDiskFault, LastingFault};
use super::plan::{Durability, Plan, ProducerPlan, TopicPlan, random_choice, random_millis};

/// Seeds that are multiples of this number produce an availability plan.
pub(super) const SEED_INTERVAL: u64 = 4;
const EPISODE_COUNT: usize = 2;
/// A value of `queued.max.request.bytes` that a single large batch exhausts.
const SMALL_REQUEST_MEMORY: u64 = 20_000;

/// A group of faults that are injected into a healthy cluster and all end at the same time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Episode {
    /// The faults, each with the delay before its injection.
    pub faults: Vec<(Duration, LastingFault)>,
}

/// The lasting faults of a plan. The liveness checker verifies that writes resume during them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AvailabilityPlan {
    /// An override for `queued.max.request.bytes`. If set, the plan also produces large batches.
    pub request_memory: Option<u64>,
    /// The episodes, in order.
    pub episodes: Vec<Episode>,
}

impl AvailabilityPlan {
    /// Returns the bytes per second that a leader needs to replicate the plan's writes.
    pub(super) fn required_bandwidth(&self) -> u32 {
        self.request_memory.map_or(2_000, |_| 200_000)
    }
}

impl Plan {
    pub(super) fn episodes(&self) -> &[Episode] {
        self.availability.as_ref().map_or(&[], |it| &it.episodes)
    }

    /// Turns a base plan into an availability plan by replacing its cluster, clients and faults.
    pub(super) fn with_lasting_faults(self, random: &mut Random) -> Self {
        let (nodes, voters) = random_choice(random, &[(3, 3), (3, 3), (4, 3), (5, 3), (5, 5)]);
        let zookeeper_settings = (random.below(3) == 0).then(|| SimZookeeperSettings {
            seed: self.seed,
            ..SimZookeeperSettings::default()
        });
        let durability = random_choice(
            random,
            &[
                Durability::PageCache,
                Durability::PageCache,
                Durability::Flushed,
            ],
        );
        let mut configs = vec![("min.insync.replicas".to_owned(), "2".to_owned())];
        if durability == Durability::Flushed {
            configs.push(("flush.messages".to_owned(), "1".to_owned()));
        }
        let topic = TopicPlan {
            name: "t0".to_owned(),
            partitions: random_choice(random, &[1, 2, 3]),
            replication_factor: 3,
            configs,
        };
        let request_memory = (random.below(4) == 0).then_some(SMALL_REQUEST_MEMORY);
        let large_batches = ProducerPlan {
            topic: 0,
            partition: 0,
            acks: -1,
            idempotent: true,
            pause_max: Duration::from_secs(4),
            padding_max: SMALL_REQUEST_MEMORY,
        };
        let episodes =
            (0..EPISODE_COUNT).map(|_| random_episode(random, nodes, zookeeper_settings.is_some()));
        Self {
            availability: Some(AvailabilityPlan {
                request_memory,
                episodes: episodes.collect(),
            }),
            nodes,
            controllers: if zookeeper_settings.is_some() {
                nodes
            } else {
                voters
            },
            zookeeper: zookeeper_settings,
            durability,
            allows_unclean_election: false,
            properties: Vec::new(),
            topics: vec![topic],
            producers: vec![large_batches; if request_memory.is_some() { 3 } else { 0 }],
            follower_reads: false,
            has_consumer_group: false,
            fault_duration: Duration::ZERO,
            faults: Vec::new(),
            ..self
        }
    }
}

fn random_episode(random: &mut Random, nodes: usize, has_zookeeper: bool) -> Episode {
    let mut faults = vec![(
        random_millis(random, 2_000, 4_000),
        random_lasting_fault(random, nodes, has_zookeeper),
    )];
    // A DNS fault has an effect only if a second fault forces nodes to reconnect.
    if matches!(faults[0].1, LastingFault::NameServer(_)) || random.below(2) == 0 {
        let pause_max = random_choice(random, &[0, 2_000, 8_000]);
        faults.push((
            random_millis(random, 0, pause_max),
            random_lasting_fault(random, nodes, has_zookeeper),
        ));
    }
    Episode { faults }
}

fn random_lasting_fault(random: &mut Random, nodes: usize, has_zookeeper: bool) -> LastingFault {
    let target = random_target(random, nodes);
    let flows = [
        Flow::Both,
        Flow::Received,
        Flow::Sent,
        Flow::IncomingConnections,
        Flow::OutgoingConnections,
    ];
    let flow = random_choice(random, &flows);
    match random.below(20) {
        0 | 1 => LastingFault::Crash(
            target,
            random_choice(random, &[Crash::Process, Crash::Machine]),
        ),
        2 => LastingFault::Pause(target),
        3 | 4 => LastingFault::Isolate(target, flow),
        5 | 6 => LastingFault::CutFromPeers(target, flow),
        7 if has_zookeeper => LastingFault::CutFromZookeeper(target),
        7..10 => LastingFault::CutLink(target, random_target(random, nodes), flow),
        10 | 11 => LastingFault::SilentConnections(target),
        12 => {
            let bytes_per_second =
                NonZeroU32::new(random_choice(random, &[100, 2_000, 20_000, 200_000]));
            LastingFault::SlowLinks(target, bytes_per_second.unwrap_or(NonZeroU32::MIN))
        }
        13..16 => LastingFault::NameServer(NameServer {
            delay: Duration::from_millis(random_choice(random, &[5, 5_000, 20_000])),
            fails: random.below(3) > 0,
        }),
        _ => random_disk_fault(random, target),
    }
}

fn random_disk_fault(random: &mut Random, target: Target) -> LastingFault {
    let operations = [
        DiskOperation::Read,
        DiskOperation::Write,
        DiskOperation::Flush,
    ];
    let fault = match random.below(8) {
        0 | 1 => LastingDiskFault::Full,
        2 | 3 => LastingDiskFault::Errors(random_choice(random, &operations)),
        4 | 5 => LastingDiskFault::HungFlushes,
        _ => LastingDiskFault::SlowFlushes(Duration::from_millis(random_choice(
            random,
            &[300, 1_000, 2_500, 5_000],
        ))),
    };
    LastingFault::Disk(target, fault)
}
