//! Helpers that construct histories and check them.

use std::ops::Range;
use std::sync::Arc;

use history::{
    AnomalyKind, ClientEvent, ConsumedRecord, Entry, Guarantees, Operation, Outcome, Report, Value,
    check,
};

#[derive(Default)]
pub(crate) struct HistoryBuilder {
    entries: Vec<Entry>,
    op: u64,
}

pub(crate) const TOPIC: &str = "t";

impl HistoryBuilder {
    pub(crate) fn push(&mut self, client: &str, op: u64, event: ClientEvent) {
        let at = (self.entries.len() as u64 + 1) * 1000;
        let client = client.into();
        self.entries.push(Entry {
            at,
            client,
            op,
            event,
        });
    }

    pub(crate) fn invoke(&mut self, client: &str, operation: Operation) -> u64 {
        self.op += 1;
        self.push(client, self.op, ClientEvent::Invoke(operation));
        self.op
    }

    pub(crate) fn complete_ok(&mut self, client: &str, op: u64, outcome: Outcome) {
        self.push(client, op, ClientEvent::Ok(outcome));
    }

    pub(crate) fn begin_send(
        &mut self,
        partition: i32,
        producer: u32,
        first: u64,
        count: u32,
    ) -> u64 {
        self.send_with(partition, producer, first, count, -1, true)
    }

    pub(crate) fn send_with(
        &mut self,
        partition: i32,
        producer: u32,
        first: u64,
        count: u32,
        acks: i16,
        idempotent: bool,
    ) -> u64 {
        let operation = Operation::Send {
            topic: TOPIC.into(),
            partition,
            acks,
            idempotent,
            producer,
            first,
            count,
        };
        self.invoke(&format!("producer-{producer}"), operation)
    }

    pub(crate) fn acknowledge_send(&mut self, producer: u32, op: u64, base_offset: i64) {
        let base_offset = Some(base_offset);
        self.complete_ok(
            &format!("producer-{producer}"),
            op,
            Outcome::Sent { base_offset },
        );
    }

    pub(crate) fn send(
        &mut self,
        partition: i32,
        producer: u32,
        first: u64,
        count: u32,
        base_offset: i64,
    ) {
        let op = self.begin_send(partition, producer, first, count);
        self.acknowledge_send(producer, op, base_offset);
    }

    pub(crate) fn poll(
        &mut self,
        client: &str,
        partition: i32,
        offset: i64,
        values: &[(i64, u32, u64)],
    ) {
        let end = values.last().map_or(offset, |(offset, ..)| offset + 1);
        self.poll_with(client, partition, Some(offset), values, 0..end, false);
    }

    pub(crate) fn poll_with(
        &mut self,
        client: &str,
        partition: i32,
        offset: Option<i64>,
        values: &[(i64, u32, u64)],
        readable: Range<i64>,
        last: bool,
    ) {
        let operation = Operation::Poll {
            topic: TOPIC.into(),
            partition,
            offset,
            last,
        };
        let op = self.invoke(client, operation);
        let records = values
            .iter()
            .map(|&(offset, producer, seq)| ConsumedRecord(offset, Value(producer, seq)))
            .collect();
        let polled = Outcome::Polled {
            records,
            high_watermark: readable.end,
            log_start: readable.start,
        };
        self.complete_ok(client, op, polled);
    }

    /// Adds a final pass by two readers.
    pub(crate) fn final_read(&mut self, partition: i32, values: &[(i64, u32, u64)]) {
        let end = values.last().map_or(0, |(offset, ..)| offset + 1);
        for reader in ["last-1", "last-2"] {
            let start = values.first().map_or(0, |(offset, ..)| *offset);
            self.poll_with(reader, partition, Some(start), values, start..end, true);
        }
    }

    pub(crate) fn query_end_offset(&mut self, client: &str, partition: i32, offset: i64) {
        let operation = Operation::End {
            topic: TOPIC.into(),
            partition,
        };
        let op = self.invoke(client, operation);
        self.complete_ok(client, op, Outcome::Ended { offset });
    }

