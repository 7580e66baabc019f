//! Tagged fields that Highwater adds to Kafka's messages. Kafka ignores unknown tags.

use super::Files;

/// The fields that are added to each message, and the text that follows them. Tags start at "HW" in
/// ASCII, far above those that Kafka assigns.
const FIELDS: [(&str, &str, &str); 12] = [
    (
        "alter_partition",
        "  WaitsForElr bool 0+ tag=18519@0+\n",
        END_OF_REQUEST,
    ),
    ("broker_heartbeat", HEARTBEAT_FIELDS, END_OF_REQUEST),
    ("broker_heartbeat", CLUSTER_TIME, "  ShouldShutDown "),
    ("broker_registration", REGISTRATION_FIELDS, END_OF_REQUEST),
    (
        "create_topics",
        "    HasBrokerMinIsr bool 5+ tag=18519@5+\n",
        "  timeoutMs ",
    ),
    (
        "describe_producers",
        "  ProducerIds []int64 0+ tag=18519@0+\n",
        END_OF_REQUEST,
    ),
    (
        "fetch",
        "      LastBatchCrc int64 12+ tag=18519@12+ default=-1 ignorable\n",
        "  ForgottenTopicsData ",
    ),
    (
        "fetch",
        "  HistoryStamp string 12+ tag=18519@12+ ignorable\n",
        END_OF_REQUEST,
    ),
    ("fetch", GAP_FIELDS, "      AbortedTransactions "),
    ("offset_for_leader_epoch", REMOVAL_FIELDS, END_OF_REQUEST),
    (
        "write_txn_markers",
        "    DecidedAt int64 1+ tag=18519@1+ default=-1\n",
        "    CoordinatorEpoch ",
    ),
    (
        "write_txn_markers",
        "  KeepsPositions bool 1+ tag=18519@1+\n",
        END_OF_REQUEST,
    ),
];

const END_OF_REQUEST: &str = "\nresponse ";

const HEARTBEAT_FIELDS: &str = "  LogEnds []LogEnd 0+ tag=18519@0+
    TopicId uuid 0+
    PartitionIndex int32 0+
    LeaderEpoch int32 0+
    LastEpoch int32 0+
    EndOffset int64 0+
    HasLostFiles bool 0+ tag=0@0+
    IsOldDuplicate bool 0+ tag=1@0+
    HasReturned bool 0+ tag=2@0+
    IsBeingCopied bool 0+ tag=3@0+
  UnreachableBrokers []int32 0+ tag=18520@0+
  HeartbeatIntervalMs int32 0+ tag=18521@0+
  MetadataStalled bool 0+ tag=18522@0+
  YieldsToElr bool 0+ tag=18523@0+
  ReportsLogs bool 0+ tag=18524@0+
  StaticMinIsr int32 0+ tag=18525@0+
  RemovedLogs []RemovedLogsTopic 0+ tag=18526@0+
    TopicId uuid 0+
    Partitions []int32 0+
  MayHaveOtherLogs bool 0+ tag=18527@0+
  HasStoredRun bool 0+ tag=18528@0+
  Controllers []ConfiguredController 0+ tag=18529@0+
    NodeId int32 0+
    Host string 0+
    Port uint16 0+
  RewoundLogs []RewoundPartition 0+ tag=18530@0+
    TopicId uuid 0+
    PartitionIndex int32 0+
    LeaderEpoch int32 0+
  Branches []PartitionBranch 0+ tag=18531@0+
    TopicId uuid 0+
    PartitionIndex int32 0+
    Epoch int32 0+
    ParentEpoch int32 0+
    StartOffset int64 0+
    Timestamp int64 0+
  RunProgress int32 0+ tag=18532@0+ default=-1
  ClockMs int64 0+ tag=18533@0+ default=-1
  RetentionDefaults string 0+ tag=18534@0+
";

const CLUSTER_TIME: &str = "  EarliestClockMs int64 0+ tag=18519@0+ default=-1
  LatestClockMs int64 0+ tag=18521@0+ default=-1
  ClockWeight int32 0+ tag=18522@0+
";

const REGISTRATION_FIELDS: &str = "  HistoryStamp string 0+ tag=18519@0+
  DirectoryEpochs []int64 0+ tag=18520@0+
  CrashedEpoch int64 0+ tag=18521@0+ default=-1
  Lineage string 0+ tag=18522@0+
