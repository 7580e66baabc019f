//! The BrokerHeartbeat API, key 63.

pub use request::{
    BrokerHeartbeatRequest, ConfiguredController, LogEnd, PartitionBranch, RemovedLogsTopic,
    RewoundPartition,
};
pub use response::BrokerHeartbeatResponse;

pub mod request {
    use codec::prelude::*;

    /// The message `BrokerHeartbeatRequest`, versions 0-2.
    #[derive(Clone, Debug, PartialEq)]
    pub struct BrokerHeartbeatRequest {
        /// `BrokerId`, int32, versions 0+.
        pub broker_id: i32,
        /// `BrokerEpoch`, int64, versions 0+, default -1.
        pub broker_epoch: i64,
        /// `CurrentMetadataOffset`, int64, versions 0+.
        pub current_metadata_offset: i64,
        /// `WantFence`, bool, versions 0+.
        pub want_fence: bool,
        /// `WantShutDown`, bool, versions 0+.
        pub want_shut_down: bool,
        /// `OfflineLogDirs`, array of uuid, versions 1+, tag 0.
        pub offline_log_dirs: Vec<Uuid>,
        /// `CordonedLogDirs`, array of uuid, versions 2+, nullable 2+, tag 1, default null.
        pub cordoned_log_dirs: Option<Vec<Uuid>>,
        /// `LogEnds`, array of LogEnd, versions 0+, tag 18519.
        pub log_ends: Vec<LogEnd>,
        /// `UnreachableBrokers`, array of int32, versions 0+, tag 18520.
        pub unreachable_brokers: Vec<i32>,
        /// `HeartbeatIntervalMs`, int32, versions 0+, tag 18521.
        pub heartbeat_interval_ms: i32,
        /// `MetadataStalled`, bool, versions 0+, tag 18522.
        pub metadata_stalled: bool,
        /// `YieldsToElr`, bool, versions 0+, tag 18523.
        pub yields_to_elr: bool,
        /// `ReportsLogs`, bool, versions 0+, tag 18524.
        pub reports_logs: bool,
        /// `StaticMinIsr`, int32, versions 0+, tag 18525.
        pub static_min_isr: i32,
        /// `RemovedLogs`, array of RemovedLogsTopic, versions 0+, tag 18526.
        pub removed_logs: Vec<RemovedLogsTopic>,
        /// `MayHaveOtherLogs`, bool, versions 0+, tag 18527.
        pub may_have_other_logs: bool,
        /// `HasStoredRun`, bool, versions 0+, tag 18528.
        pub has_stored_run: bool,
        /// `Controllers`, array of ConfiguredController, versions 0+, tag 18529.
        pub controllers: Vec<ConfiguredController>,
        /// `RewoundLogs`, array of RewoundPartition, versions 0+, tag 18530.
        pub rewound_logs: Vec<RewoundPartition>,
        /// `Branches`, array of PartitionBranch, versions 0+, tag 18531.
        pub branches: Vec<PartitionBranch>,
        /// `RunProgress`, int32, versions 0+, tag 18532, default -1.
        pub run_progress: i32,
        /// `ClockMs`, int64, versions 0+, tag 18533, default -1.
        pub clock_ms: i64,
        /// `RetentionDefaults`, string, versions 0+, tag 18534.
        pub retention_defaults: Text,
    }

    impl Default for BrokerHeartbeatRequest {
        fn default() -> Self {
            Self {
                broker_id: 0,
                broker_epoch: -1,
                current_metadata_offset: 0,
                want_fence: false,
                want_shut_down: false,
                offline_log_dirs: Default::default(),
                cordoned_log_dirs: None,
                log_ends: Default::default(),
                unreachable_brokers: Default::default(),
                heartbeat_interval_ms: 0,
                metadata_stalled: false,
                yields_to_elr: false,
                reports_logs: false,
                static_min_isr: 0,
                removed_logs: Default::default(),
                may_have_other_logs: false,
                has_stored_run: false,
                controllers: Default::default(),
                rewound_logs: Default::default(),
                branches: Default::default(),
                run_progress: -1,
                clock_ms: -1,
                retention_defaults: Default::default(),
            }
        }
    }