    pub(crate) fn delete(&mut self, partition: i32, below: i64) {
        let operation = Operation::Delete {
            topic: TOPIC.into(),
            partition,
            below,
        };
        let op = self.invoke("admin", operation);
        self.complete_ok("admin", op, Outcome::Deleted { log_start: below });
    }

    pub(crate) fn assign(&mut self, member: &str, generation: i32, partitions: &[i32]) {
        let op = self.invoke(member, Operation::Join { group: "g".into() });
        let owned = partitions
            .iter()
            .map(|&it| (Arc::from(TOPIC), it))
            .collect();
        let member: Arc<str> = member.into();
        let joined = Outcome::Joined {
            generation,
            member: member.clone(),
            owned,
        };
        self.complete_ok(&member, op, joined);
    }

    pub(crate) fn begin_commit(&mut self, member: &str, offset: i64) -> u64 {
        let operation = Operation::Commit {
            group: "g".into(),
            topic: TOPIC.into(),
            partition: 0,
            offset,
        };
        self.invoke(member, operation)
    }

    pub(crate) fn commit(&mut self, member: &str, offset: i64) {
        let op = self.begin_commit(member, offset);
        self.complete_ok(member, op, Outcome::Committed);
    }

    pub(crate) fn fetch_committed_offset(&mut self, offset: i64) {
        let operation = Operation::Committed {
            group: "g".into(),
            topic: TOPIC.into(),
            partition: 0,
        };
        let op = self.invoke("watcher", operation);
        self.complete_ok("watcher", op, Outcome::Offset { offset });
    }

    /// Adds a valid history on another partition: one producer sends 30 batches, which one consumer
    /// and the final readers read.
    pub(crate) fn add_valid_history(&mut self) {
        let partition = 9;
        let mut all = Vec::new();
        for batch in 0..30 {
            let (first, offset) = (batch * 3 + 1, i64::try_from(batch * 3).expect("small"));
            self.send(partition, 99, first, 3, offset);
            let values: Vec<_> = (offset..offset + 3)
                .zip(first..)
                .map(|(o, s)| (o, 99, s))
                .collect();
            self.poll("consumer-99", partition, offset, &values);
            all.extend(values);
        }
        self.final_read(partition, &all);
    }

    pub(crate) fn check(&self, guarantees: &Guarantees) -> Report {
        check(&self.entries, guarantees)
    }
}

/// Returns the anomaly kinds of a history. Asserts that they do not change if a valid history
/// precedes or follows it.
pub(crate) fn anomaly_kinds(
    guarantees: &Guarantees,
    write: impl Fn(&mut HistoryBuilder),
) -> Vec<AnomalyKind> {
    let mut alone = HistoryBuilder::default();
    write(&mut alone);
    let kinds_of = |builder: &HistoryBuilder| {
        let mut kinds: Vec<AnomalyKind> = builder
            .check(guarantees)
            .anomalies
            .iter()
            .map(|anomaly| anomaly.kind)
            .collect();
        kinds.sort();
        kinds.dedup();
        kinds
    };
    let expected = kinds_of(&alone);
    let mut after = HistoryBuilder::default();
    after.add_valid_history();
    write(&mut after);
    assert_eq!(kinds_of(&after), expected);
    let mut before = HistoryBuilder::default();
    write(&mut before);
    before.add_valid_history();
    assert_eq!(kinds_of(&before), expected);
    expected
}

/// Asserts that each history has this anomaly and no other.
pub(crate) fn assert_only_anomaly(kind: AnomalyKind, histories: &[&dyn Fn(&mut HistoryBuilder)]) {
    assert!(histories.len() >= 3);
    for (number, write) in histories.iter().enumerate() {
        assert_eq!(
            anomaly_kinds(&Guarantees::default(), write),
            [kind],
            "history {number}"
        );
    }
}

/// Sends `count` records from one producer, and adds a final pass that reads them.
pub(crate) fn send_and_read(s: &mut HistoryBuilder, count: u64) {
    for seq in 1..=count {
        s.send(0, 1, seq, 1, i64::try_from(seq - 1).expect("small"));
    }
    let all: Vec<_> = (0..)
        .zip(1..=count)
        .map(|(offset, seq)| (offset, 1, seq))
        .collect();
    s.final_read(0, &all);
}
