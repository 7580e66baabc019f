//! The history format: one JSON line per client event.
//!
//! ```text
//! {"at":1200,"client":"producer-1","op":1,"invoke":{"send":{"topic":"t","partition":0,"acks":-1,"idempotent":true,"producer":1,"first":1,"count":2}}}
//! {"at":1900,"client":"producer-1","op":1,"ok":{"sent":{"base_offset":0}}}
//! {"at":2000,"client":"reader-1","op":1,"invoke":{"poll":{"topic":"t","partition":0,"offset":0,"last":false}}}
//! {"at":2500,"client":"reader-1","op":1,"ok":{"polled":{"records":[[0,[1,1]],[1,[1,2]]],"high_watermark":2,"log_start":0}}}
//! ```

use std::fmt;
use std::io::{self, BufRead, Write};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// A unique record value: the producer's number and its running record count.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Value(pub u32, pub u64);

impl fmt::Display for Value {
    /// Formats the value as the prefix of a record value. Any bytes after the second comma are
    /// padding.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{},{},", self.0, self.1)
    }
}

impl Value {
    /// Parses the prefix of a record value.
    #[must_use]
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let mut fields = bytes.splitn(3, |byte| *byte == b',');
        let mut number = || {
            std::str::from_utf8(fields.next()?)
                .ok()?
                .parse::<u64>()
                .ok()
        };
        Some(Self(u32::try_from(number()?).ok()?, number()?))
    }
}

/// The offset and value of a consumed record.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ConsumedRecord(pub i64, pub Value);

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Operation {
    /// Sends one batch with the values `first`, `first + 1`, ... of `producer`. An idempotent
    /// producer's retry is part of the same operation. Any other retry is a new operation with the
    /// same values.
    Send {
        /// The topic name. A recreated topic needs a name that differs from its predecessor's.
        topic: Arc<str>,
        partition: i32,
        /// 0, 1 or -1.
        acks: i16,
        idempotent: bool,
        producer: u32,
        first: u64,
        count: u32,
    },
    Poll {
        topic: Arc<str>,
        partition: i32,
        /// The fetch offset, or `None` if the client continues from its current position.
        offset: Option<i64>,
        /// Whether the poll is part of the final pass over the partition, after all faults have
        /// ended.
        last: bool,
    },
    /// Queries the end offset that is visible to consumers.
    End {
        topic: Arc<str>,
        partition: i32,
    },
    /// Deletes the records below an offset.
    Delete {
        topic: Arc<str>,
        partition: i32,
        /// The first offset to keep.
        below: i64,
    },
    Join {
        group: Arc<str>,
    },
    Commit {
        group: Arc<str>,
        topic: Arc<str>,
        partition: i32,
        offset: i64,
    },
    /// Fetches a group's committed offset.
    Committed {
        group: Arc<str>,
        topic: Arc<str>,
        partition: i32,
    },
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The batch was acknowledged.
    Sent {
        /// The offset of the first record, or `None` if the broker did not report it, as with
        /// `acks=0`.
        base_offset: Option<i64>,
    },
    Polled {
        /// The records in the order of delivery.
        records: Vec<ConsumedRecord>,
        /// The high watermark in the response, or -1 if unknown.
        high_watermark: i64,
        /// The log start offset in the response, or -1 if unknown.
        log_start: i64,
    },
    Ended {
        /// The offset after the last record.
        offset: i64,
    },
    Deleted {
        /// The log start offset in the response.
        log_start: i64,
    },
    /// The member joined and received its assignment.
    Joined {
        generation: i32,
        member: Arc<str>,
        /// The assigned partitions.
        owned: Vec<(Arc<str>, i32)>,
    },
    Committed,
    Offset {
        /// -1 if the group has not committed an offset.
        offset: i64,
    },
}

/// An event in the life of an operation, or an annotation.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ClientEvent {
    Invoke(Operation),
    Ok(Outcome),
    /// The operation failed and will never take effect.
    Fail(String),
    /// The result is unknown: the operation may have taken effect, or may still do so.
    Info(String),
    /// An annotation for human readers, such as an injected fault.
    Note(String),
}

/// One line of a history.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Entry {
    /// The time in nanoseconds, on a monotonic clock that all clients share.
    pub at: u64,
    /// The client's name. A client that loses its position continues under a new name.
    pub client: Arc<str>,
    /// The operation ID, unique per client.
    pub op: u64,
    #[serde(flatten)]
    pub event: ClientEvent,
}

pub fn write(entries: &[Entry], mut to: impl Write) -> io::Result<()> {
    for entry in entries {
        serde_json::to_writer(&mut to, entry)?;
        to.write_all(b"\n")?;
    }
    Ok(())
}

/// Reads a history and sorts it by time, so the input may concatenate the histories of several
/// clients. A malformed line fails with `InvalidData` and its line number.
pub fn read(from: impl BufRead) -> io::Result<Vec<Entry>> {
    let mut entries = Vec::new();
    for (number, line) in (1..).zip(from.lines()) {
        let entry: Entry = serde_json::from_str(&line?).map_err(|error| {
            io::Error::new(
                io::ErrorKind::InvalidData,
                format!("line {number}: {error}"),
            )
        })?;
        entries.push(entry);
    }
    entries.sort_by_key(|entry| entry.at);
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn history_round_trips_through_json_lines() {
        let topic: Arc<str> = "t".into();
        let send = Operation::Send {
            topic: topic.clone(),
            partition: 0,
            acks: -1,
            idempotent: true,
            producer: 1,
            first: 1,
            count: 2,
        };
        let polled = Outcome::Polled {
            records: vec![
                ConsumedRecord(0, Value(1, 1)),
                ConsumedRecord(1, Value(1, 2)),
            ],
            high_watermark: 2,
            log_start: 0,
        };
        let events = [
            ClientEvent::Invoke(send),
            ClientEvent::Ok(Outcome::Sent {
                base_offset: Some(0),
            }),
            ClientEvent::Ok(polled),
            ClientEvent::Info("TimedOut".into()),
            ClientEvent::Note("n1 crashes".into()),
            ClientEvent::Ok(Outcome::Committed),
        ];
        let entries: Vec<Entry> = (1_u64..)
            .zip(events)
            .map(|(at, event)| Entry {
                at,
                client: "c".into(),
                op: at,
                event,
            })
            .collect();
        let mut bytes = Vec::new();
        write(&entries, &mut bytes).expect("memory");
        let text = String::from_utf8(bytes.clone()).expect("text");
        assert!(
            text.contains(r#"{"at":2,"client":"c","op":2,"ok":{"sent":{"base_offset":0}}}"#),
            "{text}"
        );
        assert_eq!(read(&bytes[..]).expect("whole"), entries);
        let error = read(&b"{}\n"[..]).expect_err("no entry");
        assert!(error.to_string().starts_with("line 1"), "{error}");
    }

    #[test]
    fn value_is_parsed_from_record_prefix() {
        let text = format!("{}padding", Value(7, 1234));
        assert_eq!(Value::parse(text.as_bytes()), Some(Value(7, 1234)));
        assert_eq!(Value::parse(b"7"), None);
        assert_eq!(Value::parse(b"x,1,"), None);
        assert_eq!(Value::parse(b""), None);
    }
}
