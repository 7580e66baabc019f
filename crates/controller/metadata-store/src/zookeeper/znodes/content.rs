//! Encodes and decodes znode data: Kafka's JSON formats, and Highwater's own under `/highwater`.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use metadata::records::PartitionRecord;
use metadata::records::partition::RecordedBranch;
use metadata::{
    Config, LeaderRecoveryState, PRODUCER_ID_BLOCK_SIZE, PartitionRegistration, Record, Rewind,
    Topic,
};
use serde_json::{Map, Value, json};
use types::{BrokerId, ControllerEpoch, LeaderEpoch, Timestamp, TopicId, Uuid};

use super::paths::CONFIGS;

/// A znode with invalid data. The store reports it and changes nothing.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error(
    "the znode {path} cannot be used: {reason}. Nothing was changed; repair it with ZooKeeper's \
     shell, or correct zookeeper.connect (with its chroot)"
)]
pub(crate) struct MalformedZnode {
    /// Path relative to the chroot.
    pub(crate) path: String,
    pub(crate) reason: String,
}

pub(super) type ParseResult<T> = Result<T, String>;

/// Attaches the znode's path to a parse error.
pub(crate) fn with_path<T>(path: &str, read: ParseResult<T>) -> Result<T, MalformedZnode> {
    read.map_err(|reason| MalformedZnode {
        path: path.to_owned(),
        reason,
    })
}

/// Rejects a record that cannot be sent to brokers, because a string from its znode is too long.
pub(super) fn check_encodable(record: Record) -> ParseResult<Record> {
    record.encode().map_err(|error| error.to_string())?;
    Ok(record)
}

pub(super) fn json_bytes(value: &Value) -> Bytes {
    Bytes::from(value.to_string())
}

pub(super) fn parse_object(data: &[u8]) -> ParseResult<Map<String, Value>> {
    match serde_json::from_slice(data) {
        Ok(Value::Object(object)) => Ok(object),
        Ok(other) => Err(format!(
            "it contains {}, not a JSON object",
            json_type_name(&other)
        )),
        Err(error) => Err(format!("it does not contain valid JSON: {error}")),
    }
}

/// Parses a JSON object whose `version` must be between 1 and `newest`.
pub(super) fn parse_versioned(data: &[u8], newest: i32) -> ParseResult<Map<String, Value>> {
    let object = parse_object(data)?;
    let value = field(&object, "version")?;
    let text = value.as_str().and_then(|text| text.parse().ok());
    let version = value.as_i64().or(text);
    match version {
        Some(version) if (1..=i64::from(newest)).contains(&version) => Ok(object),
        _ => Err(format!(
            "its \"version\" is {value}, but this release supports only 1 to {newest}"
        )),
    }
}

pub(super) fn json_type_name(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "a boolean",
        Value::Number(_) => "a number",
        Value::String(_) => "a string",
        Value::Array(_) => "a list",
        Value::Object(_) => "an object",
    }
}

pub(super) fn field<'a>(object: &'a Map<String, Value>, name: &str) -> ParseResult<&'a Value> {
    object
        .get(name)
        .ok_or_else(|| format!("the field \"{name}\" is missing"))
}

pub(super) fn parse_integer<T: TryFrom<i64>>(value: &Value, name: &str) -> ParseResult<T> {
    let number = value.as_i64().and_then(|number| T::try_from(number).ok());
    number.ok_or_else(|| format!("\"{name}\" is {value}, not a number in its range"))
}

pub(super) fn integer_field<T: TryFrom<i64>>(
    object: &Map<String, Value>,
    name: &str,
) -> ParseResult<T> {
    parse_integer(field(object, name)?, name)
}

pub(super) fn string_field<'a>(object: &'a Map<String, Value>, name: &str) -> ParseResult<&'a str> {
    let value = field(object, name)?;
    value
        .as_str()
        .ok_or_else(|| format!("\"{name}\" is {}, not a string", json_type_name(value)))
}

