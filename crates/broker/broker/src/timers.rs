//! Routes expired timers to the features that have set them.

use metadata::internal_topics::REMOTE_LOG_METADATA;
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};

use crate::broker::Broker;
use crate::discovery::{leader_queries, topic_creation};
use crate::records::{delete_records, produce};
use crate::transactions::write_txn_markers;

impl Broker {
    fn on_tiering_timer(&self, cx: &mut Context<'_>) {
        if !self.lifecycle.has_stopped() && self.replicas.on_tiering_timer(cx) {
            topic_creation::create_internal_topic(&self.discovery, cx, REMOTE_LOG_METADATA);
        }
    }

    /// Checks the ISRs, resources and settings of this broker, and samples the consumer lag.
    fn run_monitors(&self, cx: &mut Context<'_>) {
        self.replicas.check_peer_contact(cx);
        self.replicas.check_isrs(cx);
        self.replicas.remove_due_files(cx);
        if self.replicas.check_for_hangs() {
            self.replicas.record_hang(cx.now);
            self.lifecycle.heartbeat_now(self, cx);
        }
        self.timeline_sync.tick(cx);
        self.background.defer(cx, |broker, cx| {
            broker.replicas.check_slow_disks(cx);
            broker.replicas.check_disk_space(cx);
            broker.replicas.check_file_descriptors(cx);
            broker.replicas.check_frozen_logs();
            let closed = broker.security.closed_listeners();
            broker.replicas.check_listeners(cx, !closed.is_empty());
            broker.replicas.send_directory_assignments(cx);
            broker.settings_check.tick(broker, cx);
            broker.leader_lag.tick(&broker.replicas.partitions, cx.now);
            broker.lag_exporter.tick(cx);
        });
    }

    fn on_deadline(&self, cx: &mut Context<'_>, event: TimerEvent) {
        match event {
            TimerEvent::Fetch(session, serial) => self.fetches.expire(cx, &session, serial),
            TimerEvent::WatermarkUpdate(session) => {
                self.fetches.send_watermark_update(cx, &session)
            }
            TimerEvent::ThrottledFetch(session) => self.fetches.retry_throttled(cx, &session),
            TimerEvent::Produce(pending) => produce::expire(&self.shared, &pending, cx.out),
            TimerEvent::Delete(pending) => delete_records::expire(&pending, cx.out),
            TimerEvent::Markers(pending) => write_txn_markers::expire(&pending, cx.out),
            TimerEvent::Verification(number) => self.verifications.retry_verification(cx, number),
            TimerEvent::Share(number) => self.shares.on_timer(cx, number),
            TimerEvent::TieringTask(number) => self.replicas.on_tiering_task_timer(cx, number),
            TimerEvent::FetcherBackoff(session) => self.replicas.on_fetch_timer(cx, session),
            TimerEvent::Metadata(parked) => topic_creation::expire(&self.discovery, cx, parked),
            TimerEvent::Task(Task::Lifecycle) => self.lifecycle.send_due_requests(self, cx),
            TimerEvent::Task(Task::Forward) => self.forwarding.resend_pending(cx),
            TimerEvent::Task(Task::OpenLogs) => self.open_deferred_logs(cx),
            TimerEvent::Task(Task::PostponedLogs) => self.open_postponed_logs(cx),
            TimerEvent::Task(Task::Retention) => self.replicas.enforce_retention(cx),
            TimerEvent::Task(Task::RetentionSurvey) => self.retention_survey.start(self, cx),
            TimerEvent::Task(Task::RemovedLogs) => self.replicas.check_removed_logs(cx),
            TimerEvent::Task(Task::Creation) => topic_creation::retry_creation(&self.discovery, cx),
            TimerEvent::Task(Task::LeaderQueries) => leader_queries::recheck(&self.discovery, cx),
            TimerEvent::Task(Task::Flush) => self.replicas.on_flush_timer(cx),
            TimerEvent::Task(Task::Checkpoint) => self.replicas.checkpoint(cx),
            TimerEvent::Task(Task::Proposals) => self.replicas.send_proposals(cx),
            TimerEvent::Task(Task::DirectoryAssignments) => {
                self.replicas.send_directory_assignments(cx)
            }
            TimerEvent::Task(Task::Lag) => self.run_monitors(cx),
            TimerEvent::Task(Task::Timeline) => self.timeline_sync.tick(cx),
            TimerEvent::Task(Task::FreeSpace) => self.replicas.sample_free_space(cx),
            TimerEvent::Task(Task::Scrub) => self.replicas.on_scrub_timer(cx),
            TimerEvent::Task(Task::Compact) => self.replicas.on_compaction_timer(cx),
            TimerEvent::Task(Task::CompactStep) => self.replicas.on_compaction_step_timer(cx),
            TimerEvent::Task(Task::MoveReplicas) => self.replicas.on_move_timer(cx),
            TimerEvent::Task(Task::Departures) => self.replicas.retry_departures(cx),
            TimerEvent::Task(Task::Tiering) => self.on_tiering_timer(cx),
            TimerEvent::Task(Task::Repair) => self.replicas.on_repair_timer(cx),
            TimerEvent::Task(Task::SkippedGaps) => self.replicas.search_for_skipped_gaps(cx),
            TimerEvent::Task(Task::SizeComparisons) => self.replicas.compare_sizes(cx),
            TimerEvent::Task(Task::Transactions) => {
                self.hanging_transactions.check_open_transactions(cx)
            }
            TimerEvent::Task(Task::TransactionOutcomes) => {
                self.hanging_transactions.look_up_outcomes(cx)
            }
            TimerEvent::Task(Task::OffsetFetches) => self.offset_limits.on_retry_timer(cx),
            TimerEvent::Task(Task::Coordinators) => {
                self.coordinators.tick(cx);
                self.producer_ids.refill(cx);
            }
        }
    }
}

pub(crate) fn fire_deadline(broker: &Broker, cx: &mut Context<'_>, event: TimerEvent) {
    if event.is_background() {
        broker
            .background
            .defer(cx, |broker, cx| broker.on_deadline(cx, event));
    } else {
        broker.on_deadline(cx, event);
    }
}
