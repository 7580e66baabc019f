//! The rows of the comparison: a base, and each of its dimensions varied alone.

/// What clients do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Load {
    /// So many Java producers write as fast as they can. Each has a connection to each broker.
    Produce(u32),
    /// One producer of librdkafka does.
    Librdkafka,
    /// `kafka-producer-perf-test.sh` does.
    PerfTest,
    /// A Java consumer reads stored records.
    Consume,
    /// A producer writes at half of Kafka's rate in the base row, and a consumer reads.
    Paced,
    /// A producer writes transactions of so many records.
    Transact(u32),
    /// So many connections are open and silent.
    Idle(usize),
}

/// What is compared.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Figure {
    Processor,
    Throughput,
    P99,
    Memory,
}

/// One row.
#[derive(Clone, Copy, Debug)]
pub(super) struct Row {
    /// On the command line.
    pub(super) name: &'static str,
    /// In tables.
    pub(super) title: &'static str,
    pub(super) load: Load,
    pub(super) records: u32,
    pub(super) record_bytes: u32,
    pub(super) partitions: i32,
    pub(super) replicas: i16,
    /// Whether the topic has `flush.messages=1`.
    pub(super) is_flushed: bool,
    /// Whether clients connect with TLS.
    pub(super) is_encrypted: bool,
    /// Limits of Highwater's figure over Kafka's: the least for throughput, and else the most.
    pub(super) goals: &'static [(Figure, f64)],
}

impl Row {
    /// A row that differs from the base in nothing yet.
    pub(super) const fn new(name: &'static str, title: &'static str) -> Self {
        Self {
            name,
            title,
            load: Load::Produce(1),
            records: 200_000,
            record_bytes: 1000,
            partitions: 12,
            replicas: 3,
            is_flushed: false,
            is_encrypted: false,
            goals: &[],
        }
    }
}

/// A consumer reads the stored records several times: once costs too little to be measured.
const CONSUMED: u32 = 1_000_000;

/// The row that the others differ from.
pub(super) const BASE: Row = Row {
    goals: &[(Figure::Processor, 0.14)],
    ..Row::new("base", "base")
};

pub(super) const ROWS: [Row; 19] = [
    BASE,
    Row {
        load: Load::PerfTest,
        goals: BASE.goals,
        ..Row::new("perf-test", "Kafka's producer perf test")
    },
    Row {
        load: Load::Librdkafka,
        ..Row::new("librdkafka", "librdkafka")
    },
    Row {
        records: 1_000_000,
        record_bytes: 100,
        ..Row::new("small", "records of 100 bytes")
    },
    Row {
        replicas: 1,
        records: 400_000,
        goals: &[(Figure::Processor, 0.25)],
        ..Row::new("one-replica", "1 replica")
    },
    Row {
        partitions: 1,
        records: 50_000,
        ..Row::new("one-partition", "1 partition")
    },
    Row {
        load: Load::Consume,
        records: CONSUMED,
        goals: &[(Figure::Processor, 0.25)],
        ..Row::new("consume", "consume")
    },
    Row {
        load: Load::Consume,
        records: CONSUMED,
        replicas: 1,
        goals: &[(Figure::Processor, 0.35)],
        ..Row::new("consume-one-replica", "consume, 1 replica")
    },
    Row {
        load: Load::Paced,
        records: 100_000,
        goals: &[(Figure::P99, 0.3)],
        ..Row::new("paced", "end to end at half of Kafka's rate")
    },
    Row {
        load: Load::Idle(1000),
        records: 0,
        goals: &[(Figure::Processor, 0.1), (Figure::Memory, 0.1)],
        ..Row::new("idle", "1,000 idle connections")
    },
    Row {
        load: Load::Produce(17),
        records: 100_000,
        ..Row::new("connections", "50 connections")
    },
    Row {
        load: Load::Produce(334),
        records: 30_000,
        ..Row::new("many-connections", "1,000 connections")
    },
    Row {
        is_flushed: true,
        records: 50_000,
        ..Row::new("flushed", "flushed")
    },
    Row {
        load: Load::Produce(34),
        is_flushed: true,
        records: 50_000,
        goals: &[(Figure::Throughput, 10.0)],
        ..Row::new("flushed-connections", "flushed, 100 connections")
    },
    Row {
        load: Load::Transact(100),
        records: 10_000,
        goals: &[(Figure::Processor, 0.5)],
        ..Row::new("transactions", "transactions of 100 records")
    },
    Row {
        partitions: 600,
        ..Row::new("partitions", "600 partitions")
    },
    Row {
        is_encrypted: true,
        goals: &[(Figure::Processor, 0.5)],
        replicas: 1,
        ..Row::new("tls-one-replica", "TLS, 1 replica")
    },
    Row {
        is_encrypted: true,
        ..Row::new("tls", "TLS")
    },
    Row {
        load: Load::Consume,
        records: CONSUMED / 2,
        is_encrypted: true,
        goals: &[(Figure::Processor, 0.5)],
        ..Row::new("tls-consume", "consume, TLS")
    },
];