";

const REMOVAL_FIELDS: &str = "      EndOffset int64 4+ tag=18519@4+ default=-1 ignorable
      LastBatchCrc int64 4+ tag=18520@4+ default=-1 ignorable
  RequiresIntactLog bool 4+ tag=18519@4+ ignorable
";

const GAP_FIELDS: &str = "      FollowsSkippedGap bool 12+ tag=18519@12+ ignorable
      WasCompacted bool 12+ tag=18520@12+ ignorable
      StartsAfterPurge bool 12+ tag=18521@12+ ignorable
      HasOlderSegment bool 12+ tag=18522@12+ ignorable
      LacksRecords bool 12+ tag=18523@12+ ignorable
";

const EPOCH_END_FIELDS: &str = "      LogStartOffset int64 4+ tag=18519@4+ default=-1 ignorable
      Sizes []RangeSize 4+ tag=18520@4+ ignorable
        StartOffset int64 4+
        EndOffset int64 4+
        Bytes int64 4+
      StartsAfterPurge bool 4+ tag=18521@4+ ignorable
";

/// The APIs in which controllers compare their logs, with their first flexible versions.
const HISTORY_APIS: [(&str, i16); 4] = [
    ("begin_quorum_epoch", 1),
    ("end_quorum_epoch", 1),
    ("fetch", 12),
    ("vote", 0),
];

/// Adds the fields that let controllers detect and report a second quorum, a wrong address or a
/// duplicate ID.
fn add_quorum_fields(schemas: &mut Files) -> Result<(), String> {
    let mut insert = |api: &str, field: &str, next: &str| {
        let path = format!("crates/formats/protocol/schemas/messages/{api}.schema");
        let missing = || format!("{path} has no {next:?}");
        let text = schemas.get_mut(&path).ok_or_else(missing)?;
        let position = text.rfind(next).ok_or_else(missing)?;
        text.insert_str(position + 1, field);
        Ok::<(), String>(())
    };
    for (api, first) in HISTORY_APIS {
        let field = format!("  EpochHistory bytes {first}+ tag=18600@{first}+ ignorable\n");
        insert(api, &field, "\n\nresponse ")?;
        insert(api, &field, "\n")?;
    }
    let fields = "  ConflictingControllers []int32 0+ tag=18600@0+
  UnreachableVoters []int32 0+ tag=18601@0+
  DuplicateControllers []int32 0+ tag=18602@0+
";
    insert("describe_quorum", fields, "\n  struct ")
}

/// Adds the fields to schemas that were read from Kafka's jars.
pub(super) fn add(schemas: &mut Files) -> Result<(), String> {
    for (api, fields, next) in FIELDS {
        let path = format!("crates/formats/protocol/schemas/messages/{api}.schema");
        let missing = || format!("Kafka's jars have no request and response for {path}");
        let text = schemas.get_mut(&path).ok_or_else(missing)?;
        let position = text.find(next).ok_or_else(missing)?;
        text.insert_str(position, fields);
    }
    add_quorum_fields(schemas)?;
    add_loss_fields(schemas)
}

const LOG_EPOCHS: &str = "      LogEpochs []LogEpoch 0+ tag=18519@0+
        Epoch int32 0+
        StartOffset int64 0+
";

const STORED_LOG_EPOCHS: &str = "  LogEpochs []LogEpoch 0+ tag=18520@0+
    Epoch int32 0+
    StartOffset int64 0+
";

const PARTITION_FIELDS: &str = "  LastUncleanEpoch int32 0+ tag=18519@0+ default=-1
  RewindEpoch int32 0+ tag=18520@0+
  RewindTimestamp int64 0+ tag=18521@0+
  Branches []RecordedBranch 0+ tag=18526@0+
    Epoch int32 0+
    ParentEpoch int32 0+
    StartOffset int64 0+
    Timestamp int64 0+
";

const OFFSET_FIELDS: &str = "  partitionLeaderEpoch int32 4+ tag=18519@4+ default=-1 ignorable
  branchOffsets []BranchOffset 4+ tag=18520@4+ ignorable
    offset int64 4+
    partitionLeaderEpoch int32 4+
    branchEpoch int32 4+
    parentEpoch int32 4+
    startOffset int64 4+