pub(super) fn bool_field(object: &Map<String, Value>, name: &str) -> ParseResult<bool> {
    let value = field(object, name)?;
    value
        .as_bool()
        .ok_or_else(|| format!("\"{name}\" is {}, not true or false", json_type_name(value)))
}

pub(super) fn parse_uuid(text: &str) -> ParseResult<Uuid> {
    text.parse::<Uuid>()
}

pub(super) fn parse_list<'a>(value: &'a Value, name: &str) -> ParseResult<&'a Vec<Value>> {
    value
        .as_array()
        .ok_or_else(|| format!("\"{name}\" is {}, not a list", json_type_name(value)))
}

fn broker_list(value: &Value, name: &str) -> ParseResult<Vec<BrokerId>> {
    let ids = parse_list(value, name)?.iter();
    ids.map(|id| parse_integer(id, name).map(BrokerId))
        .collect()
}

fn broker_list_field(object: &Map<String, Value>, name: &str) -> ParseResult<Vec<BrokerId>> {
    broker_list(field(object, name)?, name)
}

pub(super) fn uuid_list_field(object: &Map<String, Value>, name: &str) -> ParseResult<Vec<Uuid>> {
    let ids = parse_list(field(object, name)?, name)?.iter();
    ids.map(|value| parse_uuid(value.as_str().unwrap_or_default()))
        .collect()
}

fn raw_ids(ids: &[BrokerId]) -> Vec<i32> {
    ids.iter().map(|id| id.0).collect()
}

pub(super) fn uuid_strings(ids: &[Uuid]) -> Vec<String> {
    ids.iter().map(Uuid::to_string).collect()
}

/// Encodes `/cluster/id`.
pub(crate) fn encode_cluster_id(id: &str) -> Bytes {
    json_bytes(&json!({"version": "1", "id": id}))
}

pub(crate) fn read_cluster_id(data: &[u8]) -> ParseResult<String> {
    Ok(string_field(&parse_versioned(data, 1)?, "id")?.to_owned())
}

/// Encodes `/controller` in the format of Kafka 3.4 and later.
pub(crate) fn encode_controller(broker: BrokerId, now_ms: i64) -> Bytes {
    json_bytes(&json!({
        "version": 2,
        "brokerid": broker.0,
        "timestamp": now_ms.to_string(),
        "kraftControllerEpoch": -1,
    }))
}

pub(crate) fn read_controller(data: &[u8]) -> ParseResult<BrokerId> {
    integer_field(&parse_versioned(data, 2)?, "brokerid").map(BrokerId)
}

/// Encodes `/controller_epoch` as a decimal number.
pub(crate) fn encode_controller_epoch(epoch: ControllerEpoch) -> Bytes {
    Bytes::from(epoch.0.to_string())
}

pub(crate) fn read_controller_epoch(data: &[u8]) -> ParseResult<ControllerEpoch> {
    let text = std::str::from_utf8(data).unwrap_or_default();
    match text.trim().parse::<i32>() {
        Ok(i32::MAX) => Err(format!("no election can follow epoch {}", i32::MAX)),
        Ok(epoch) if epoch >= 0 => Ok(ControllerEpoch(epoch)),
        _ => Err(format!("\"{}\" is not an epoch", text.escape_debug())),
    }
}

/// Encodes `/feature` for a ZooKeeper-mode cluster that has no finalized features.
pub(crate) fn encode_empty_features() -> Bytes {
    json_bytes(&json!({"version": 2, "status": 1, "features": {}}))
}

/// Encodes `/feature` with a feature that Kafka does not support, so that its brokers exit. Their
/// error quotes the name.
pub(crate) fn encode_kafka_fence() -> Bytes {
    let levels = json!({"min_version_level": 1, "max_version_level": 1});
    let features = json!({"needs-export-zookeeper-of-highwater-0.4": levels});
    json_bytes(&json!({"version": 2, "status": 1, "features": features}))
}

