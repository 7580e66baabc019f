//! Tagged fields that Highwater adds to Kafka's messages. Kafka ignores unknown tags.

use super::Files;

const HEARTBEAT: &str = "crates/formats/protocol/schemas/messages/broker_heartbeat.schema";

/// The tags start at "HW" in ASCII, far above those that Kafka assigns.
const HEARTBEAT_FIELDS: &str = "  LogEnds []LogEnd 0+ tag=18519@0+
    TopicId uuid 0+
    PartitionIndex int32 0+
    LeaderEpoch int32 0+
    LastEpoch int32 0+
    EndOffset int64 0+
  UnreachableBrokers []int32 0+ tag=18520@0+
  HeartbeatIntervalMs int32 0+ tag=18521@0+
  MetadataStalled bool 0+ tag=18522@0+
  YieldsToElr bool 0+ tag=18523@0+
";

/// Adds the fields to schemas that were read from Kafka's jars.
pub(super) fn add(schemas: &mut Files) -> Result<(), String> {
    let missing = || format!("Kafka's jars have no request and response for {HEARTBEAT}");
    let text = schemas.get_mut(HEARTBEAT).ok_or_else(missing)?;
    let end_of_request = text.find("\nresponse ").ok_or_else(missing)?;
    text.insert_str(end_of_request, HEARTBEAT_FIELDS);
    Ok(())
}