";

const TRANSACTION_HISTORY: &str = "  Markers []StoredMarker 1+ tag=18519@1+
    TopicId uuid 1+
    PartitionIndex int32 1+
    LeaderEpoch int32 1+
    Offset int64 1+
    FirstOffset int64 1+
    FirstEpoch int32 1+
    LateProducerId int64 1+ tag=0@1+ default=-1
    LateCommitted bool 1+ tag=1@1+
  BranchEpoch int32 1+ tag=18520@1+ default=0
  ReconciledEpoch int32 1+ tag=18521@1+ default=0
  RecoveredProducerId int64 1+ tag=18522@1+ default=-1
  RecoveredEpochs []int16 1+ tag=18523@1+
  LateMarkers []StoredLateMarkers 1+ tag=18524@1+
    Topic string 1+
    Partitions []int32 1+
    ProducerId int64 1+
    ProducerEpoch int16 1+
    Committed bool 1+
    TransactionVersion int16 1+
";

const MARKER_POSITION: &str = "        TopicId uuid 1+ tag=18519@1+
        LeaderEpoch int32 1+ tag=18520@1+
        Offset int64 1+ tag=18521@1+
        FirstOffset int64 1+ tag=18522@1+
        FirstEpoch int32 1+ tag=18523@1+
";

const EPOCH_MARKERS: &str = "        LastMarkerTimestamp int64 0+ tag=18520@0+ default=-1
        CommittedEpochs []int16 0+ tag=18521@0+
";

const OUTCOME_QUERIES: &str = "  InDoubt []InDoubtQuery 0+ tag=18519@0+
    ProducerId int64 0+
    ProducerEpoch int16 0+
    TopicId uuid 0+
    PartitionIndex int32 0+
    LeaderEpoch int32 0+
    FirstOffset int64 0+
";

const OUTCOMES: &str = "  Outcomes []int8 0+ tag=18519@0+\n";

/// Adds the fields with which replicas and coordinators detect that records were lost.
fn add_loss_fields(schemas: &mut Files) -> Result<(), String> {
    for (file, fields, next) in [
        (
            "protocol/schemas/messages/read_share_group_state",
            LOG_EPOCHS,
            END_OF_REQUEST,
        ),
        (
            "protocol/schemas/records/share",
            STORED_LOG_EPOCHS,
            "  CreateTimestamp ",
        ),
        (
            "protocol/schemas/records/share",
            "  WriterEpoch int32 0+ tag=18519@0+ default=-1\n",
            "  StateBatches ",
        ),
        (
            "metadata/schemas/records",
            PARTITION_FIELDS,
            "\nmetadata ConfigRecord ",
        ),
        (
            "metadata/schemas/records",
            "  SetsLogsAside bool 0+ tag=18519@0+\n",
            "\nmetadata DelegationTokenRecord ",
        ),
        (
            "protocol/schemas/messages/offset_for_leader_epoch",
            EPOCH_END_FIELDS,
            "      EndOffset int64 0+ ",
        ),
        (
            "protocol/schemas/records/group",
            OFFSET_FIELDS,
            "\ncoordinator-key GroupMetadataKey ",
        ),
        (
            "protocol/schemas/records/transaction",
            TRANSACTION_HISTORY,
            "  ClientTransactionVersion ",
        ),
        (
            "protocol/schemas/messages/describe_producers",
            EPOCH_MARKERS,
            "        CurrentTxnStartOffset ",
        ),
        (
            "protocol/schemas/messages/write_txn_markers",
            MARKER_POSITION,
            "        ErrorCode ",
        ),
        (
            "protocol/schemas/messages/list_transactions",
            OUTCOME_QUERIES,
            END_OF_REQUEST,
        ),
        (
            "protocol/schemas/messages/list_transactions",
            OUTCOMES,
            "  TransactionStates ",
        ),
    ] {
        let path = format!("crates/formats/{file}.schema");
        let text = schemas.get_mut(&path).filter(|it| it.contains(next));
        let text = text.ok_or_else(|| format!("Kafka's jars have no {next:?} for {path}"))?;
        *text = text.replace(next, &format!("{fields}{next}"));
    }
    Ok(())
}
