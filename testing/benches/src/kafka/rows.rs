//! The workloads of the comparison, one per row of the result table: a base workload and variations
//! of it.

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Load {
    /// The given number of unthrottled Java producers, each connected to every broker.
    Produce(u32),
    /// One unthrottled librdkafka producer.
    Librdkafka,
    /// `kafka-producer-perf-test.sh`.
    PerfTest,
    /// A Java consumer reads stored records.
    Consume,
    /// One producer at half of Kafka's throughput in the base workload, and one consumer.
    Paced,
    /// A transactional producer with the given number of records per transaction.
    Transact(u32),
    /// The given number of idle connections.
    Idle(usize),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Metric {
    Cpu,
    Throughput,
    P99,
    Memory,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Row {
    /// Name on the command line.
    pub(super) name: &'static str,
    /// Title in the result tables.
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
    /// Bounds on the ratio of Highwater's result to Kafka's: a minimum for throughput, and a
    /// maximum otherwise.
    pub(super) goals: &'static [(Metric, f64)],
}

impl Row {
    /// Returns a row with the parameters of the base row and no goals.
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

/// Number of records to consume. The stored records are read several times, because one pass is too
/// short to measure.
const CONSUMED_RECORDS: u32 = 1_000_000;

pub(super) const BASE_ROW: Row = Row {
    goals: &[(Metric::Cpu, 0.14)],
    ..Row::new("base", "base")
};

pub(super) const ROWS: [Row; 19] = [
    BASE_ROW,
    Row {
        load: Load::PerfTest,
        goals: BASE_ROW.goals,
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
        goals: &[(Metric::Cpu, 0.25)],
        ..Row::new("one-replica", "1 replica")
    },
    Row {
        partitions: 1,
        records: 50_000,
        ..Row::new("one-partition", "1 partition")
    },
    Row {
        load: Load::Consume,
        records: CONSUMED_RECORDS,
        goals: &[(Metric::Cpu, 0.25)],
        ..Row::new("consume", "consume")
    },
    Row {
        load: Load::Consume,
        records: CONSUMED_RECORDS,
        replicas: 1,
        goals: &[(Metric::Cpu, 0.35)],
        ..Row::new("consume-one-replica", "consume, 1 replica")
    },
    Row {
        load: Load::Paced,
        records: 100_000,
        goals: &[(Metric::P99, 0.3)],
        ..Row::new("paced", "end to end at half of Kafka's rate")
    },
    Row {
        load: Load::Idle(1000),
        records: 0,
        goals: &[(Metric::Cpu, 0.1), (Metric::Memory, 0.1)],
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
        goals: &[(Metric::Throughput, 10.0)],
        ..Row::new("flushed-connections", "flushed, 100 connections")
    },
    Row {
        load: Load::Transact(100),
        records: 10_000,
        goals: &[(Metric::Cpu, 0.5)],
        ..Row::new("transactions", "transactions of 100 records")
    },
    Row {
        partitions: 600,
        ..Row::new("partitions", "600 partitions")
    },
    Row {
        is_encrypted: true,
        goals: &[(Metric::Cpu, 0.5)],
        replicas: 1,
        ..Row::new("tls-one-replica", "TLS, 1 replica")
    },
    Row {
        is_encrypted: true,
        ..Row::new("tls", "TLS")
    },
    Row {
        load: Load::Consume,
        records: CONSUMED_RECORDS / 2,
        is_encrypted: true,
        goals: &[(Metric::Cpu, 0.5)],
        ..Row::new("tls-consume", "consume, TLS")
    },
];