/// Encodes `/highwater/commit`.
pub(crate) fn encode_commit(epoch: ControllerEpoch, sequence: u64) -> Bytes {
    json_bytes(&json!({"version": 1, "controller_epoch": epoch.0, "sequence": sequence}))
}

/// Returns the epoch and sequence number of the last commit, or `None` before the first commit.
pub(crate) fn read_commit(data: &[u8]) -> ParseResult<Option<(ControllerEpoch, u64)>> {
    if data.is_empty() {
        return Ok(None);
    }
    let object = parse_versioned(data, 1)?;
    let sequence: i64 = integer_field(&object, "sequence")?;
    let sequence = u64::try_from(sequence).map_err(|_| "\"sequence\" is negative".to_owned())?;
    Ok(Some((
        ControllerEpoch(integer_field(&object, "controller_epoch")?),
        sequence,
    )))
}

/// Encodes `/brokers/topics/T` in version 3. `later` lists partitions that are assigned now but
/// created by a later write.
pub(crate) fn encode_topic(topic: &Topic, later: &[&PartitionRecord]) -> Bytes {
    let mut partitions = Map::new();
    let (mut adding, mut removing) = (Map::new(), Map::new());
    for (index, partition) in topic.partitions.iter() {
        let index = index.to_string();
        if !partition.adding_replicas.is_empty() {
            adding.insert(index.clone(), json!(raw_ids(&partition.adding_replicas)));
        }
        if !partition.removing_replicas.is_empty() {
            removing.insert(index.clone(), json!(raw_ids(&partition.removing_replicas)));
        }
        partitions.insert(index, json!(raw_ids(&partition.replicas)));
    }
    for partition in later {
        partitions.insert(
            partition.partition_id.to_string(),
            json!(partition.replicas),
        );
    }
    json_bytes(&json!({
        "version": 3,
        "topic_id": topic.id.to_string(),
        "partitions": partitions,
        "adding_replicas": adding,
        "removing_replicas": removing,
    }))
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Assignment {
    pub(crate) replicas: Vec<BrokerId>,
    pub(crate) adding: Vec<BrokerId>,
    pub(crate) removing: Vec<BrokerId>,
}

pub(crate) type Assignments = BTreeMap<i32, Assignment>;

/// The error for a topic whose ID is neither in its znode nor under `/highwater`.
pub(super) const MISSING_TOPIC_ID: &str = "it has no \"topic_id\": Kafka before 2.8 or one of \
    its tools wrote it. Copy the ID from a partition.metadata file of the topic, or remove the \
    znode if the topic has no logs. Before an import, start the cluster once with Kafka 2.8 or \
    later instead";

/// Reads `/brokers/topics/T`. The tools of Kafka before 2.8 drop the topic ID.
pub(crate) fn read_topic(data: &[u8]) -> ParseResult<(Option<TopicId>, Assignments)> {
    let object = parse_versioned(data, 3)?;
    let topic_id = string_field(&object, "topic_id").ok();
    let topic_id = topic_id.map(parse_uuid).transpose()?;
    let read = |name: &str| -> ParseResult<BTreeMap<i32, Vec<BrokerId>>> {
        let Some(value) = object.get(name) else {
            return Ok(BTreeMap::new());
        };
        let entries = value
            .as_object()
            .ok_or_else(|| format!("\"{name}\" is {}, not an object", json_type_name(value)))?;
        let mut lists = BTreeMap::new();
        for (index, ids) in entries {
            let number = index.parse::<i32>().ok().filter(|index| *index >= 0);
            let number = number.ok_or_else(|| {
                format!(
                    "\"{}\" in \"{name}\" is not a partition",
                    index.escape_debug()
                )
            })?;
            lists.insert(number, broker_list(ids, name)?);
        }
        Ok(lists)
    };
    field(&object, "partitions")?;
    let (mut adding, mut removing) = (read("adding_replicas")?, read("removing_replicas")?);
    let assignments = read("partitions")?.into_iter().map(|(index, replicas)| {
        let assignment = Assignment {
            replicas,
            adding: adding.remove(&index).unwrap_or_default(),
            removing: removing.remove(&index).unwrap_or_default(),
        };
        (index, assignment)
    });
    Ok((topic_id, assignments.collect()))
}

/// Encodes `/brokers/topics/T/partitions/P/state`.
pub(crate) fn encode_state(partition: &PartitionRegistration, epoch: ControllerEpoch) -> Bytes {
    let mut state = json!({
        "controller_epoch": epoch.0,
        "leader": partition.leader.0,
        "version": 1,
        "leader_epoch": partition.leader_epoch.0,
        "isr": raw_ids(&partition.in_sync),
    });
    if partition.leader_recovery_state != LeaderRecoveryState::Recovered
        && let Some(state) = state.as_object_mut()
    {
        let number = partition.leader_recovery_state.number();
        state.insert("leader_recovery_state".to_owned(), json!(number));
    }
    json_bytes(&state)
}

/// The content of a partition's `state` znode.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct PartitionState {
    pub(crate) leader: BrokerId,
    pub(crate) leader_epoch: LeaderEpoch,
    pub(crate) controller_epoch: ControllerEpoch,
    pub(crate) in_sync: Vec<BrokerId>,
    pub(crate) leader_recovery_state: i8,
}

