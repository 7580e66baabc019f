//! Identifiers of brokers, topics, partitions, producers and log directories.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

/// The `node.id` of a broker or controller. Real IDs are non-negative.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct BrokerId(pub i32);

impl BrokerId {
    /// No broker: the leader of a leaderless partition, or the replica ID of a consumer.
    pub const NONE: Self = Self(-1);
    /// The replica ID of a debugging tool, which may fetch from any replica.
    pub const DEBUGGING: Self = Self(-2);
}

/// The zero-based index of a partition within its topic.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct PartitionIndex(pub i32);

/// Identifies an idempotent or transactional producer (KIP-98).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct ProducerId(pub i64);

impl ProducerId {
    /// The ID of a non-idempotent producer.
    pub const NONE: Self = Self(-1);
}

/// Fences older incarnations of the same producer ID.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct ProducerEpoch(pub i16);

impl ProducerEpoch {
    /// The epoch of a non-idempotent producer.
    pub const NONE: Self = Self(-1);
}

macro_rules! display_inner {
    ($($name:ident),*) => {$(
        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }
    )*};
}
display_inner!(BrokerId, PartitionIndex, ProducerId, ProducerEpoch);

/// A 128-bit unique ID. As in Kafka, its text form is 22 characters of URL-safe base64.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Uuid(pub [u8; 16]);

const BASE64_URL: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

impl Uuid {
    /// Kafka's sentinel for a missing ID.
    pub const ZERO: Self = Self([0; 16]);

    #[must_use]
    pub const fn from_u128(value: u128) -> Self {
        Self(value.to_be_bytes())
    }

    /// Generates a random ID outside the range that Kafka reserves.
    #[must_use]
    pub fn random(mut fill: impl FnMut(&mut [u8; 16])) -> Self {
        loop {
            let mut id = [0; 16];
            fill(&mut id);
            let id = Self(id);
            // A leading dash would look like a command-line option.
            if !id.is_reserved() && !id.to_string().starts_with('-') {
                return id;
            }
        }
    }

    /// Returns whether this is one of the first 100 values, which Kafka reserves for special
    /// purposes.
    #[must_use]
    pub fn is_reserved(self) -> bool {
        u128::from_be_bytes(self.0) < 100
    }

    #[must_use]
    pub fn is_zero(self) -> bool {
        self == Self::ZERO
    }
}

impl fmt::Display for Uuid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut value = u128::from_be_bytes(self.0);
        let mut text = [0_u8; 22];
        // 128 bits do not fill 22 base64 digits, so the last digit holds the two lowest bits
        // followed by four bits of padding.
        for (index, digit) in text.iter_mut().rev().enumerate() {
            let bits = if index == 0 {
                (value & 0x3) << 4
            } else {
                value & 0x3f
            };
            value >>= if index == 0 { 2 } else { 6 };
            *digit = BASE64_URL[usize::try_from(bits).unwrap_or(0)];
        }
        f.write_str(std::str::from_utf8(&text).unwrap_or_default())
    }
}

impl fmt::Debug for Uuid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for Uuid {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim_end_matches('=');
        let error =
            || format!("\"{text}\" is not an id: expected 22 characters of URL-safe base64");
        if text.len() != 22 {
            return Err(error());
        }
        let mut value = 0_u128;
        for (index, digit) in text.bytes().enumerate() {
            let bits = BASE64_URL
                .iter()
                .position(|&symbol| symbol == digit)
                .ok_or_else(error)?;
            let bits = u128::try_from(bits).map_err(|_| error())?;
            value = if index == 21 {
                value << 2 | bits >> 4
            } else {
                value << 6 | bits
            };
        }
        Ok(Self(value.to_be_bytes()))
    }
}

/// Identifies a topic (KIP-516). A topic that is deleted and recreated gets a new ID.
pub type TopicId = Uuid;
/// Identifies a log directory of a broker (KIP-858).
pub type DirectoryId = Uuid;
/// Identifies one run of a broker process.
pub type IncarnationId = Uuid;

/// A topic name that is cheap to clone. Validate external input with [`TopicName::new`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicName(Arc<str>);

/// The reason why a topic name is invalid.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct TopicNameError(String);

impl TopicName {
    /// Maximum length in characters. It leaves room for the partition suffix in a directory name.
    pub const LENGTH_MAX: usize = 249;

    /// Validates a name by Kafka's rules.
    ///
    /// Fails if it is empty, `.` or `..`, is longer than [`TopicName::LENGTH_MAX`], or contains
    /// characters other than ASCII letters, digits, `.`, `_` and `-`.
    pub fn new(name: &str) -> Result<Self, TopicNameError> {
        let error =
            |reason: String| Err(TopicNameError(format!("Topic name is invalid: {reason}")));
        if name.is_empty() {
            return error("the empty string is not allowed".into());
        }
        if name == "." || name == ".." {
            return error(format!("'{name}' is not allowed"));
        }
        if name.len() > Self::LENGTH_MAX {
            return error(format!(
                "the length {} is above the limit of {} characters",
                name.len(),
                Self::LENGTH_MAX
            ));
        }
        let legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
        if !name.chars().all(legal) {
            return error(format!(
                "'{name}' contains one or more characters other than ASCII alphanumerics, '.', \
                 '_' and '-'"
            ));
        }
        Ok(Self(name.into()))
    }

    /// Wraps a name without validation. Use it for names from Highwater's own records and files.
    #[must_use]
    pub fn trusted(name: &str) -> Self {
        Self(name.into())
    }

    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl std::borrow::Borrow<str> for TopicName {
    /// Allows map lookups by `&str`: a `TopicName` compares and hashes like its string.
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for TopicName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for TopicName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&*self.0, f)
    }
}

/// A topic name and partition index. Its text form, such as `topic-3`, is also the name of the
/// partition's directory.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct TopicPartition {
    pub topic: TopicName,
    pub partition: PartitionIndex,
}

impl fmt::Display for TopicPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.partition)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uuid_round_trips_through_kafka_text_form() {
        assert_eq!(Uuid::from_u128(1).to_string(), "AAAAAAAAAAAAAAAAAAAAAQ");
        for value in [
            0,
            1,
            99,
            u128::MAX,
            0x0123_4567_89ab_cdef_0123_4567_89ab_cdef,
        ] {
            let id = Uuid::from_u128(value);
            assert_eq!(id.to_string().parse(), Ok(id));
        }
        assert!("AAAA".parse::<Uuid>().is_err());
        assert!("AAAAAAAAAAAAAAAAAAAAA!".parse::<Uuid>().is_err());
    }

    #[test]
    fn invalid_topic_names_are_rejected() {
        for bad in ["", ".", "..", "a b", "a/b", "ä", &"x".repeat(250)] {
            assert!(TopicName::new(bad).is_err(), "{bad}");
        }
        for good in ["a", "a.b_c-D9", &"x".repeat(249)] {
            assert!(TopicName::new(good).is_ok(), "{good}");
        }
    }
}
