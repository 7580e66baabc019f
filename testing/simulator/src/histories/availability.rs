//! Plans that test availability: long-lasting partial faults, default broker timeouts and little
//! traffic.

use std::num::NonZeroU32;
use std::time::Duration;

use environment_sim::{Crash, DiskOperation, NameServer, Random};

use super::fault::random_target;
use super::lasting_fault::{Flow, LastingDiskFault, LastingFault};
use super::plan::{Plan, ProducerPlan, random_choice, random_millis};

/// The number of cases in [`lasting_fault`]. It is odd, so that every fourth seed cycles through
/// all of them.
const FAULT_KINDS: u64 = 17;
/// A value of `queued.max.request.bytes` that a single large batch exhausts.
const SMALL_REQUEST_MEMORY: u64 = 20_000;

/// A group of faults that are injected into a healthy cluster and all end at the same time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Episode {
    /// The faults, each with the delay before its injection.
    pub faults: Vec<(Duration, LastingFault)>,
}

/// The lasting faults of a plan. The liveness checker verifies that writes resume during them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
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

    /// Adds an episode in which a node loses its link to ZooKeeper.
    pub(super) fn add_zookeeper_episode(&mut self, random: &mut Random, nodes: usize) {
        let fault = LastingFault::CutFromZookeeper(random_target(random, nodes));
        self.episodes.push(random_episode(random, nodes, fault));
    }
}

impl Plan {
    pub(super) fn episodes(&self) -> &[Episode] {
        self.availability.as_ref().map_or(&[], |it| &it.episodes)
    }

    /// Turns a base plan into an availability plan by replacing its cluster, clients and faults.
    pub(super) fn use_lasting_faults(&mut self, random: &mut Random) {
        let (nodes, voters) = random_choice(random, &[(3, 3), (3, 3), (4, 3), (5, 3), (5, 5)]);
        // The first faults rotate with the seed, so that a short run injects every kind.
        let episodes = [0, FAULT_KINDS / 2].map(|shift| {
            let kind = self.seed.wrapping_add(shift) % FAULT_KINDS;
            let first = lasting_fault(kind, random, nodes);
            random_episode(random, nodes, first)
        });
        *self = Self {
            nodes,
            controllers: voters,
            network: self.network.clone(),
            flush_latency: self.flush_latency,
            availability: Some(AvailabilityPlan {
                request_memory: None,
                episodes: episodes.into(),
            }),
            ..Self::minimal(self.seed)
        };
        self.topics[0].partitions = random_choice(random, &[1, 2, 3]);
        if random.below(3) == 0 {
            self.flush_before_acknowledging();
        }
        if random.below(4) == 0 {
            self.exhaust_request_memory();
        }
    }

    /// Lowers the request memory, and adds producers whose batches can each exhaust it.
    pub fn exhaust_request_memory(&mut self) {
        self.availability.get_or_insert_default().request_memory = Some(SMALL_REQUEST_MEMORY);
        let large_batches = ProducerPlan {
            topic: 0,
            partition: 0,
            acks: -1,
            idempotent: true,
            pause_max: Duration::from_secs(4),
            padding_max: SMALL_REQUEST_MEMORY,
        };
        self.producers.extend([large_batches; 3]);
    }
}

fn random_episode(random: &mut Random, nodes: usize, first: LastingFault) -> Episode {
    let mut faults = vec![(random_millis(random, 2_000, 4_000), first)];
    // A DNS fault has an effect only if a second fault forces nodes to reconnect.
    if matches!(first, LastingFault::NameServer(_)) || random.below(2) == 0 {
        let pause_max = random_choice(random, &[0, 2_000, 8_000]);
        faults.push((
            random_millis(random, 0, pause_max),
            lasting_fault(random.below(FAULT_KINDS), random, nodes),
        ));
    }
    Episode { faults }
}

fn lasting_fault(kind: u64, random: &mut Random, nodes: usize) -> LastingFault {
    let target = random_target(random, nodes);
    let flows = [
        Flow::Both,
        Flow::Received,
        Flow::Sent,
        Flow::IncomingConnections,
        Flow::OutgoingConnections,
    ];
    let flow = random_choice(random, &flows);
    match kind {
        0 => LastingFault::Crash(
            target,
            random_choice(random, &[Crash::Process, Crash::Machine]),
        ),
        1 => LastingFault::Pause(target),
        2 | 3 => LastingFault::Isolate(target, flow),
        4 | 5 => LastingFault::CutFromPeers(target, flow),
        6 | 7 => LastingFault::CutLink(target, random_target(random, nodes), flow),
        8 => LastingFault::SilentConnections(target),
        9 | 10 => {
            let bytes_per_second =
                NonZeroU32::new(random_choice(random, &[100, 2_000, 20_000, 200_000]));
            LastingFault::SlowLinks(target, bytes_per_second.unwrap_or(NonZeroU32::MIN))
        }
        11 | 12 => LastingFault::NameServer(NameServer {
            delay: Duration::from_millis(random_choice(random, &[5, 5_000, 20_000])),
            fails: random.below(3) > 0,
        }),
        13 => LastingFault::Disk(target, LastingDiskFault::Full),
        14 => {
            use DiskOperation::{Flush, Read, Write};
            let operation = random_choice(random, &[Read, Write, Flush]);
            LastingFault::Disk(target, LastingDiskFault::Errors(operation))
        }
        15 => LastingFault::Disk(target, LastingDiskFault::HungFlushes),
        _ => {
            let time = Duration::from_millis(random_choice(random, &[300, 1_000, 2_500, 5_000]));
            LastingFault::Disk(target, LastingDiskFault::SlowFlushes(time))
        }
    }
}