pub(crate) fn read_state(data: &[u8]) -> ParseResult<PartitionState> {
    let object = parse_versioned(data, 1)?;
    let leader_recovery_state = match object.get("leader_recovery_state") {
        Some(value) => parse_integer(value, "leader_recovery_state")?,
        None => 0,
    };
    Ok(PartitionState {
        leader: BrokerId(integer_field(&object, "leader")?),
        leader_epoch: LeaderEpoch(integer_field(&object, "leader_epoch")?),
        controller_epoch: ControllerEpoch(integer_field(&object, "controller_epoch")?),
        in_sync: broker_list_field(&object, "isr")?,
        leader_recovery_state,
    })
}

/// Encodes `/highwater/topics/T`. The topic ID ties the child znodes to one incarnation of the
/// topic.
pub(crate) fn encode_topic_extras(topic: TopicId) -> Bytes {
    json_bytes(&json!({"version": 1, "topic_id": topic.to_string()}))
}

pub(crate) fn read_topic_extras(data: &[u8]) -> ParseResult<TopicId> {
    parse_uuid(string_field(&parse_versioned(data, 1)?, "topic_id")?)
}

/// Encodes `/highwater/topics/T/P`, which holds the partition fields that Kafka's `state` znode
/// lacks.
pub(crate) fn encode_partition_extras(partition: &PartitionRegistration) -> Bytes {
    let mut extras = json!({
        "version": 1,
        "directories": uuid_strings(&partition.directories),
        "eligible_leaders": raw_ids(&partition.eligible_leaders),
        "last_known_eligible_leaders": raw_ids(&partition.last_known_eligible_leaders),
    });
    if let Some(epoch) = partition.last_unclean_epoch {
        extras["last_unclean_epoch"] = epoch.0.into();
    }
    if partition.last_rewind != Rewind::default() {
        extras["rewind_epoch"] = partition.last_rewind.epoch.0.into();
        extras["rewind_timestamp"] = partition.last_rewind.time.0.into();
    }
    if !partition.branches.is_empty() {
        let branches = partition.branches.iter();
        extras["branches"] = branches
            .map(|(it, time)| json!([it.epoch.0, it.parent_epoch.0, it.start_offset.0, time.0]))
            .collect();
    }
    json_bytes(&extras)
}

/// The partition fields that Kafka's `state` znode lacks.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct PartitionExtras {
    pub(crate) directories: Vec<Uuid>,
    pub(crate) eligible_leaders: Vec<BrokerId>,
    pub(crate) last_known_eligible_leaders: Vec<BrokerId>,
    pub(crate) last_unclean_epoch: Option<i32>,
    pub(crate) last_rewind: Rewind,
    pub(crate) branches: Vec<RecordedBranch>,
}

