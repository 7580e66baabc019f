//! Applies committed metadata: publishes each new image and passes its changes to the features.

use std::sync::Arc;

use metadata::{Delta, Image};
use replicas::runtime::context::Context;

use crate::admin::topics;
use crate::broker::Broker;
use crate::cluster::metadata_log::{CatchUpStatus, MetadataFetcher, MetadataListener};
use crate::discovery::{leader_queries, topic_creation};
use crate::transactions::verification;

impl Broker {
    /// Returns `None` until a new broker has joined its cluster.
    #[must_use]
    pub fn cluster_id(&self) -> Option<&str> {
        self.shared.cluster_id()
    }

    /// Returns the metadata image that this broker has applied.
    #[must_use]
    pub fn image(&self) -> Image {
        Image::clone(&self.shared.image.load())
    }

    /// Applies the metadata of the logs again that could not be opened for lack of resources.
    pub(crate) fn open_postponed_logs(&self, cx: &mut Context<'_>) {
        if self.lifecycle.has_stopped() {
            return;
        }
        let (replicas, image) = (&self.replicas, self.shared.image.load_full());
        let delta = replicas.postponed_partitions(&image);
        replicas.apply(cx, &image, &delta);
        replicas.forget_expected_ends();
        (self.coordinators).apply(cx, &image, &delta, &replicas.partitions);
        replicas.send_directory_assignments(cx);
    }

    /// Applies the retention defaults that a survey has found.
    pub(crate) fn apply_surveyed_retention(&self, cx: &mut Context<'_>) {
        if self.lifecycle.has_stopped() {
            return;
        }
        let (replicas, image) = (&self.replicas, self.shared.image.load_full());
        let delta = Delta::of_agreed_retention();
        replicas.apply_tiering_changes(cx, &image, &delta);
        replicas.apply(cx, &image, &delta);
        (self.coordinators).apply(cx, &image, &delta, &replicas.partitions);
    }
}

impl MetadataListener for Broker {
    fn metadata_log(&self) -> &MetadataFetcher {
        &self.metadata_log
    }

    fn check_metadata(&self, image: &Image) -> Result<(), String> {
        self.lifecycle.check_history(image)
    }

    fn on_metadata(&self, cx: &mut Context<'_>, image: Image, delta: &Delta) {
        self.forwarding
            .hold_responses_during(cx, |cx| apply_metadata(self, cx, image, delta));
    }

    fn on_fetch_completed(&self, cx: &mut Context<'_>) {
        self.lifecycle.check_own_registration(self, cx);
        self.lifecycle.send_due_requests(self, cx);
        if self.metadata_log.is_caught_up() && !self.lifecycle.has_stopped() {
            self.timeline_sync.tick(cx);
        }
    }
}

/// Publishes `image` and acts on the changes in `delta`. Applying the same image twice has no
/// further effect.
fn apply_metadata(broker: &Broker, cx: &mut Context<'_>, image: Image, delta: &Delta) {
    assert!(cx.owns_background, "metadata updates are background work");
    let fenced = &broker.discovery.leader_queries.fenced;
    fenced.record(cx.now.instant, delta);
    // Update the listeners first, so that a setting is in effect once clients can describe it.
    if broker.metadata_log.is_caught_up() {
        broker.listener_settings.update(&image, delta);
        broker.timeline_sync.on_metadata(cx, &image, delta);
    }
    let image = Arc::new(image);
    let previous = broker.shared.image.load_full();
    broker.shared.image.store(image.clone());
    broker.replicas.apply_tiering_changes(cx, &previous, delta);
    if delta.security_or_quotas {
        broker.quotas.apply(image.security_and_quotas());
    }
    let throttles = &broker.replicas.throttles;
    throttles.apply(&broker.shared, &image, delta);
    let shared = &broker.shared;
    shared.apply_connection_rates(&image, delta, cx.out);
    if broker.lifecycle.has_stopped() {
        return;
    }
    broker.replicas.losses.note_elections(delta);
    let full_delta;
    let (metadata_log, incarnation) = (&broker.metadata_log, broker.lifecycle.incarnation());
    let catch_up = metadata_log.update_catch_up(incarnation, &image, delta);
    let just_caught_up = matches!(catch_up, CatchUpStatus::JustCompleted(_));
    let delta = match catch_up {
        CatchUpStatus::InProgress => return,
        CatchUpStatus::Completed => delta,
        CatchUpStatus::JustCompleted(removed) => {
            broker.listener_settings.initialize(cx, &image);
            topics::warn_if_min_isr_is_overridden(shared, &image);
            broker.replicas.check_directories(cx.now.instant, &image);
            for removal in &removed {
                let replicas = &broker.replicas;
                replicas.note_removed_topic(cx, &image, &removal.last_state);
                replicas.delete_logs_of_removed_topic(cx, &image, removal);
            }
            full_delta = Delta::between(&Image::empty(), &image);
            broker.replicas.defer_logs(cx, &full_delta);
            &full_delta
        }
    };
    shared.agreed_retention(&image).warn_if_unfenced(delta);
    if !delta.brokers.is_empty() || delta.changes_broker_settings() {
        broker.retention_survey.schedule(cx);
    }
    broker.replicas.apply(cx, &image, delta);
    if just_caught_up {
        broker.replicas.forget_expected_ends();
        broker.replicas.restart_interrupted_moves(cx);
    }
    let partitions = &broker.replicas.partitions;
    broker.coordinators.apply(cx, &image, delta, partitions);
    verification::disconnect_former_coordinators(delta, cx.out);
    topic_creation::apply(&broker.discovery, cx, delta);
    broker.replicas.send_directory_assignments(cx);
    leader_queries::respond_to_ready(&broker.discovery, cx);
    if has_controlled_shutdown(&image, delta) {
        broker.lifecycle.heartbeat_now(broker, cx);
    }
    if image.is_active(shared.id) && broker.replicas.has_new_reports() {
        broker.lifecycle.heartbeat_now(broker, cx);
    }
}

/// A broker in controlled shutdown waits until all other brokers know the new leaders, so they
/// report their metadata offsets right away.
fn has_controlled_shutdown(image: &Image, delta: &Delta) -> bool {
    let mut changed = delta.brokers.keys().filter_map(|id| image.broker(*id));
    changed.any(|broker| broker.in_controlled_shutdown && !broker.fenced)
}
