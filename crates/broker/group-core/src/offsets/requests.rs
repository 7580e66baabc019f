//! Offsets are committed, read and deleted.

use std::sync::Arc;

use coordinator_core::{Producer, Step, Ticket, TransactionEnd};
use types::{Timestamp, TopicName};

use super::tombstone;
use crate::classic::Group;
use crate::groups::answer_after_records;
use crate::records::append_in_batches;
use crate::{
    Answer, Commit, CommittedOffset, DeleteOffsets, FetchOffsets, Generation, GroupError,
    GroupRecord, GroupState, Groups, OffsetToCommit, PartitionOutcome,
};

impl Groups {
    /// A member, or somebody who keeps offsets without being one, commits.
    pub fn commit(&mut self, ticket: Ticket, request: Commit, step: &mut Step<'_, Self>) {
        let check = match self.groups.get(&request.group) {
            Some(group) => check_commit(group, &request, false),
            // A client that only keeps offsets makes a group by it.
            None if request.generation < Generation(0) => Ok(()),
            None => Err(GroupError::GroupNotFound),
        };
        if let Err(error) = check {
            return step.answer_now(ticket, Answer::Commit(Err(error)));
        }
        let now = step.now.wall;
        if let Some(mut group) = self.group(&request.group, step)
            && matches!(
                group.group.state,
                GroupState::Stable | GroupState::PreparingRebalance
            )
        {
            group.restart_session(&request.member);
        }
        let (outcomes, records) = self.decide_offsets(request, now);
        step.append(records);
        answer_after_records(ticket, Answer::Commit(Ok(outcomes)), step);
    }

    /// A producer commits in its transaction (KIP-447): the offsets count when the transaction is committed.
    pub fn commit_in_transaction(
        &mut self,
        ticket: Ticket,
        producer: Producer,
        request: Commit,
        step: &mut Step<'_, Self>,
    ) {
        let check = match self.groups.get(&request.group) {
            _ if request.group.is_empty() => Err(GroupError::InvalidGroupId),
            Some(group) => check_commit(group, &request, true),
            None if request.generation < Generation(0) => Ok(()),
            None => Err(GroupError::IllegalGeneration),
        };
        if let Err(error) = check {
            return step.answer_now(ticket, Answer::Commit(Err(error)));
        }
        let (outcomes, records) = self.decide_offsets(request, step.now.wall);
        step.append_in_transaction(producer, records);
        answer_after_records(ticket, Answer::Commit(Ok(outcomes)), step);
    }

    /// The records of a commit, and what is answered for each partition.
    fn decide_offsets(
        &self,
        request: Commit,
        now: Timestamp,
    ) -> (Vec<PartitionOutcome>, Vec<GroupRecord>) {
        let expire_timestamp = request
            .retention_ms
            .map(|retention| Timestamp(now.0.saturating_add(retention)));
        let mut outcomes = Vec::with_capacity(request.offsets.len());
        let mut records = Vec::with_capacity(request.offsets.len());
        for offset in request.offsets {
            let metadata_max = self.settings.offset_metadata_max;
            let too_large = is_longer(&offset.metadata, metadata_max);
            outcomes.push(PartitionOutcome {
                topic: offset.topic.clone(),
                partition: offset.partition,
                error: too_large.then_some(GroupError::OffsetMetadataTooLarge { metadata_max }),
            });
            if !too_large {
                records.push(GroupRecord::Offset {
                    group: request.group.clone(),
                    topic: offset.topic.clone(),
                    partition: offset.partition,
                    value: Some(committed_offset(offset, now, expire_timestamp)),
                });
            }
        }
        (outcomes, records)
    }

    /// The coordinator of a transaction ends it in this partition. The answer leaves when that is committed.
    pub fn end_transaction(
        &mut self,
        ticket: Ticket,
        end: TransactionEnd,
        step: &mut Step<'_, Self>,
    ) {
        step.end_transaction(end);
        step.answer(ticket, Answer::EndTransaction(Ok(())));
    }

