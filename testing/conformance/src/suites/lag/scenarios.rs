//! The workloads of the lag suite, and the diagnosis that each must get.

pub(super) struct Scenario {
    pub(super) name: &'static str,
    /// Records per second for each partition.
    pub(super) rates: &'static [u32],
    /// The members, in the syntax of `lag.py`.
    pub(super) members: &'static [&'static str],
    /// Further arguments for `lag.py`.
    pub(super) arguments: &'static [&'static str],
    pub(super) expected: Expectation,
    /// Whether the diagnosis depends on facts that Kafka does not report.
    pub(super) needs_highwater: bool,
}

#[derive(Clone, Copy)]
pub(super) struct Expectation {
    pub(super) status: &'static str,
    /// The only cause that may be named.
    pub(super) cause: Option<&'static str>,
    /// Text that the cause's summary or evidence must contain.
    pub(super) evidence: &'static str,
}

impl Expectation {
    pub(super) const HEALTHY: Self = Self {
        status: "healthy",
        cause: None,
        evidence: "",
    };

    pub(super) const fn behind(cause: &'static str, evidence: &'static str) -> Self {
        Self {
            status: "behind",
            cause: Some(cause),
            evidence,
        }
    }
}

/// The client ID that has a fetch quota.
pub(super) const THROTTLED_CLIENT: &str = "throttled";

pub(super) const HEALTHY: Scenario = Scenario {
    name: "healthy",
    rates: &[20, 20],
    members: &["app=1000"],
    arguments: &[],
    expected: Expectation::HEALTHY,
    needs_highwater: false,
};

pub(super) const SCENARIOS: [Scenario; 13] = [
    HEALTHY,
    Scenario {
        name: "catching-up",
        rates: &[2, 2],
        members: &["app=40"],
        arguments: &["--preload", "4000"],
        expected: Expectation {
            status: "catching_up",
            ..Expectation::HEALTHY
        },
        ..HEALTHY
    },
    Scenario {
        name: "no-members",
        members: &["app=leave"],
        expected: Expectation::behind("no_members", "unread record"),
        ..HEALTHY
    },
    Scenario {
        name: "fewer-members",
        rates: &[10, 10, 10, 10],
        members: &["app=8"],
        expected: Expectation::behind("fewer_members_than_partitions", "1 member for 4 partitions"),
        ..HEALTHY
    },
    Scenario {
        name: "more-members",
        members: &["a=5", "b=5", "c=5", "d=5"],
        expected: Expectation::behind("more_members_than_partitions", "2 of 4 are idle"),
        ..HEALTHY
    },
    Scenario {
        name: "slow-application",
        members: &["a=5", "b=5"],
        expected: Expectation::behind("insufficient_capacity", "on 1 partition"),
        ..HEALTHY
    },
    Scenario {
        name: "skew",
        rates: &[2, 80, 2],
        members: &["a=15", "b=15", "c=15"],
        expected: Expectation::behind("skewed_partition", "-1 receives"),
        ..HEALTHY
    },
    Scenario {
        name: "slow-member",
        rates: &[20, 20, 20],
        members: &["a=1000", "culprit=4", "c=1000"],
        expected: Expectation::behind("slow_member", "Member culprit at"),
        ..HEALTHY
    },
    Scenario {
        name: "stuck-member",
        members: &["a=1000", "culprit=stuck"],
        expected: Expectation::behind("stuck_member", "Member culprit at"),
        ..HEALTHY
    },
    Scenario {
        name: "rebalances",
        members: &["a=5", "culprit=restart"],
        expected: Expectation::behind("repeated_rebalances", "Member culprit at"),
        needs_highwater: true,
        ..HEALTHY
    },
    Scenario {
        name: "crash-loop",
        members: &["a=5", "culprit=crash"],
        expected: Expectation::behind("repeated_rebalances", "Member culprit at"),
        needs_highwater: true,
        ..HEALTHY
    },
    Scenario {
        name: "quota",
        rates: &[40],
        members: &["throttled=1000"],
        expected: Expectation::behind("quota", "consumer_byte_rate=2000"),
        needs_highwater: true,
        ..HEALTHY
    },
    Scenario {
        name: "transaction",
        arguments: &["--open-transaction"],
        expected: Expectation::behind("open_transaction", "-0 is blocked at offset 20 by"),
        ..HEALTHY
    },
];
