//! The ListTransactions API, key 66.

pub use request::{InDoubtQuery, ListTransactionsRequest};
pub use response::{ListTransactionsResponse, TransactionState};

pub mod request {
    use codec::prelude::*;

    /// The message `ListTransactionsRequest`, versions 0-2.
    #[derive(Clone, Debug, PartialEq)]
    pub struct ListTransactionsRequest {
        /// `StateFilters`, array of string, versions 0+.
        pub state_filters: Vec<Text>,
        /// `ProducerIdFilters`, array of int64, versions 0+.
        pub producer_id_filters: Vec<i64>,
        /// `DurationFilter`, int64, versions 1+, default -1.
        pub duration_filter: i64,
        /// `TransactionalIdPattern`, string, versions 2+, nullable 2+, default null.
        pub transactional_id_pattern: Option<Text>,
        /// `InDoubt`, array of InDoubtQuery, versions 0+, tag 18519.
        pub in_doubt: Vec<InDoubtQuery>,
    }

    impl Default for ListTransactionsRequest {
        fn default() -> Self {
            Self {
                state_filters: Default::default(),
                producer_id_filters: Default::default(),
                duration_filter: -1,
                transactional_id_pattern: None,
                in_doubt: Default::default(),
            }
        }
    }

    impl Struct for ListTransactionsRequest {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.state_filters = reader.values("ListTransactionsRequest.StateFilters", true)?;
            value.producer_id_filters =
                reader.values("ListTransactionsRequest.ProducerIdFilters", true)?;
            if version >= 1 {
                value.duration_filter = reader.i64("ListTransactionsRequest.DurationFilter")?;
            }
            if version >= 2 {
                value.transactional_id_pattern =
                    reader.nullable_text("ListTransactionsRequest.TransactionalIdPattern", true)?;
            }
            let mut tags = reader.tags("ListTransactionsRequest")?;
            while let Some(tag) = tags.next(reader)? {
                match tag {
                    18519 => {
                        value.in_doubt =
                            reader.structs("ListTransactionsRequest.InDoubt", true, 43, version)?
                    }
                    _ => tags.skip(reader)?,
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.values(
                "ListTransactionsRequest.StateFilters",
                true,
                &self.state_filters,
            )?;
            writer.values(
                "ListTransactionsRequest.ProducerIdFilters",
                true,
                &self.producer_id_filters,
            )?;
            if version >= 1 {
                writer.i64(self.duration_filter);
            } else if self.duration_filter != -1 {
                return not_in_version("ListTransactionsRequest.DurationFilter", version);
            }
            if version >= 2 {
                writer.nullable_text(
                    "ListTransactionsRequest.TransactionalIdPattern",
                    true,
                    self.transactional_id_pattern.as_ref(),
                )?;
            } else if self.transactional_id_pattern.is_some() {
                return not_in_version("ListTransactionsRequest.TransactionalIdPattern", version);
            }
            let count = writer.begin_tags();
            if !self.in_doubt.is_empty() {
                let start = writer.begin_tag(&count, 18519);
                writer.structs(
                    "ListTransactionsRequest.InDoubt",
                    true,
                    &self.in_doubt,
                    version,
                )?;
                writer.end_tag(start);
            }

            Ok(())
        }
    }

    /// The struct `InDoubtQuery`, versions 0-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct InDoubtQuery {
        /// `ProducerId`, int64, versions 0+.
        pub producer_id: i64,
        /// `ProducerEpoch`, int16, versions 0+.
        pub producer_epoch: i16,
        /// `TopicId`, uuid, versions 0+.
        pub topic_id: Uuid,
        /// `PartitionIndex`, int32, versions 0+.
        pub partition_index: i32,
        /// `LeaderEpoch`, int32, versions 0+.
        pub leader_epoch: i32,
        /// `FirstOffset`, int64, versions 0+.
        pub first_offset: i64,
    }

