//! From committed metadata to what this broker does: act on what differs between two images.

use std::sync::Arc;

use metadata::{Delta, Image};
use replicas::runtime::context::Context;

use crate::admin::forwarding;
use crate::broker::Broker;
use crate::cluster::lifecycle;
use crate::cluster::metadata_log::{self, Acting};
use crate::discovery::{leader_queries, topic_creation};
use crate::security::listeners;
use crate::transactions::verification;

impl Broker {
    /// The metadata that this broker has applied.
    #[must_use]
    pub fn image(&self) -> Image {
        Image::clone(&self.shared.image.load())
    }
}

/// Puts a new image in force and acts on what differs. Acting is idempotent: the same image again changes nothing.
pub(crate) fn apply(broker: &Broker, cx: &mut Context<'_>, image: Image, delta: &Delta) {
    assert!(cx.owns_background, "metadata updates are background work");
    broker
        .waits
        .leader_queries
        .fenced
        .note(cx.now.instant, delta);
    // Before the image is published: that releases the response to a change, which must be in effect by then.
    if broker.lifecycle.metadata_log.is_acting() {
        listeners::stored::update(broker, &image, delta);
    }
    let image = Arc::new(image);
    broker.shared.image.store(image.clone());
    if delta.security_or_quotas {
        broker.clients.quotas.apply(image.security_and_quotas());
    }
    let throttles = &broker.replicas.throttles;
    throttles.apply(&broker.shared, &image, delta);
    let shared = &broker.shared;
    shared.apply_connection_rates(&image, delta, cx.out);
    if broker.lifecycle.has_stopped() {
        return;
    }
    broker.replicas.losses.note_elections(delta);
    let since_nothing;
    let acting = metadata_log::begin_to_act(broker, &image, delta);
    let is_first = matches!(acting, Acting::FromNow(_));
    let delta = match acting {
        Acting::NotYet => return,
        Acting::Already => delta,
        Acting::FromNow(removed) => {
            listeners::stored::initialize(broker, cx, &image);
            removed
                .iter()
                .for_each(|topic| broker.replicas.remove_leftovers(cx, &image, topic));
            since_nothing = Delta::between(&Image::empty(), &image);
            &since_nothing
        }
    };
    broker.replicas.apply(cx, &image, delta);
    if is_first {
        broker.replicas.forget_expected_ends();
    }
    let partitions = &broker.replicas.partitions;
    broker.coordinators.apply(cx, &image, delta, partitions);
    verification::disconnect_former_coordinators(delta, cx.out);
    topic_creation::apply(broker, cx, delta);
    broker.replicas.send_directory_assignments(cx);
    leader_queries::answer_ready(broker, cx);
    let is_transferring = |id| {
        let broker = image.broker(id);
        broker.is_some_and(|broker| broker.in_controlled_shutdown && !broker.fenced)
    };
    if delta.brokers.keys().any(|id| is_transferring(*id)) {
        // A stopping broker waits until all others know the new leaders: they say how much they have applied.
        lifecycle::heartbeat_now(broker, cx);
    }
    let affects_elections = !delta.brokers.is_empty() || !delta.topics.is_empty();
    if affects_elections && broker.replicas.log_reports.is_any_wanted(&image) {
        lifecycle::heartbeat_now(broker, cx);
    }
    forwarding::release(broker, cx);
}