fn parse_branches(value: &Value) -> ParseResult<Vec<RecordedBranch>> {
    let branches: Vec<_> = serde_json::from_value(value.clone())
        .map_err(|error| format!("\"branches\" is invalid: {error}"))?;
    let to_branch = |(epoch, parent_epoch, start_offset, timestamp)| RecordedBranch {
        epoch,
        parent_epoch,
        start_offset,
        timestamp,
    };
    Ok(branches.into_iter().map(to_branch).collect())
}

pub(crate) fn read_partition_extras(data: &[u8]) -> ParseResult<PartitionExtras> {
    let object = parse_versioned(data, 1)?;
    Ok(PartitionExtras {
        directories: uuid_list_field(&object, "directories")?,
        eligible_leaders: broker_list_field(&object, "eligible_leaders")?,
        last_known_eligible_leaders: broker_list_field(&object, "last_known_eligible_leaders")?,
        last_unclean_epoch: object
            .get("last_unclean_epoch")
            .map(|it| parse_integer(it, "last_unclean_epoch"))
            .transpose()?,
        last_rewind: match object.contains_key("rewind_epoch") {
            true => Rewind {
                epoch: LeaderEpoch(integer_field(&object, "rewind_epoch")?),
                time: Timestamp(integer_field(&object, "rewind_timestamp")?),
            },
            false => Rewind::default(),
        },
        branches: object
            .get("branches")
            .map_or(Ok(Vec::new()), parse_branches)?,
    })
}

/// Encodes a configuration znode such as `/config/topics/T`. Kafka ignores the ID of the `topic`.
pub(crate) fn encode_config(config: Option<&Config>, topic: Option<TopicId>) -> Bytes {
    let keys = config.into_iter().flatten();
    let keys: Map<_, _> = keys
        .map(|(key, value)| (key.to_string(), json!(&**value)))
        .collect();
    let mut json = json!({"version": 1, "config": keys});
    if let Some(id) = topic {
        json["topic_id"] = json!(id.to_string());
    }
    json_bytes(&json)
}

/// Returns the topic for which a configuration znode was written. Kafka, its tools and releases
/// before 0.4.0 name none.
pub(super) fn read_config_topic(data: &[u8]) -> Option<TopicId> {
    config_topic(&parse_object(data).ok()?)
}

fn config_topic(object: &Map<String, Value>) -> Option<TopicId> {
    parse_uuid(string_field(object, "topic_id").ok()?).ok()
}

/// Returns the data of a configuration znode, unless it is missing or empty. A controller leaves
/// neither.
pub(crate) fn unless_lost(data: Option<&Bytes>) -> Option<&Bytes> {
    data.filter(|it| !it.is_empty())
}

pub(crate) fn read_config(data: &[u8]) -> ParseResult<Config> {
    match data.is_empty() {
        true => Ok(Config::new()),
        false => read_config_and_topic(data).map(|(config, _)| config),
    }
}

pub(super) fn read_config_and_topic(data: &[u8]) -> ParseResult<(Config, Option<TopicId>)> {
    let object = parse_versioned(data, 1)?;
    let value = field(&object, "config")?;
    let entries = value
        .as_object()
        .ok_or_else(|| format!("\"config\" is {}, not an object", json_type_name(value)))?;
    let mut config = Config::new();
    for (key, value) in entries {
        let value = value.as_str().ok_or_else(|| {
            format!(
                "the value of {key} is {}, not a string",
                json_type_name(value)
            )
        })?;
        config.insert(key.as_str().into(), value.into());
    }
    Ok((config, config_topic(&object)))
}

