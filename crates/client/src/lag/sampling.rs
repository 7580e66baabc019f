//! Refines the facts about a group with a second sample.
//!
//! One sample is usually enough. A second one replaces the rates that Kafka does not report,
//! tells a sustained load from a burst that still inflates a broker's average, and confirms stalls.

use std::time::Duration;

use lag_core::FirstUnread;
use types::Offset;

use super::diagnosis::{Cause, Finding, diagnose};
use super::facts::GroupFacts;
use super::figures::{CommitActivity, PartitionLag};

/// The longest period that a broker's average rate covers.
const RATE_WINDOW: Duration = Duration::from_secs(90);
/// The time for which the current produce rate is measured.
const BURST_SAMPLE_TIME: Duration = Duration::from_secs(5);
/// The time that a stalled consumer gets to commit. It exceeds Kafka's default commit interval.
const STALL_SAMPLE_TIME: Duration = Duration::from_secs(7);
/// The number of expected records below which a short sample is too noisy to replace an average.
const SAMPLE_RECORDS_MIN: f64 = 20.0;

impl GroupFacts {
    /// Returns how long to wait for a second sample, or `None` if the diagnosis needs none.
    pub fn second_sample_delay(&self, max_lag: Duration) -> Option<Duration> {
        let partitions = &self.lag.partitions;
        let lacks_figures = |lag: &PartitionLag| {
            !has_reported_rates(lag) && lag.summary().is_some_and(|summary| summary.records > 0)
        };
        if partitions.iter().any(lacks_figures) {
            return Some(max_lag);
        }
        let causes = diagnose(self, max_lag).causes;
        // A record with an old timestamp may have only just arrived on an idle partition, or have
        // only just been committed by its transaction.
        let has_had_members = self.rebalances.as_ref().is_some_and(|all| !all.is_empty());
        let depends_on_stall = |finding: &Finding| match finding.cause {
            Cause::StuckMember => true,
            Cause::NoMembers => !has_had_members,
            _ => false,
        };
        if causes.iter().any(depends_on_stall) {
            return Some(STALL_SAMPLE_TIME);
        }
        let depends_on_rates = causes
            .iter()
            .any(|finding| finding.cause.depends_on_rates());
        (depends_on_rates && partitions.iter().any(has_recent_backlog)).then_some(BURST_SAMPLE_TIME)
    }

    /// Refines the rates and ages with a sample that was taken `elapsed` earlier.
    pub fn compare_with(&mut self, earlier: &Self, elapsed: Duration) {
        self.has_membership_changed = !self.member_ids().eq(earlier.member_ids());
        let earlier = &earlier.lag.partitions;
        for lag in &mut self.lag.partitions {
            let Ok(index) = earlier.binary_search_by(|other| other.name.cmp(&lag.name)) else {
                continue;
            };
            if !has_reported_rates(lag) {
                derive_commit_activity(lag, &earlier[index], elapsed);
            }
            refine_produce_rate(lag, &earlier[index], elapsed);
        }
    }

    fn member_ids(&self) -> impl Iterator<Item = &str> {
        let members = self.group.iter().flat_map(|group| &group.members);
        members.map(|member| member.id.as_str())
    }
}

fn has_reported_rates(lag: &PartitionLag) -> bool {
    lag.activity.is_some() && lag.log.as_ref().is_ok_and(|log| log.is_detailed)
}

/// Returns whether a single burst may account for the backlog. An older backlog is evidence of a
/// sustained load, even if the producers pause at present.
fn has_recent_backlog(lag: &PartitionLag) -> bool {
    let first_unread = lag.status().map(|status| status.first_unread);
    matches!(first_unread, Some(FirstUnread::Age(age)) if age < RATE_WINDOW)
}

/// Returns `None` if the offset went backwards.
fn compute_rate(offsets: i64, elapsed: Duration) -> Option<f64> {
    (offsets >= 0).then(|| offsets as f64 / elapsed.as_secs_f64())
}

fn refine_produce_rate(lag: &mut PartitionLag, earlier: &PartitionLag, elapsed: Duration) {
    // Without a commit, the age of the backlog is unknown.
    let may_be_burst = has_recent_backlog(earlier) || earlier.committed.is_none();
    let (Ok(log), Some(earlier)) = (&mut lag.log, earlier.status()) else {
        return;
    };
    let Some(current) = compute_rate(log.status.high_watermark - earlier.high_watermark, elapsed)
    else {
        return;
    };
    let has_burst_ended = |average: f64| {
        let is_significant = average * elapsed.as_secs_f64() >= SAMPLE_RECORDS_MIN;
        may_be_burst && is_significant && current < average / 2.0
    };
    if log.status.produce_rate.is_none_or(has_burst_ended) {
        log.status.produce_rate = Some(current);
    }
}

fn derive_commit_activity(lag: &mut PartitionLag, earlier: &PartitionLag, elapsed: Duration) {
    let (Some(committed), Some(earlier_committed), Some(earlier_status)) =
        (lag.committed, earlier.committed, earlier.status())
    else {
        return;
    };
    // The last offset may be a transaction marker, which some consumers never commit.
    let has_waited = Offset(committed).next() < earlier_status.high_watermark;
    lag.unread_for = Some(if has_waited { elapsed } else { Duration::ZERO });
    let since_advance = match committed == earlier_committed {
        true => elapsed,
        false => Duration::ZERO,
    };
    lag.activity.get_or_insert(CommitActivity {
        consume_rate: compute_rate(committed.saturating_sub(earlier_committed), elapsed),
        since_commit: since_advance,
        since_advance,
        commit_interval: None,
        previous_interval: None,
    });
}
