//! Measures how long writes stop while a fault lasts, and whether acknowledged records are lost.
//!
//! Unlike the chaos runs, the brokers have their default timeouts. The producer is franz-go with
//! the fast-failover settings of the manual.

use std::fmt;
use std::time::{Duration, Instant};

use super::cases::Hurt::{
    BlockFetchesOf, ElectPreferred, FillDisk, HangFlushes, Isolate, Kill, ReplaceHost,
    SilenceNameServer, SlowFlushes, SlowLink,
};
use super::cases::Setup::{Flushed, Named, SmallDisks};
use super::cases::Who::{Follower, Leader, Other};
use super::cases::{case, now, step};
use super::scene::{Scene, TOPIC};
use super::{CASES, Case};
use crate::Failure;
use crate::clients::ride::{Rider, now_us};
use crate::harness::brokers::Kind;
use crate::harness::cluster::{Layout, until};
use crate::harness::process::Output;
use crate::suites::checks::Clients;
use crate::suites::mission::Store;

/// Writes must resume within this time.
pub const GAP_MAX: Duration = Duration::from_secs(10);
/// A fault lasts at least this long, so that a late or second interruption is seen.
const FAULT_MIN: Duration = Duration::from_secs(15);
/// A fault ends after this time even if writes have not resumed.
const FAULT_MAX: Duration = Duration::from_secs(45);
/// Microseconds between two records.
const PACE_US: &str = "10000";
/// Records that are acknowledged before the fault, and after it has ended.
const RECORDS_AROUND: usize = 100;

/// The chaos cases that leave a healthy majority.
const SHARED: [&str; 21] = [
    "kill-leader",
    "kill-leader-controller",
    "kill-follower",
    "stop-leader",
    "pause-leader",
    "pause-leader-controller",
    "pause-follower",
    "isolate-leader",
    "isolate-leader-controller",
    "isolate-follower",
    "mute-leader",
    "deafen-leader",
    "bridge-controller",
    "cut-leader-from-controller",
    "cut-leader-off",
    "cut-leader-controller-off",
    "leader-unheard-by-follower",
    "full-disk-leader",
    "full-disk-follower",
    "flush-fails-leader",
    "slow-flushes-controller",
];

#[rustfmt::skip]
const PARTIAL: [Case; 11] = [
    case("very-slow-flushes-leader", Other, &[now(Leader, SlowFlushes(1000))]),
    case("hung-disk-leader", Other, &[now(Leader, HangFlushes)]),
    case("hung-disk-leader-flushed", Other, &[now(Leader, HangFlushes)]).on(Flushed),
    case("hung-disk-follower-flushed", Other, &[now(Follower, HangFlushes)]).on(Flushed),
    case("hung-disk-leader-controller", Leader, &[now(Leader, HangFlushes)]).on(Flushed),
    case("leader-without-followers", Other, &[now(Leader, BlockFetchesOf(Follower)), now(Leader, BlockFetchesOf(Other))]),
    case("slow-link-follower", Other, &[now(Follower, SlowLink(8))]),
    case("replace-leader", Other, &[now(Leader, ReplaceHost), step(80, Leader, ElectPreferred)]).on(Named),
    case("dead-name-server-and-controller", Leader, &[now(Leader, SilenceNameServer), step(10, Leader, Kill)]).on(Named),
    case("slow-flushes-and-dead-controller", Leader, &[now(Follower, SlowFlushes(300)), now(Other, SlowFlushes(300)), step(10, Leader, Kill)]),
    case("full-and-isolated-leader", Other, &[now(Leader, FillDisk), step(5, Leader, Isolate)]).on(SmallDisks),
];

/// Returns all faults of the table.
#[must_use]
pub fn faults() -> Vec<Case> {
    let shared = CASES.iter().filter(|case| SHARED.contains(&case.name));
    // Chaos runs excuse an outage in some cases. This table does not.
    let strict = |case: &Case| Case {
        outage: false,
        ..*case
    };
    shared.chain(&PARTIAL).map(strict).collect()
}

/// Describes a fault in words.
#[must_use]
pub fn describe(fault: &Case) -> String {
    super::table::says(fault)
}

/// What a producer saw of one fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Outage {
    /// The longest time between two acknowledgements, including the recovery after the fault.
    pub gap: Duration,
    /// Whether writes were flowing again before the fault ended.
    pub has_resumed: bool,
    /// Acknowledged records that could not be read afterwards.
    pub lost: usize,
}

impl Outage {
    /// Whether writes resumed in time and nothing was lost.
    #[must_use]
    pub fn keeps_promise(self) -> bool {
        self.has_resumed && self.gap <= GAP_MAX && self.lost == 0
    }
}

impl fmt::Display for Outage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.has_resumed {
            true => write!(f, "{:.1} s", self.gap.as_secs_f64())?,
            false => write!(f, "no writes during the fault")?,
        }
        match self.lost {
            0 => Ok(()),
            lost => write!(f, ", {lost} records lost"),
        }
    }
}

/// Injects one fault into a new cluster.
///
/// # Errors
/// The cluster does not start or does not recover, or the fault cannot be injected here.
pub fn measure(
    fault: &Case,
    (kind, store): (&Kind, Store),
    clients: &Clients,
) -> Result<Outage, Failure> {
    let go = clients.go.as_ref().map_err(ToString::to_string)?;
    let layout = store.keeps(Layout::combined(3)).networked();
    let mut scene = Scene::with_layout(fault, kind, &layout)?;
    let run = scene.cluster.client(go.run().args(["ride"]));
    let run = run.args([TOPIC, PACE_US, "fast", "produce"]);
    let mut rider = Rider::start(run, &scene.cluster.folder().join("producer.log"))?;
    rider.acknowledged_more(RECORDS_AROUND)?;
    let (begun, begun_us) = (Instant::now(), now_us());
    scene.inject(fault, || {})?;
    std::thread::sleep(FAULT_MIN);
    let late_us = now_us();
    let left = FAULT_MAX.saturating_sub(begun.elapsed());
    let resumed = until(left, "writes resume", || {
        let acks = rider.so_far().acks;
        Ok(acks.iter().any(|ack| ack.sent_us >= late_us).then_some(()))
    });
    scene.end_faults(fault)?;
    scene.wait_until_in_sync()?;
    rider.acknowledged_more(RECORDS_AROUND)?;
    let ridden = rider.finish()?;
    let gap = ridden.longest_gap(begun_us);
    let count = scene.cluster.high_watermark(TOPIC, 0)?.to_string();
    let consume = scene.cluster.client(go.run().args(["consume"]));
    let output = consume.args([TOPIC, &count]).output();
    let text = output.and_then(Output::success)?.text();
    let read: Vec<u64> = text.lines().filter_map(|it| it.parse().ok()).collect();
    Ok(Outage {
        gap: gap.ok_or("nothing was acknowledged after the fault")?,
        has_resumed: resumed.is_ok(),
        lost: ridden.missing(&read).len(),
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_listed_fault_exists_once() {
        let names: BTreeSet<&str> = faults().iter().map(|fault| fault.name).collect();
        assert_eq!(names.len(), SHARED.len() + PARTIAL.len());
    }
}