    /// Somebody asks for committed offsets.
    pub fn fetch_offsets(
        &mut self,
        ticket: Ticket,
        request: FetchOffsets,
        step: &mut Step<'_, Self>,
    ) {
        let require_stable = request.require_stable;
        let read = move |groups: &Self| {
            let topics = request.topics.as_deref();
            let stable = request.require_stable;
            Answer::Fetch(Ok(groups.offsets.fetch(&request.group, topics, stable)))
        };
        if require_stable {
            step.answer_with(ticket, read);
        } else {
            step.answer_now(ticket, read(self));
        }
    }

    /// An administrator removes offsets.
    pub fn delete_offsets(
        &mut self,
        ticket: Ticket,
        request: &DeleteOffsets,
        step: &mut Step<'_, Self>,
    ) {
        let group = match self.check_delete_offsets(request) {
            Ok(group) => group,
            Err(error) => return step.answer_now(ticket, Answer::DeleteOffsets(Err(error))),
        };
        let mut outcomes = Vec::new();
        let mut records = Vec::new();
        for (topic, partitions) in &request.topics {
            let error = group
                .is_subscribed(topic)
                .then_some(GroupError::SubscribedToTopic);
            for &partition in partitions {
                outcomes.push(PartitionOutcome {
                    topic: topic.clone(),
                    partition,
                    error,
                });
                if error.is_none() && self.offsets.has(&request.group, topic, partition) {
                    records.push(tombstone(&request.group, topic, partition));
                }
            }
        }
        append_in_batches(records, step);
        answer_after_records(ticket, Answer::DeleteOffsets(Ok(outcomes)), step);
    }

    fn check_delete_offsets(&self, request: &DeleteOffsets) -> Result<&Group, GroupError> {
        if request.group.is_empty() {
            return Err(GroupError::InvalidGroupId);
        }
        let group = self
            .groups
            .get(&request.group)
            .filter(|group| group.state != GroupState::Dead);
        let group = group.ok_or(GroupError::GroupNotFound)?;
        // What other members than consumers read is not known.
        if group.state != GroupState::Empty && !group.is_of_consumers() {
            return Err(GroupError::NonEmptyGroup);
        }
        Ok(group)
    }

    /// Topics are gone: so are the offsets in them.
    pub fn topics_deleted(&mut self, topics: &[TopicName], step: &mut Step<'_, Self>) {
        let mut records = Vec::new();
        for (group, offsets) in self.offsets.groups() {
            for topic in topics {
                let slots = offsets.get(topic).into_iter().flatten();
                records.extend(slots.map(|(partition, _)| tombstone(group, topic, *partition)));
            }
        }
        append_in_batches(records, step);
    }
}

/// Whether a group takes a commit from this sender now. Older producers do not say for whom they commit in a transaction, and a
/// rebalance is no obstacle there.
fn check_commit(group: &Group, request: &Commit, in_transaction: bool) -> Result<(), GroupError> {
    if group.state == GroupState::Dead {
        return Err(GroupError::NotAvailable);
    }
    let claims_generation = request.generation >= Generation(0);
    if !claims_generation && group.state == GroupState::Empty {
        return Ok(());
    }
    if !claims_generation && request.member.is_empty() && request.instance.is_none() {
        // No member, while the group has some.
        return match in_transaction {
            true => Ok(()),
            false => Err(GroupError::UnknownMember),
        };
    }
    group.check_member(&request.member, request.instance.as_ref())?;
    if request.generation != group.generation {
        return Err(GroupError::IllegalGeneration);
    }
    if in_transaction {
        return Ok(());
    }
    if group.state == GroupState::CompletingRebalance {
        // It knows of the new generation and does not own anything in it yet.
        return Err(GroupError::RebalanceInProgress);
    }
    Ok(())
}

fn committed_offset(
    from: OffsetToCommit,
    now: Timestamp,
    expire_timestamp: Option<Timestamp>,
) -> CommittedOffset {
    CommittedOffset {
        offset: from.offset,
        leader_epoch: from.leader_epoch,
        metadata: from.metadata,
        commit_timestamp: now,
        expire_timestamp,
        topic_id: from.topic_id,
    }
}

/// Compares the length in UTF-16 units, as Kafka counts.
fn is_longer(text: &Arc<str>, limit: usize) -> bool {
    text.len() > limit && text.encode_utf16().count() > limit
}
