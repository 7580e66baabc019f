//! Handles AddPartitionsToTxn, which adds partitions to a transaction or verifies that they are in
//! it. Versions up to 3 come from producers. Later versions come from partition leaders on behalf
//! of their producers.

use codec::Text;
use environment::Reply;
use metadata::Image;
use protocol::ErrorCode;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
    AddPartitionsToTxnResult, AddPartitionsToTxnTopic, AddPartitionsToTxnTopicResult,
    AddPartitionsToTxnTransaction,
};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use transaction_core::{AddPartitions, TransactionVersion, VerifyPartitions};
use types::{PartitionIndex, TopicName, TopicPartition};

use super::TransactionCoordinator;
use super::convert::{
    CoordinatorResult, error_code_for_version, flatten_result, partition, producer,
};
use crate::api::access::{Operation, Resource, Topics};
use crate::api::parts::ResponseParts;
use crate::api::request::Request;

/// First version that supports PRODUCER_FENCED.
const FENCED_VERSION: i16 = 2;
/// First version that is sent by brokers and supports multiple transactions.
const BATCHED_VERSION: i16 = 4;

pub(crate) fn add_partitions_to_txn(
    shared: &Shared,
    txn_coordinator: &TransactionCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: AddPartitionsToTxnRequest,
) -> Reply {
    let version = request.version();
    if version >= BATCHED_VERSION
        && let Err(error) = request.check(Operation::ClusterAction, Resource::CLUSTER)
    {
        return request.reply(&AddPartitionsToTxnResponse {
            error_code: error.code(),
            ..AddPartitionsToTxnResponse::default()
        });
    }
    let transactions = match version {
        BATCHED_VERSION.. => body.transactions,
        _ => vec![to_batched_transaction(body)],
    };
    if transactions.is_empty() {
        return request.reply(&AddPartitionsToTxnResponse::default());
    }
    let results = transactions
        .iter()
        .map(|transaction| AddPartitionsToTxnResult {
            transactional_id: transaction.transactional_id.detached(),
            ..AddPartitionsToTxnResult::default()
        });
    let results = ResponseParts::new(results.collect());
    let image = shared.image.load();
    let mut reply = Reply::Later;
    for (index, transaction) in transactions.iter().enumerate() {
        let results = results.clone();
        let partitions = requested_partitions(transaction);
        let respond = move |topic_results| {
            let results = results.complete(index, |result| result.topic_results = topic_results)?;
            Some(build_response(version, results))
        };
        let errors = validation_errors(request, &image, transaction, &partitions);
        if let Some(errors) = errors {
            if let Some(response) = respond(results_by_topic(&partitions, &errors)) {
                reply = request.reply(&response);
            }
            continue;
        }
        reply = submit_to_coordinator(
            txn_coordinator,
            cx,
            request,
            transaction,
            move |coordinator_result| {
                respond(to_topic_results(version, &partitions, coordinator_result))
            },
        );
    }
    reply
}

fn submit_to_coordinator(
    txn_coordinator: &TransactionCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    transaction: &AddPartitionsToTxnTransaction,
    respond: impl FnOnce(CoordinatorResult) -> Option<AddPartitionsToTxnResponse> + Send + 'static,
) -> Reply {
    let key = &transaction.transactional_id;
    let id = (&**key).into();
    let producer = producer(transaction.producer_id, transaction.producer_epoch);
    let partitions = requested_partitions(transaction);

    if transaction.verify_only {
        let verify = VerifyPartitions {
            id,
            producer,
            partitions,
        };
        return txn_coordinator.submit_part(
            cx,
            request.to,
            key,
            |transactions, ticket, step| transactions.verify_partitions(ticket, &verify, step),
            respond,
        );
    }
    let add = AddPartitions {
        id,
        producer,
        partitions,
        version: match request.version() {
            BATCHED_VERSION.. => TransactionVersion::EPOCH_BUMP,
            _ => TransactionVersion::INITIAL,
        },
    };
    txn_coordinator.submit_part(
        cx,
        request.to,
        key,
        |transactions, ticket, step| transactions.add_partitions(ticket, add, step),
        respond,
    )
}