    impl Struct for InDoubtQuery {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.producer_id = reader.i64("InDoubtQuery.ProducerId")?;
            value.producer_epoch = reader.i16("InDoubtQuery.ProducerEpoch")?;
            value.topic_id = reader.uuid("InDoubtQuery.TopicId")?;
            value.partition_index = reader.i32("InDoubtQuery.PartitionIndex")?;
            value.leader_epoch = reader.i32("InDoubtQuery.LeaderEpoch")?;
            value.first_offset = reader.i64("InDoubtQuery.FirstOffset")?;
            reader.skip_tags("InDoubtQuery")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i64(self.producer_id);
            writer.i16(self.producer_epoch);
            writer.uuid(self.topic_id);
            writer.i32(self.partition_index);
            writer.i32(self.leader_epoch);
            writer.i64(self.first_offset);
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(ListTransactionsRequest, 0..=2);
}

pub mod response {
    use codec::prelude::*;

    /// The message `ListTransactionsResponse`, versions 0-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct ListTransactionsResponse {
        /// `ThrottleTimeMs`, int32, versions 0+.
        pub throttle_time_ms: i32,
        /// `ErrorCode`, int16, versions 0+.
        pub error_code: i16,
        /// `UnknownStateFilters`, array of string, versions 0+.
        pub unknown_state_filters: Vec<Text>,
        /// `Outcomes`, array of int8, versions 0+, tag 18519.
        pub outcomes: Vec<i8>,
        /// `TransactionStates`, array of TransactionState, versions 0+.
        pub transaction_states: Vec<TransactionState>,
    }

    impl Struct for ListTransactionsResponse {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.throttle_time_ms = reader.i32("ListTransactionsResponse.ThrottleTimeMs")?;
            value.error_code = reader.i16("ListTransactionsResponse.ErrorCode")?;
            value.unknown_state_filters =
                reader.values("ListTransactionsResponse.UnknownStateFilters", true)?;
            value.transaction_states = reader.structs(
                "ListTransactionsResponse.TransactionStates",
                true,
                11,
                version,
            )?;
            let mut tags = reader.tags("ListTransactionsResponse")?;
            while let Some(tag) = tags.next(reader)? {
                match tag {
                    18519 => {
                        value.outcomes = reader.values("ListTransactionsResponse.Outcomes", true)?
                    }
                    _ => tags.skip(reader)?,
                }
            }
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.i32(self.throttle_time_ms);
            writer.i16(self.error_code);
            writer.values(
                "ListTransactionsResponse.UnknownStateFilters",
                true,
                &self.unknown_state_filters,
            )?;
            writer.structs(
                "ListTransactionsResponse.TransactionStates",
                true,
                &self.transaction_states,
                version,
            )?;
            let count = writer.begin_tags();
            if !self.outcomes.is_empty() {
                let start = writer.begin_tag(&count, 18519);
                writer.values("ListTransactionsResponse.Outcomes", true, &self.outcomes)?;
                writer.end_tag(start);
            }

            Ok(())
        }
    }

    /// The struct `TransactionState`, versions 0-2.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct TransactionState {
        /// `TransactionalId`, string, versions 0+.
        pub transactional_id: Text,
        /// `ProducerId`, int64, versions 0+.
        pub producer_id: i64,
        /// `TransactionState`, string, versions 0+.
        pub transaction_state: Text,
    }

    impl Struct for TransactionState {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.transactional_id = reader.text("TransactionState.TransactionalId", true)?;
            value.producer_id = reader.i64("TransactionState.ProducerId")?;
            value.transaction_state = reader.text("TransactionState.TransactionState", true)?;
            reader.skip_tags("TransactionState")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text(
                "TransactionState.TransactionalId",
                true,
                &self.transactional_id,
            )?;
            writer.i64(self.producer_id);
            writer.text(
                "TransactionState.TransactionState",
                true,
                &self.transaction_state,
            )?;
            writer.empty_tags();
            Ok(())
        }
    }

    impl_message!(ListTransactionsResponse, 0..=2);
}

impl crate::Request for ListTransactionsRequest {
    const KEY: crate::ApiKey = crate::ApiKey::ListTransactions;
    type Response = ListTransactionsResponse;
}