/// Returns the path of the znode whose change a notification under `/config/changes` announces.
pub(crate) fn read_config_notification(data: &[u8]) -> ParseResult<String> {
    let object = parse_versioned(data, 2)?;
    let text = |name| string_field(&object, name);
    Ok(match text("entity_path") {
        Ok(path) => format!("{CONFIGS}/{path}"),
        Err(_) => format!(
            "{CONFIGS}/{}/{}",
            text("entity_type")?,
            text("entity_name")?
        ),
    })
}

/// The data of `/admin/delete_topics/T` once the deletion is committed. Tools leave it empty.
pub(crate) const COMMITTED_DELETION: Bytes =
    Bytes::from_static(br#"{"version":1,"committed":true}"#);

/// Encodes `/latest_producer_id_block`. The block omits skipped IDs, because Kafka fails if its
/// size exceeds 32 bits.
pub(crate) fn encode_producer_ids(broker: i32, next: i64) -> Bytes {
    let first = (next - PRODUCER_ID_BLOCK_SIZE).max(0);
    json_bytes(&json!({
        "version": 1,
        "broker": broker,
        "block_start": first.to_string(),
        "block_end": (next - 1).to_string(),
    }))
}

/// Returns the first producer ID after the latest block, or `None` if no block has been allocated.
pub(crate) fn read_producer_ids(data: &[u8]) -> ParseResult<Option<i64>> {
    if data.is_empty() {
        return Ok(None);
    }
    let object = parse_versioned(data, 1)?;
    let end = string_field(&object, "block_end")?;
    let end = end
        .parse::<i64>()
        .ok()
        .filter(|end| (0..i64::MAX).contains(end));
    let end = end.ok_or_else(|| "\"block_end\" is not a producer id".to_owned())?;
    Ok(Some(end + 1))
}

/// Encodes `/highwater/producer_ids`.
pub(crate) fn encode_next_producer_id(next: i64) -> Bytes {
    json_bytes(&json!({"version": 1, "next_producer_id": next}))
}

pub(crate) fn read_next_producer_id(data: &[u8]) -> ParseResult<i64> {
    integer_field(&parse_versioned(data, 1)?, "next_producer_id")
}

/// Encodes `/highwater/features`.
pub(crate) fn encode_features(levels: &BTreeMap<Arc<str>, i16>) -> Bytes {
    let levels: Map<_, _> = levels
        .iter()
        .map(|(name, level)| (name.to_string(), json!(level)))
        .collect();
    json_bytes(&json!({"version": 1, "features": levels}))
}

pub(crate) fn read_features(data: &[u8]) -> ParseResult<BTreeMap<String, i16>> {
    if data.is_empty() {
        return Ok(BTreeMap::new());
    }
    let object = parse_versioned(data, 1)?;
    let value = field(&object, "features")?;
    let entries = value
        .as_object()
        .ok_or_else(|| format!("\"features\" is {}, not an object", json_type_name(value)))?;
    entries
        .iter()
        .map(|(name, level)| Ok((name.clone(), parse_integer(level, name)?)))
        .collect()
}

/// Encodes a znode under `/highwater/security`: the record's metadata log encoding, in hexadecimal.
pub(crate) fn encode_record(record: &Record) -> Result<Bytes, String> {
    let encoded = record.encode().map_err(|error| error.to_string())?;
    let digits: String = encoded.iter().map(|byte| format!("{byte:02x}")).collect();
    Ok(json_bytes(
        &json!({"version": 1, "kind": record.name(), "record": digits}),
    ))
}

pub(crate) fn read_record(data: &[u8]) -> ParseResult<Record> {
    let object = parse_versioned(data, 1)?;
    let digits = string_field(&object, "record")?.as_bytes().chunks(2);
    let byte = |digits: &[u8]| {
        let digits = std::str::from_utf8(digits).unwrap_or_default();
        u8::from_str_radix(digits, 16)
            .map_err(|_| format!("\"{}\" are not hexadecimal digits", digits.escape_debug()))
    };
    let encoded: Vec<u8> = digits.map(byte).collect::<ParseResult<_>>()?;
    Record::decode(encoded.into()).map_err(|error| error.to_string())
}