/// Converts a single-transaction request to the batched format.
fn to_batched_transaction(body: AddPartitionsToTxnRequest) -> AddPartitionsToTxnTransaction {
    AddPartitionsToTxnTransaction {
        transactional_id: body.v3_and_below_transactional_id,
        producer_id: body.v3_and_below_producer_id,
        producer_epoch: body.v3_and_below_producer_epoch,
        verify_only: false,
        topics: body.v3_and_below_topics,
    }
}

fn requested_partitions(transaction: &AddPartitionsToTxnTransaction) -> Vec<TopicPartition> {
    let topics = transaction.topics.iter();
    let all = topics.flat_map(|AddPartitionsToTxnTopic { name, partitions }| {
        let topic = TopicName::trusted(name);
        let partitions = partitions.iter();
        partitions.map(move |index| partition(&topic, *index))
    });
    all.collect()
}

/// Returns an error code for each partition if the transactional ID is empty or unauthorized, or if
/// any partition is unknown or unauthorized. In that case no partition is added.
fn validation_errors(
    request: &Request<'_>,
    image: &Image,
    transaction: &AddPartitionsToTxnTransaction,
    requested: &[TopicPartition],
) -> Option<Vec<ErrorCode>> {
    let all = |error| Some(vec![error; requested.len()]);
    let id = &*transaction.transactional_id;
    let topics = match request.version() {
        // The sending broker has already authorized its client.
        BATCHED_VERSION.. => Topics::new(image),
        _ => {
            let access = request.access(image);
            if let Err(error) = access.check(Operation::Write, Resource::transactional_id(id)) {
                return all(error);
            }
            access.topics()
        }
    };
    if id.is_empty() {
        return all(ErrorCode::InvalidRequest);
    }
    let find = |partition: &TopicPartition| {
        topics.by_name_and_partition(
            partition.topic.as_str(),
            partition.partition,
            Operation::Write,
        )
    };
    let lookups: Vec<_> = requested.iter().map(find).collect();
    if lookups.iter().all(Result::is_ok) {
        return None;
    }
    let codes = lookups.into_iter();
    Some(
        codes
            .map(|it| it.err().unwrap_or(ErrorCode::OperationNotAttempted))
            .collect(),
    )
}

fn to_topic_results(
    version: i16,
    requested: &[TopicPartition],
    result: CoordinatorResult,
) -> Vec<AddPartitionsToTxnTopicResult> {
    let codes = match flatten_result(result) {
        Ok(granted) => {
            let code = |partition| match granted.missing_partitions.contains(partition) {
                true => ErrorCode::TransactionAbortable.code(),
                false => ErrorCode::None.code(),
            };
            requested.iter().map(code).collect()
        }
        Err(error) => vec![error_code_for_version(version, FENCED_VERSION, error); requested.len()],
    };
    group_by_topic(requested, codes)
}

fn results_by_topic(
    requested: &[TopicPartition],
    codes: &[ErrorCode],
) -> Vec<AddPartitionsToTxnTopicResult> {
    group_by_topic(requested, codes.iter().map(|code| code.code()).collect())
}

/// Groups the results by topic. The partitions of a topic are adjacent, as in the request.
fn group_by_topic(
    requested: &[TopicPartition],
    codes: Vec<i16>,
) -> Vec<AddPartitionsToTxnTopicResult> {
    let mut topics: Vec<AddPartitionsToTxnTopicResult> = Vec::new();
    for (partition, partition_error_code) in requested.iter().zip(codes) {
        let PartitionIndex(partition_index) = partition.partition;
        let result = AddPartitionsToTxnPartitionResult {
            partition_index,
            partition_error_code,
        };
        match topics.last_mut() {
            Some(topic) if &*topic.name == partition.topic.as_str() => {
                topic.results_by_partition.push(result);
            }
            _ => topics.push(AddPartitionsToTxnTopicResult {
                name: Text::from(partition.topic.as_str()),
                results_by_partition: vec![result],
            }),
        }
    }
    topics
}

fn build_response(
    version: i16,
    results: Vec<AddPartitionsToTxnResult>,
) -> AddPartitionsToTxnResponse {
    if version >= BATCHED_VERSION {
        return AddPartitionsToTxnResponse {
            results_by_transaction: results,
            ..AddPartitionsToTxnResponse::default()
        };
    }
    let topics = results.into_iter().flat_map(|result| result.topic_results);
    AddPartitionsToTxnResponse {
        results_by_topic_v3_and_below: topics.collect(),
        ..AddPartitionsToTxnResponse::default()
    }
}
