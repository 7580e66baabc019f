//! Replica placement: round-robin over racks, and over the brokers within each rack.
//!
//! Each partition starts one rack after the previous partition. A rack supplies its brokers in
//! rotation, unfenced ones before fenced ones. The rotation advances after every rack has supplied
//! a leader, which spreads leadership evenly within a rack. Followers are shifted further for each
//! partition of such a round, so that those partitions do not all share the same brokers.
//!
//! The first replica is the leader and therefore always unfenced. The same seed yields the same
//! placement.

use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::Image;
use types::BrokerId;

/// The reason why replicas could not be placed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum PlacementError {
    /// The replication factor exceeds the number of usable brokers.
    #[error(
        "The target replication factor of {factor} cannot be reached because only {brokers} \
         broker(s) are registered or some brokers have all their log directories cordoned."
    )]
    TooFewBrokers {
        factor: usize,
        /// Number of registered brokers that are neither shutting down nor fully cordoned.
        brokers: usize,
    },
    /// All usable brokers are fenced.
    #[error("All brokers are currently fenced or have all their log directories cordoned.")]
    AllFenced,
}

/// A SplitMix64 generator. It only spreads load and need not be cryptographically secure.
struct Shuffler(u64);

impl Shuffler {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns a number below `bound`, or zero if `bound` is zero.
    fn below(&mut self, bound: usize) -> usize {
        let below = self.next() % u64::try_from(bound.max(1)).unwrap_or(u64::MAX);
        usize::try_from(below).unwrap_or(0)
    }

    fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            items.swap(last, self.below(last + 1));
        }
    }
}

/// A rotation of brokers that yields each broker at most once per partition.
#[derive(Default)]
struct BrokerRotation {
    brokers: Vec<BrokerId>,
    /// Random starting index of the rotation.
    offset: usize,
    /// Additional shift for the current partition.
    shift: usize,
    /// Number of brokers already used for the current partition.
    taken: usize,
}

impl BrokerRotation {
    fn next(&mut self) -> Option<BrokerId> {
        if self.taken == self.brokers.len() {
            return None;
        }
        let place = (self.offset + self.shift + self.taken) % self.brokers.len();
        self.taken += 1;
        self.brokers.get(place).copied()
    }

    fn begin_partition(&mut self, moved: usize) {
        self.taken = 0;
        self.shift = moved;
    }
}

#[derive(Default)]
struct Rack {
    unfenced: BrokerRotation,
    fenced: BrokerRotation,
}

/// Returns `factor` distinct brokers for each of `partitions` partitions.
pub(crate) fn place_replicas(
    image: &Image,
    partitions: usize,
    factor: usize,
    seed: u64,
) -> Result<Vec<Vec<BrokerId>>, PlacementError> {
    let mut racks = BTreeMap::<Option<Arc<str>>, Rack>::new();
    let (mut brokers, mut in_service) = (0, 0);
    for broker in image
        .brokers()
        .values()
        .filter(|broker| !broker.in_controlled_shutdown)
    {
        if all_cordoned(broker) {
            continue;
        }
        let rack = racks.entry(broker.rack.clone()).or_default();
        let turns = if broker.fenced {
            &mut rack.fenced
        } else {
            &mut rack.unfenced
        };
        turns.brokers.push(broker.id);
        brokers += 1;
        in_service += usize::from(!broker.fenced);
    }
    if factor > brokers {
        return Err(PlacementError::TooFewBrokers { factor, brokers });
    }
    if in_service == 0 {
        return Err(PlacementError::AllFenced);
    }
    let mut shuffler = Shuffler(seed);
    let mut racks: Vec<_> = racks.into_values().collect();
    for rack in &mut racks {
        for turns in [&mut rack.unfenced, &mut rack.fenced] {
            turns.offset = shuffler.below(turns.brokers.len());
        }
    }
    let first_rack = shuffler.below(racks.len());
    let mut placed = Vec::with_capacity(partitions);
    for partition in 0..partitions {
        // The pattern would repeat once every unfenced broker has led a partition. Reshuffle, so
        // that one leader's followers are not always the same few brokers.
        if partition > 0 && in_service > 1 && partition % in_service == 0 {
            shuffler.shuffle(&mut racks);
            for rack in &mut racks {
                shuffler.shuffle(&mut rack.unfenced.brokers);
                shuffler.shuffle(&mut rack.fenced.brokers);
            }
        }
        let (round, within_round) = (partition / racks.len(), partition % racks.len());
        let leading = (first_rack + within_round) % racks.len();
        for (place, rack) in racks.iter_mut().enumerate() {
            let moved = round + if place == leading { 0 } else { within_round };
            rack.unfenced.begin_partition(moved);
            rack.fenced.begin_partition(moved);
        }
        placed.push(place_one(&mut racks, leading, factor));
    }
    Ok(placed)
}

// RENAME place_one place_partition
fn place_one(racks: &mut [Rack], leading: usize, factor: usize) -> Vec<BrokerId> {
    let count = racks.len();
    let mut replicas = Vec::with_capacity(factor);
    let leads = (0..count)
        .map(|step| (leading + step) % count)
        .find_map(|place| {
            let leader = racks.get_mut(place)?.unfenced.next()?;
            Some((place, leader))
        });
    let Some((mut place, leader)) = leads else {
        return replicas;
    };
    replicas.push(leader);
    // This terminates because there are at least `factor` brokers.
    while replicas.len() < factor {
        place = (place + 1) % count;
        let next = racks
            .get_mut(place)
            .and_then(|rack| rack.unfenced.next().or_else(|| rack.fenced.next()));
        replicas.extend(next);
    }
    replicas
}

pub(super) fn all_cordoned(broker: &metadata::BrokerRegistration) -> bool {
    match &broker.cordoned_log_dirs {
        Some(cordoned) if !broker.log_dirs.is_empty() => broker
            .log_dirs
            .iter()
            .all(|directory| cordoned.contains(directory)),
        _ => false,
    }
}
// RENAME all place index
// RENAME all moved shift
// RENAME all turns rotation
// RENAME all in_service unfenced_count
// RENAME all leading leader_rack
// RENAME all leads first_replica
