//! The workloads of the comparison, one per row of the result table: a base workload and variations
//! of it.

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Load {
    /// The given number of unthrottled Java producers, each connected to every broker.
    Produce(u32),
    /// One unthrottled librdkafka producer.
    Librdkafka,
    /// `kafka-producer-perf-test.sh`, with a limit in records per second.
    PerfTest(Option<u32>),
    /// A Java consumer reads stored records.
    Consume,
    /// One producer at a fixed rate, and one consumer.
    Paced(Rate),
    /// One producer at a fixed rate, and the given number of groups with one consumer each.
    FanOut { rate: u32, groups: u32 },
    /// One producer at the given rate, first alone and then beside a reader of uncached records.
    ColdReads(u32),
    /// A transactional producer with the given number of records per transaction.
    Transact(u32),
    /// The given number of idle connections.
    Idle(usize),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Rate {
    PerSecond(u32),
    /// Half of Kafka's throughput in the base workload.
    HalfOfKafka,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Metric {
    Cpu,
    /// CPU time compared with the floor server's instead of Kafka's.
    CpuOverFloor,
    Throughput,
    P99,
    /// The p99 compared with Highwater's own without cold reads, instead of Kafka's.
    P99Growth,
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

    /// Returns the number of records over which the cost is divided.
    pub(super) fn counted_records(&self) -> f64 {
        match self.load {
            Load::FanOut { groups, .. } => f64::from(self.records * groups),
            _ => f64::from(self.records),
        }
    }

    /// Returns the number of partitions that each of the three brokers leads.
    pub(super) fn partitions_per_broker(&self) -> usize {
        self.partitions.unsigned_abs().div_ceil(3) as usize
    }

    pub(super) fn counted_gigabytes(&self) -> f64 {
        self.counted_records() * f64::from(self.record_bytes) / 1e9
    }
}

/// Number of records to consume. The stored records are read several times, because one pass is too
/// short to measure.
const CONSUMED_RECORDS: u32 = 1_000_000;

pub(super) const BASE_ROW: Row = Row {
    goals: &[(Metric::Cpu, 0.2), (Metric::CpuOverFloor, 1.3)],
    ..Row::new("base", "base")
};

pub(super) const ROWS: [Row; 24] = [
    BASE_ROW,
    Row {
        load: Load::PerfTest(None),
        goals: &[(Metric::Cpu, 0.2)],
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
        load: Load::Paced(Rate::HalfOfKafka),
        records: 100_000,
        goals: &[(Metric::Cpu, 0.3), (Metric::P99, 0.1)],
        ..Row::new("paced", "end to end at half of Kafka's rate")
    },
    Row {
        load: Load::Paced(Rate::PerSecond(10_000)),
        records: 40_000,
        goals: &[(Metric::Cpu, 0.25)],
        ..Row::new("paced-10000", "end to end at 10,000 records/s")
    },
    Row {
        load: Load::Paced(Rate::PerSecond(1000)),
        records: 5000,
        goals: &[(Metric::Cpu, 0.25)],
        ..Row::new("paced-1000", "end to end at 1,000 records/s")
    },
    Row {
        load: Load::PerfTest(Some(10_000)),
        records: 60_000,
        goals: &[(Metric::Cpu, 0.2)],
        ..Row::new("perf-test-10000", "Kafka's perf test at 10,000 records/s")
    },
    Row {
        load: Load::FanOut {
            rate: 5000,
            groups: 10,
        },
        records: 20_000,
        goals: &[(Metric::Cpu, 0.4)],
        ..Row::new("fan-out", "10 groups at 5,000 records/s")
    },
    Row {
        load: Load::ColdReads(1000),
        records: 4000,
        goals: &[(Metric::P99Growth, 1.2)],
        ..Row::new("cold-reads", "1,000 records/s beside cold reads")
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
        goals: &[(Metric::Cpu, 0.25)],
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