    impl Struct for BrokerHeartbeatRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.broker_id = reader.i32("BrokerHeartbeatRequest.BrokerId")?;
            value.broker_epoch = reader.i64("BrokerHeartbeatRequest.BrokerEpoch")?;
            value.current_metadata_offset =
                reader.i64("BrokerHeartbeatRequest.CurrentMetadataOffset")?;
            value.want_fence = reader.bool("BrokerHeartbeatRequest.WantFence")?;
            value.want_shut_down = reader.bool("BrokerHeartbeatRequest.WantShutDown")?;
            let mut tags = reader.tags("BrokerHeartbeatRequest")?;
            while let Some(tag) = tags.next(reader)? {
                match tag {
                    0 if version >= 1 => {
                        value.offline_log_dirs =
                            reader.values("BrokerHeartbeatRequest.OfflineLogDirs", true)?
                    }
                    1 if version >= 2 => {
                        value.cordoned_log_dirs = reader
                            .nullable_values("BrokerHeartbeatRequest.CordonedLogDirs", true)?
                    }
                    18519 => {
                        value.log_ends =
                            reader.structs("BrokerHeartbeatRequest.LogEnds", true, 37, version)?
                    }
                    18520 => {
                        value.unreachable_brokers =
                            reader.values("BrokerHeartbeatRequest.UnreachableBrokers", true)?
                    }
                    18521 => {
                        value.heartbeat_interval_ms =
                            reader.i32("BrokerHeartbeatRequest.HeartbeatIntervalMs")?
                    }
                    18522 => {
                        value.metadata_stalled =
                            reader.bool("BrokerHeartbeatRequest.MetadataStalled")?
                    }
                    18523 => {
                        value.yields_to_elr = reader.bool("BrokerHeartbeatRequest.YieldsToElr")?
                    }
                    18524 => {
                        value.reports_logs = reader.bool("BrokerHeartbeatRequest.ReportsLogs")?
                    }
                    18525 => {
                        value.static_min_isr = reader.i32("BrokerHeartbeatRequest.StaticMinIsr")?
                    }
                    18526 => {
                        value.removed_logs = reader.structs(
                            "BrokerHeartbeatRequest.RemovedLogs",
                            true,
                            18,
                            version,
                        )?
                    }
                    18527 => {
                        value.may_have_other_logs =
                            reader.bool("BrokerHeartbeatRequest.MayHaveOtherLogs")?
                    }
                    18528 => {
                        value.has_stored_run = reader.bool("BrokerHeartbeatRequest.HasStoredRun")?
                    }
                    18529 => {
                        value.controllers = reader.structs(
                            "BrokerHeartbeatRequest.Controllers",
                            true,
                            8,
                            version,
                        )?
                    }
                    18530 => {
                        value.rewound_logs = reader.structs(
                            "BrokerHeartbeatRequest.RewoundLogs",
                            true,
                            25,
                            version,
                        )?
                    }
                    18531 => {
                        value.branches =
                            reader.structs("BrokerHeartbeatRequest.Branches", true, 45, version)?
                    }
                    18532 => {
                        value.run_progress = reader.i32("BrokerHeartbeatRequest.RunProgress")?
                    }
                    18533 => value.clock_ms = reader.i64("BrokerHeartbeatRequest.ClockMs")?,
                    18534 => {
                        value.retention_defaults =
                            reader.text("BrokerHeartbeatRequest.RetentionDefaults", true)?
                    }
                    _ => tags.skip(reader)?,
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.broker_id);
            writer.i64(self.broker_epoch);
            writer.i64(self.current_metadata_offset);
            writer.bool(self.want_fence);
            writer.bool(self.want_shut_down);
            if !(version >= 1) && !self.offline_log_dirs.is_empty() {
                return not_in_version("BrokerHeartbeatRequest.OfflineLogDirs", version);
            }
            if !(version >= 2) && self.cordoned_log_dirs.is_some() {
                return not_in_version("BrokerHeartbeatRequest.CordonedLogDirs", version);
            }
            let count = writer.begin_tags();
            if version >= 1 && !self.offline_log_dirs.is_empty() {
                let start = writer.begin_tag(&count, 0);
                writer.values(
                    "BrokerHeartbeatRequest.OfflineLogDirs",
                    true,
                    &self.offline_log_dirs,
                )?;
                writer.end_tag(start);
            }
            if version >= 2 && self.cordoned_log_dirs.is_some() {
                let start = writer.begin_tag(&count, 1);
                writer.nullable_values(
                    "BrokerHeartbeatRequest.CordonedLogDirs",
                    true,
                    self.cordoned_log_dirs.as_ref(),
                )?;
                writer.end_tag(start);
            }
            if !self.log_ends.is_empty() {
                let start = writer.begin_tag(&count, 18519);
                writer.structs(
                    "BrokerHeartbeatRequest.LogEnds",
                    true,
                    &self.log_ends,
                    version,
                )?;
                writer.end_tag(start);
            }
            if !self.unreachable_brokers.is_empty() {
                let start = writer.begin_tag(&count, 18520);
                writer.values(
                    "BrokerHeartbeatRequest.UnreachableBrokers",
                    true,
                    &self.unreachable_brokers,
                )?;
                writer.end_tag(start);
            }
            if self.heartbeat_interval_ms != 0 {
                let start = writer.begin_tag(&count, 18521);
                writer.i32(self.heartbeat_interval_ms);
                writer.end_tag(start);
            }
            if self.metadata_stalled {
                let start = writer.begin_tag(&count, 18522);
                writer.bool(self.metadata_stalled);
                writer.end_tag(start);
            }
            if self.yields_to_elr {
                let start = writer.begin_tag(&count, 18523);
                writer.bool(self.yields_to_elr);
                writer.end_tag(start);
            }
            if self.reports_logs {
                let start = writer.begin_tag(&count, 18524);
                writer.bool(self.reports_logs);
                writer.end_tag(start);
            }
            if self.static_min_isr != 0 {
                let start = writer.begin_tag(&count, 18525);
                writer.i32(self.static_min_isr);
                writer.end_tag(start);
            }
            if !self.removed_logs.is_empty() {
                let start = writer.begin_tag(&count, 18526);
                writer.structs(
                    "BrokerHeartbeatRequest.RemovedLogs",
                    true,
                    &self.removed_logs,
                    version,
                )?;
                writer.end_tag(start);
            }
            if self.may_have_other_logs {
                let start = writer.begin_tag(&count, 18527);
                writer.bool(self.may_have_other_logs);
                writer.end_tag(start);
            }
            if self.has_stored_run {
                let start = writer.begin_tag(&count, 18528);
                writer.bool(self.has_stored_run);
                writer.end_tag(start);
            }
            if !self.controllers.is_empty() {
                let start = writer.begin_tag(&count, 18529);
                writer.structs(
                    "BrokerHeartbeatRequest.Controllers",
                    true,
                    &self.controllers,
                    version,
                )?;
                writer.end_tag(start);
            }
            if !self.rewound_logs.is_empty() {
                let start = writer.begin_tag(&count, 18530);
                writer.structs(
                    "BrokerHeartbeatRequest.RewoundLogs",
                    true,
                    &self.rewound_logs,
                    version,
                )?;
                writer.end_tag(start);
            }
            if !self.branches.is_empty() {
                let start = writer.begin_tag(&count, 18531);
                writer.structs(
                    "BrokerHeartbeatRequest.Branches",
                    true,
                    &self.branches,
                    version,
                )?;
                writer.end_tag(start);
            }
            if self.run_progress != -1 {
                let start = writer.begin_tag(&count, 18532);
                writer.i32(self.run_progress);
                writer.end_tag(start);
            }
            if self.clock_ms != -1 {
                let start = writer.begin_tag(&count, 18533);
                writer.i64(self.clock_ms);
                writer.end_tag(start);
            }
            if !self.retention_defaults.is_empty() {
                let start = writer.begin_tag(&count, 18534);
                writer.text(
                    "BrokerHeartbeatRequest.RetentionDefaults",
                    true,
                    &self.retention_defaults,
                )?;
                writer.end_tag(start);
            }

            Ok(())
        }
    }

    /// The struct `LogEnd`, versions 0-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct LogEnd {
        /// `TopicId`, uuid, versions 0+.
        pub topic_id: Uuid,
        /// `PartitionIndex`, int32, versions 0+.
        pub partition_index: i32,
        /// `LeaderEpoch`, int32, versions 0+.
        pub leader_epoch: i32,
        /// `LastEpoch`, int32, versions 0+.
        pub last_epoch: i32,
        /// `EndOffset`, int64, versions 0+.
        pub end_offset: i64,
        /// `HasLostFiles`, bool, versions 0+, tag 0.
        pub has_lost_files: bool,
        /// `IsOldDuplicate`, bool, versions 0+, tag 1.
        pub is_old_duplicate: bool,
        /// `HasReturned`, bool, versions 0+, tag 2.
        pub has_returned: bool,
        /// `IsBeingCopied`, bool, versions 0+, tag 3.
        pub is_being_copied: bool,
    }

    impl Struct for LogEnd {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.topic_id = reader.uuid("LogEnd.TopicId")?;
            value.partition_index = reader.i32("LogEnd.PartitionIndex")?;
            value.leader_epoch = reader.i32("LogEnd.LeaderEpoch")?;
            value.last_epoch = reader.i32("LogEnd.LastEpoch")?;
            value.end_offset = reader.i64("LogEnd.EndOffset")?;
            let mut tags = reader.tags("LogEnd")?;
            while let Some(tag) = tags.next(reader)? {
                match tag {
                    0 => value.has_lost_files = reader.bool("LogEnd.HasLostFiles")?,
                    1 => value.is_old_duplicate = reader.bool("LogEnd.IsOldDuplicate")?,
                    2 => value.has_returned = reader.bool("LogEnd.HasReturned")?,
                    3 => value.is_being_copied = reader.bool("LogEnd.IsBeingCopied")?,
                    _ => tags.skip(reader)?,
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.uuid(self.topic_id);
            writer.i32(self.partition_index);
            writer.i32(self.leader_epoch);
            writer.i32(self.last_epoch);
            writer.i64(self.end_offset);
            let count = writer.begin_tags();
            if self.has_lost_files {
                let start = writer.begin_tag(&count, 0);
                writer.bool(self.has_lost_files);
                writer.end_tag(start);
            }
            if self.is_old_duplicate {
                let start = writer.begin_tag(&count, 1);
                writer.bool(self.is_old_duplicate);
                writer.end_tag(start);
            }
            if self.has_returned {
                let start = writer.begin_tag(&count, 2);
                writer.bool(self.has_returned);
                writer.end_tag(start);
            }
            if self.is_being_copied {
                let start = writer.begin_tag(&count, 3);
                writer.bool(self.is_being_copied);
                writer.end_tag(start);
            }

            Ok(())
        }
    }

    /// The struct `RemovedLogsTopic`, versions 0-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct RemovedLogsTopic {
        /// `TopicId`, uuid, versions 0+.
        pub topic_id: Uuid,
        /// `Partitions`, array of int32, versions 0+.
        pub partitions: Vec<i32>,
    }

    impl Struct for RemovedLogsTopic {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.topic_id = reader.uuid("RemovedLogsTopic.TopicId")?;
            value.partitions = reader.values("RemovedLogsTopic.Partitions", true)?;
            reader.skip_tags("RemovedLogsTopic")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.uuid(self.topic_id);
            writer.values("RemovedLogsTopic.Partitions", true, &self.partitions)?;
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `ConfiguredController`, versions 0-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ConfiguredController {
        /// `NodeId`, int32, versions 0+.
        pub node_id: i32,
        /// `Host`, string, versions 0+.
        pub host: Text,
        /// `Port`, uint16, versions 0+.
        pub port: u16,
    }

    impl Struct for ConfiguredController {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.node_id = reader.i32("ConfiguredController.NodeId")?;
            value.host = reader.text("ConfiguredController.Host", true)?;
            value.port = reader.u16("ConfiguredController.Port")?;
            reader.skip_tags("ConfiguredController")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.node_id);
            writer.text("ConfiguredController.Host", true, &self.host)?;
            writer.u16(self.port);
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `RewoundPartition`, versions 0-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct RewoundPartition {
        /// `TopicId`, uuid, versions 0+.
        pub topic_id: Uuid,
        /// `PartitionIndex`, int32, versions 0+.
        pub partition_index: i32,
        /// `LeaderEpoch`, int32, versions 0+.
        pub leader_epoch: i32,
    }

    impl Struct for RewoundPartition {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.topic_id = reader.uuid("RewoundPartition.TopicId")?;
            value.partition_index = reader.i32("RewoundPartition.PartitionIndex")?;
            value.leader_epoch = reader.i32("RewoundPartition.LeaderEpoch")?;
            reader.skip_tags("RewoundPartition")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.uuid(self.topic_id);
            writer.i32(self.partition_index);
            writer.i32(self.leader_epoch);
            writer.empty_tags();
            Ok(())
        }
    }

    /// The struct `PartitionBranch`, versions 0-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct PartitionBranch {
        /// `TopicId`, uuid, versions 0+.
        pub topic_id: Uuid,
        /// `PartitionIndex`, int32, versions 0+.
        pub partition_index: i32,
        /// `Epoch`, int32, versions 0+.
        pub epoch: i32,
        /// `ParentEpoch`, int32, versions 0+.
        pub parent_epoch: i32,
        /// `StartOffset`, int64, versions 0+.
        pub start_offset: i64,
        /// `Timestamp`, int64, versions 0+.
        pub timestamp: i64,
    }

    impl Struct for PartitionBranch {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.topic_id = reader.uuid("PartitionBranch.TopicId")?;
            value.partition_index = reader.i32("PartitionBranch.PartitionIndex")?;
            value.epoch = reader.i32("PartitionBranch.Epoch")?;
            value.parent_epoch = reader.i32("PartitionBranch.ParentEpoch")?;
            value.start_offset = reader.i64("PartitionBranch.StartOffset")?;
            value.timestamp = reader.i64("PartitionBranch.Timestamp")?;
            reader.skip_tags("PartitionBranch")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.uuid(self.topic_id);
            writer.i32(self.partition_index);
            writer.i32(self.epoch);
            writer.i32(self.parent_epoch);
            writer.i64(self.start_offset);
            writer.i64(self.timestamp);
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(BrokerHeartbeatRequest, 0..=2);
}

