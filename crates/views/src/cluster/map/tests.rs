//! Tests the maps for given metadata.

use super::MapReplica::{Behind, InSync, Leader, Moving, Offline};
use super::*;
use crate::fixtures::{partition, registered_broker, topics};

fn placement() -> Placement {
    Placement {
        brokers: vec![registered_broker(1, false), registered_broker(2, false)],
        topics: topics(),
    }
}

fn row(placement: &Placement, index: usize) -> (MapCondition, Vec<MapReplica>) {
    let row = placement.map(None, 1).partitions.remove(index);
    (row.condition, row.replicas.into_values().collect())
}

#[test]
fn columns_are_ordered_by_rack_and_include_unregistered_brokers() {
    let mut placement = placement();
    placement.brokers[0].broker.rack = Some("west".to_owned());
    placement.brokers[1].broker.rack = Some("east".to_owned());
    let columns: Vec<_> = placement
        .columns()
        .iter()
        .map(|it| (it.broker, it.live))
        .collect();
    assert_eq!(columns, [(2, true), (1, true), (3, false)]);
}

#[test]
fn offline_isr_member_is_shown_as_offline() {
    let mut placement = placement();
    placement.topics[1].partitions[0].in_sync = vec![3];
    assert_eq!(
        row(&placement, 2),
        (MapCondition::Offline, vec![Offline; 3])
    );
}

#[test]
fn replica_is_moving_only_if_earlier_reassignment_has_same_replicas() {
    let mut placement = placement();
    placement.topics[0].partitions[1].offline.clear();
    let mut earlier = topics();
    earlier[0].partitions[1].adding = vec![3];
    earlier[0].partitions[1].replicas.push(4);
    placement.copy_adding_replicas(&earlier);
    assert_eq!(
        row(&placement, 1),
        (MapCondition::UnderReplicated, vec![Leader, InSync, Behind])
    );
    earlier[0].partitions[1].replicas.pop();
    placement.copy_adding_replicas(&earlier);
    assert_eq!(
        row(&placement, 1),
        (MapCondition::Moving, vec![Leader, InSync, Moving])
    );
}

#[test]
fn internal_topic_is_summarized_unless_selected() {
    let mut placement = placement();
    placement.topics[0].internal = true;
    let map = placement.map(None, 1);
    assert_eq!(map.partitions.len(), 1);
    assert_eq!(
        map.topics[0].replicas[&3],
        BTreeMap::from([(InSync, 1), (Offline, 1)])
    );
    assert_eq!(placement.map(Some("a"), 1).partitions.len(), 2);
}

#[test]
fn large_map_is_grouped_and_paged_worst_first() {
    let mut placement = placement();
    placement.topics[0]
        .partitions
        .resize(1000, partition(1, &[1, 2, 3], &[]));
    let map = placement.map(None, 0);
    assert!(map.partitions.is_empty());
    assert_eq!([&map.topics[0].topic, &map.topics[1].topic], ["b", "a"]);
    assert_eq!(map.conditions[&MapCondition::Good], 999);

    let first = placement.map(Some("a"), 1);
    assert_eq!(first.partitions[0].condition, MapCondition::UnderReplicated);
    let last = placement.map(Some("a"), usize::MAX);
    assert_eq!(
        (first.partitions.len(), last.partitions.len(), last.page),
        (666, 334, 2)
    );
}
