//! Record type 2 of __consumer_offsets.

pub use key::GroupMetadataKey;
pub use value::{GroupMetadataValue, MemberMetadata};

pub mod key {
    use codec::prelude::*;

    /// The message `GroupMetadataKey`, versions 0.
    #[derive(Clone, Debug, PartialEq, Default)]
    pub struct GroupMetadataKey {
        /// `group`, string, versions 0.
        pub group: Text,
    }

    impl Struct for GroupMetadataKey {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let mut value = Self::default();
            value.group = reader.text("GroupMetadataKey.group", false)?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            writer.text("GroupMetadataKey.group", false, &self.group)?;
            Ok(())
        }
    }

    impl_message!(GroupMetadataKey, 0..=0);
}

pub mod value {
    use codec::prelude::*;

    /// The message `GroupMetadataValue`, versions 0-4.
    #[derive(Clone, Debug, PartialEq)]
    pub struct GroupMetadataValue {
        /// `protocolType`, string, versions 0+.
        pub protocol_type: Text,
        /// `generation`, int32, versions 0+.
        pub generation: i32,
        /// `protocol`, string, versions 0+, nullable 0+.
        pub protocol: Option<Text>,
        /// `leader`, string, versions 0+, nullable 0+.
        pub leader: Option<Text>,
        /// `currentStateTimestamp`, int64, versions 2+, default -1, ignorable.
        pub current_state_timestamp: i64,
        /// `members`, array of MemberMetadata, versions 0+.
        pub members: Vec<MemberMetadata>,
    }

    impl Default for GroupMetadataValue {
        fn default() -> Self {
            Self {
                protocol_type: Default::default(),
                generation: 0,
                protocol: Some(Default::default()),
                leader: Some(Default::default()),
                current_state_timestamp: -1,
                members: Default::default(),
            }
        }
    }

    impl Struct for GroupMetadataValue {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 4;
            let mut value = Self::default();
            value.protocol_type = reader.text("GroupMetadataValue.protocolType", flexible)?;
            value.generation = reader.i32("GroupMetadataValue.generation")?;
            value.protocol = reader.nullable_text("GroupMetadataValue.protocol", flexible)?;
            value.leader = reader.nullable_text("GroupMetadataValue.leader", flexible)?;
            if version >= 2 {
                value.current_state_timestamp =
                    reader.i64("GroupMetadataValue.currentStateTimestamp")?;
            }
            value.members = reader.structs("GroupMetadataValue.members", flexible, 15, version)?;
            reader.skip_tags_if(flexible, "GroupMetadataValue")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 4;
            writer.text(
                "GroupMetadataValue.protocolType",
                flexible,
                &self.protocol_type,
            )?;
            writer.i32(self.generation);
            writer.nullable_text(
                "GroupMetadataValue.protocol",
                flexible,
                self.protocol.as_ref(),
            )?;
            writer.nullable_text("GroupMetadataValue.leader", flexible, self.leader.as_ref())?;
            if version >= 2 {
                writer.i64(self.current_state_timestamp);
            }
            writer.structs(
                "GroupMetadataValue.members",
                flexible,
                &self.members,
                version,
            )?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    /// The struct `MemberMetadata`, versions 0-4.
    #[derive(Clone, Debug, PartialEq)]
    pub struct MemberMetadata {
        /// `memberId`, string, versions 0+.
        pub member_id: Text,
        /// `groupInstanceId`, string, versions 3+, nullable 3+, default null, ignorable.
        pub group_instance_id: Option<Text>,
        /// `clientId`, string, versions 0+.
        pub client_id: Text,
        /// `clientHost`, string, versions 0+.
        pub client_host: Text,
        /// `rebalanceTimeout`, int32, versions 1+, default -1, ignorable.
        pub rebalance_timeout: i32,
        /// `sessionTimeout`, int32, versions 0+.
        pub session_timeout: i32,
        /// `subscription`, bytes, versions 0+.
        pub subscription: Bytes,
        /// `assignment`, bytes, versions 0+.
        pub assignment: Bytes,
    }

    impl Default for MemberMetadata {
        fn default() -> Self {
            Self {
                member_id: Default::default(),
                group_instance_id: None,
                client_id: Default::default(),
                client_host: Default::default(),
                rebalance_timeout: -1,
                session_timeout: 0,
                subscription: Default::default(),
                assignment: Default::default(),
            }
        }
    }

    impl Struct for MemberMetadata {
        fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
            let flexible = version >= 4;
            let mut value = Self::default();
            value.member_id = reader.text("MemberMetadata.memberId", flexible)?;
            if version >= 3 {
                value.group_instance_id =
                    reader.nullable_text("MemberMetadata.groupInstanceId", flexible)?;
            }
            value.client_id = reader.text("MemberMetadata.clientId", flexible)?;
            value.client_host = reader.text("MemberMetadata.clientHost", flexible)?;
            if version >= 1 {
                value.rebalance_timeout = reader.i32("MemberMetadata.rebalanceTimeout")?;
            }
            value.session_timeout = reader.i32("MemberMetadata.sessionTimeout")?;
            value.subscription = reader.bytes("MemberMetadata.subscription", flexible)?;
            value.assignment = reader.bytes("MemberMetadata.assignment", flexible)?;
            reader.skip_tags_if(flexible, "MemberMetadata")?;
            Ok(value)
        }

        fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
            let flexible = version >= 4;
            writer.text("MemberMetadata.memberId", flexible, &self.member_id)?;
            if version >= 3 {
                writer.nullable_text(
                    "MemberMetadata.groupInstanceId",
                    flexible,
                    self.group_instance_id.as_ref(),
                )?;
            }
            writer.text("MemberMetadata.clientId", flexible, &self.client_id)?;
            writer.text("MemberMetadata.clientHost", flexible, &self.client_host)?;
            if version >= 1 {
                writer.i32(self.rebalance_timeout);
            }
            writer.i32(self.session_timeout);
            writer.bytes("MemberMetadata.subscription", flexible, &self.subscription)?;
            writer.bytes("MemberMetadata.assignment", flexible, &self.assignment)?;
            writer.empty_tags_if(flexible);
            Ok(())
        }
    }

    impl_message!(GroupMetadataValue, 0..=4);
}