pub mod response {
    use codec::prelude::*;

    /// The message `BrokerHeartbeatResponse`, versions 0-2.
    #[derive(Clone, Debug, PartialEq)]
    pub struct BrokerHeartbeatResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `IsCaughtUp`, bool, versions 0+, default false.
        pub is_caught_up: bool,
        /// `IsFenced`, bool, versions 0+, default true.
        pub is_fenced: bool,
        /// `EarliestClockMs`, int64, versions 0+, tag 18519, default -1.
        pub earliest_clock_ms: i64,
        /// `LatestClockMs`, int64, versions 0+, tag 18521, default -1.
        pub latest_clock_ms: i64,
        /// `ClockWeight`, int32, versions 0+, tag 18522.
        pub clock_weight: i32,
        /// `ShouldShutDown`, bool, versions 0+.
        pub should_shut_down: bool,
    }

    impl Default for BrokerHeartbeatResponse {
        fn default() -> Self {
            Self {
                throttle_time_ms: 0,
                error_code: 0,
                is_caught_up: false,
                is_fenced: true,
                earliest_clock_ms: -1,
                latest_clock_ms: -1,
                clock_weight: 0,
                should_shut_down: false,
            }
        }
    }

    impl Struct for BrokerHeartbeatResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.throttle_time_ms = reader.i32("BrokerHeartbeatResponse.ThrottleTimeMs")?;
            value.error_code = reader.i16("BrokerHeartbeatResponse.ErrorCode")?;
            value.is_caught_up = reader.bool("BrokerHeartbeatResponse.IsCaughtUp")?;
            value.is_fenced = reader.bool("BrokerHeartbeatResponse.IsFenced")?;
            value.should_shut_down = reader.bool("BrokerHeartbeatResponse.ShouldShutDown")?;
            let mut tags = reader.tags("BrokerHeartbeatResponse")?;
            while let Some(tag) = tags.next(reader)? {
                match tag {
                    18519 => {
                        value.earliest_clock_ms =
                            reader.i64("BrokerHeartbeatResponse.EarliestClockMs")?
                    }
                    18521 => {
                        value.latest_clock_ms =
                            reader.i64("BrokerHeartbeatResponse.LatestClockMs")?
                    }
                    18522 => {
                        value.clock_weight = reader.i32("BrokerHeartbeatResponse.ClockWeight")?
                    }
                    _ => tags.skip(reader)?,
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.throttle_time_ms);
            writer.i16(self.error_code);
            writer.bool(self.is_caught_up);
            writer.bool(self.is_fenced);
            writer.bool(self.should_shut_down);
            let count = writer.begin_tags();
            if self.earliest_clock_ms != -1 {
                let start = writer.begin_tag(&count, 18519);
                writer.i64(self.earliest_clock_ms);
                writer.end_tag(start);
            }
            if self.latest_clock_ms != -1 {
                let start = writer.begin_tag(&count, 18521);
                writer.i64(self.latest_clock_ms);
                writer.end_tag(start);
            }
            if self.clock_weight != 0 {
                let start = writer.begin_tag(&count, 18522);
                writer.i32(self.clock_weight);
                writer.end_tag(start);
            }

            Ok(())
        }
    }

    impl_message!(BrokerHeartbeatResponse, 0..=2);
}

impl crate::Request for BrokerHeartbeatRequest {
    const KEY: crate::ApiKey = crate::ApiKey::BrokerHeartbeat;
    type Response = BrokerHeartbeatResponse;
}
