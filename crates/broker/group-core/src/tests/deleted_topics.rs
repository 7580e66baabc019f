//! Offsets are deleted with their topic, and return with it.

use types::{TopicId, TopicName};

use super::simulation::*;
use crate::*;

pub(super) fn commit_offset(
    simulation: &mut Simulation,
    offset: OffsetToCommit,
    is_transactional: bool,
) {
    let (ticket, request) = (
        simulation.new_ticket(),
        commit_request("", -1, vec![offset]),
    );
    if is_transactional {
        let producer = producer_with_id(1);
        simulation
            .run(|groups, step| groups.commit_in_transaction(ticket, producer, request, step));
        simulation.end_transaction(1, true);
    } else {
        simulation.run(|groups, step| groups.commit(ticket, request, step));
    }
}

fn delete_topic(simulation: &mut Simulation) {
    let topics = [(TopicName::trusted("t"), TopicId::from_u128(7))];
    simulation.run(|groups, step| groups.topics_deleted(&topics, step));
}

#[test]
fn topic_deletion_copies_offsets_without_topic_id_in_small_batches() {
    let mut simulation = Simulation::new();
    simulation.commit("", -1, &Vec::from_iter((0..1000).map(|it| ("t", it, 1))));
    simulation.log.batch_bytes_max = Some(20_000);
    delete_topic(&mut simulation);
    let is_copy = |record: &&GroupRecord| match record {
        GroupRecord::Offset {
            value: Some(it), ..
        } => it.is_of_deleted_topic(),
        _ => false,
    };
    assert_eq!(simulation.log.records.iter().filter(is_copy).count(), 1000);
    assert_eq!(simulation.fetch("t", 0), None);
}

#[test]
fn topic_deletion_does_not_revive_group() {
    let mut simulation = Simulation::new();
    simulation.commit("", -1, &[("t", 0, 1)]);
    simulation.auto_commit = false;
    simulation.delete_group();
    delete_topic(&mut simulation);
    simulation.commit_all();
    assert_eq!(simulation.groups().list().count(), 0);
}

#[test]
fn returned_offset_that_is_deleted_before_it_is_written_stays_deleted() {
    let mut simulation = Simulation::new();
    simulation.commit("", -1, &[("t", 0, 1)]);
    delete_topic(&mut simulation);
    simulation
        .cluster
        .topics
        .insert(TopicName::trusted("t"), (TopicId::from_u128(7), 1));
    simulation.log.batch_bytes_max = Some(0);
    simulation.restart();
    assert_eq!(simulation.fetch("t", 0), Some(1));
    simulation.log.batch_bytes_max = None;
    simulation.delete_group();
    simulation.restart();
    assert_eq!(simulation.fetch("t", 0), None);
}

#[test]
fn offset_returns_after_another_topic_has_used_its_name() {
    let replacements: [fn(&mut Simulation, OffsetToCommit); 3] = [
        |it, offset| commit_offset(it, offset, false),
        |it, offset| commit_offset(it, offset, true),
        |it, _| delete_topic(it),
    ];
    for replace in replacements {
        let simulation = &mut Simulation::new();
        let [original, other] = [(6, 20), (7, 1)].map(|(id, offset)| OffsetToCommit {
            topic_id: TopicId::from_u128(id),
            ..offset_to_commit("t", 0, offset)
        });
        simulation
            .cluster
            .topics
            .insert(original.topic.clone(), (original.topic_id, 1));
        commit_offset(simulation, original, false);
        replace(simulation, other);
        assert_ne!(simulation.fetch("t", 0), Some(20));
        simulation.restart();
        assert_eq!(simulation.fetch("t", 0), Some(20));
    }
}

#[test]
fn topic_deletion_removes_its_offsets() {
    let mut simulation = Simulation::new();
    simulation.commit("", -1, &[("t", 0, 1), ("t", 1, 1), ("u", 0, 1)]);
    delete_topic(&mut simulation);
    assert_eq!(
        (
            simulation.fetch("t", 0),
            simulation.fetch("t", 1),
            simulation.fetch("u", 0)
        ),
        (None, None, Some(1))
    );
}
