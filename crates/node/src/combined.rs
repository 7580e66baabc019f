//! A broker and a controller that share listeners, as in ZooKeeper mode.

use std::sync::Arc;

use broker::{Broker, FollowedQuorum, Voter};
use bytes::Bytes;
use controller::{Controller, creates_topics, is_for_controller};
use environment::{
    AuthenticationState, CallError, CallId, ConnectionInfo, Event, Node, Output, Reply, RequestId,
    Response,
};
use fail_stop::Mutex;
use metadata::Image;
use metadata_store::QuorumClaim;
use types::{BrokerId, ControllerEpoch, Now};

/// Routes requests and events to a broker or a controller and merges their outputs. The broker
/// stops first, because it needs a controller to transfer its leaderships.
///
/// The local controller learns of a controller change before the broker does. It notifies the
/// broker, which may still be waiting for a response from the previous active controller.
#[derive(Debug)]
pub struct CombinedNode {
    broker: Arc<Broker>,
    controller: Arc<Controller>,
    /// The active controller that was last reported to the broker. No other lock is acquired while
    /// this mutex is held.
    reported_controller: Mutex<(ControllerEpoch, Option<BrokerId>)>,
    /// The quorum that the broker follows. This mutex is acquired before any other lock.
    followed_quorum: Mutex<Option<QuorumClaim>>,
}

impl CombinedNode {
    pub(crate) fn new(broker: Arc<Broker>, controller: Arc<Controller>) -> Self {
        Self {
            broker,
            controller,
            reported_controller: Mutex::new((ControllerEpoch::NONE, None)),
            followed_quorum: Mutex::new(None),
        }
    }

    /// Makes the broker follow the quorum that has claimed the metadata, or else ZooKeeper.
    fn update_metadata_source(&self, now: Now, out: &mut Vec<Output>) {
        let mut followed = self.followed_quorum.lock();
        let claim = self.controller.quorum_claim();
        if *followed == claim {
            return;
        }
        let voters = |claim: &QuorumClaim| {
            let controllers = claim.quorum.controllers.clone().into_iter();
            Vec::from_iter(controllers.map(|(id, endpoint)| Voter { id, endpoint }))
        };
        match (&*followed, &claim) {
            (Some(old), Some(new)) if old.quorum.id == new.quorum.id => {
                self.broker.add_controllers(voters(new));
            }
            (_, Some(new)) => {
                tracing::info!("the metadata is moving to a controller quorum: following it");
                let quorum = FollowedQuorum {
                    migration_id: new.quorum.id,
                    voters: voters(new),
                    zookeeper_epoch: new.epoch,
                };
                self.broker.follow_quorum(now, Some(quorum), out);
            }
            (_, None) => {
                tracing::info!("the migration was rolled back: following ZooKeeper again");
                self.broker.follow_quorum(now, None, out);
            }
        }
        *followed = claim;
    }

    /// Calls the broker, and stops the controller once the broker has stopped.
    fn with_broker<T>(
        &self,
        now: Now,
        out: &mut Vec<Output>,
        action: impl FnOnce(&Broker, &mut Vec<Output>) -> T,
    ) -> T {
        let before = out.len();
        let result = action(&self.broker, out);
        let stopped = out
            .iter()
            .skip(before)
            .position(|output| matches!(output, Output::Stopped));
        if let Some(index) = stopped {
            out.remove(before + index);
            self.with_controller(now, out, |controller, out| {
                controller.on(now, Event::Stop, out);
            });
        }
        result
    }

    /// Calls the controller, and notifies the broker if the active controller has changed.
    fn with_controller<T>(
        &self,
        now: Now,
        out: &mut Vec<Output>,
        action: impl FnOnce(&Controller, &mut Vec<Output>) -> T,
    ) -> T {
        let result = action(&self.controller, out);
        let (epoch, active) = self.controller.active();
        let active_id = active.as_ref().map(|(id, _)| *id);
        let has_changed = {
            let mut reported = self.reported_controller.lock();
            let current = (epoch, active_id);
            *reported != current && {
                *reported = current;
                true
            }
        };
        if has_changed && self.controller.is_active() {
            warn_of_corrected_settings(&self.controller.image());
        }
        if let Some((id, endpoint)) = active.filter(|_| has_changed) {
            self.broker
                .note_active_controller(now, Voter { id, endpoint }, out);
        }
        result
    }

    /// Returns whether the connection's listener accepts inter-broker requests. Both components are
    /// checked because they disagree while the inter-broker listener is being changed: the broker
    /// registration has the old listener, and the ZooKeeper session has the new one.
    fn is_for_brokers(&self, from: &ConnectionInfo) -> bool {
        self.broker.is_inter_broker_connection(from)
            || self.controller.is_inter_broker_listener(&from.listener)
    }

    fn on_call_completed(
        &self,
        now: Now,
        call: CallId,
        result: Result<Response, CallError>,
        out: &mut Vec<Output>,
    ) {
        let event = Event::CallCompleted(call, result);
        if Controller::owns_call(call) {
            self.with_controller(now, out, |controller, out| controller.on(now, event, out));
        } else {
            self.with_broker(now, out, |broker, out| broker.on(now, event, out));
        }
    }
}

/// Maximum number of out-of-range topic settings that a new controller logs individually.
const WARNINGS_MAX: usize = 20;

/// Describes each topic setting that Kafka 3 accepted but is now out of range, with the value that
/// applies instead.
fn describe_corrected_settings(image: &Image) -> Vec<String> {
    let mut corrections = Vec::new();
    for topic in image.topics().iter() {
        let name = topic.name.as_str();
        for (key, value) in image.topic_config(name).into_iter().flatten() {
            if let Some(applied) = settings::corrected_topic_value(key, value) {
                corrections.push(format!(
                    "{key}={value} of topic {name} is out of range: {applied} applies"
                ));
            }
        }
    }
    corrections
}

fn warn_of_corrected_settings(image: &Image) {
    let corrections = describe_corrected_settings(image);
    for correction in corrections.iter().take(WARNINGS_MAX) {
        tracing::warn!("{correction}");
    }
    if let Some(more) = corrections.len().checked_sub(WARNINGS_MAX + 1) {
        tracing::warn!(
            "{} more topic settings are out of range, and the nearest valid values apply",
            more + 1
        );
    }
}

impl Node for CombinedNode {
    fn handle(
        &self,
        now: Now,
        from: &ConnectionInfo,
        id: RequestId,
        request: Bytes,
        out: &mut Vec<Output>,
    ) -> Reply {
        // Before authentication, the bytes may be a SASL token that only looks like a request.
        let is_authenticated = from.authentication != AuthenticationState::Pending;
        // The broker's own topic creation requests go directly to the controller. If the broker
        // forwarded them, the controller would authorize them as an anonymous client.
        let is_local_create_topics =
            from.authentication == AuthenticationState::OwnProcess && creates_topics(&request);
        if is_authenticated
            && (is_local_create_topics || is_for_controller(&request))
            && self.is_for_brokers(from)
        {
            let from = ConnectionInfo {
                privileged: true,
                ..from.clone()
            };
            self.with_controller(now, out, |controller, out| {
                controller.handle(now, &from, id, request, out)
            })
        } else {
            self.with_broker(now, out, |broker, out| {
                broker.handle(now, from, id, request, out)
            })
        }
    }

    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        match event {
            Event::CallCompleted(call, result) => self.on_call_completed(now, call, result, out),
            Event::Zookeeper(_) => {
                self.with_controller(now, out, |controller, out| {
                    controller.on(now, event, out);
                    self.update_metadata_source(now, out);
                });
            }
            Event::JobCompleted(job, _) if Controller::owns_job(job) => {
                self.with_controller(now, out, |controller, out| controller.on(now, event, out));
            }
            Event::JobCompleted(..) | Event::StoreCompleted(..) | Event::Stop => {
                self.with_broker(now, out, |broker, out| broker.on(now, event, out));
            }
            Event::Disconnected(connection) => {
                let disconnected = || Event::Disconnected(connection);
                self.with_controller(now, out, |controller, out| {
                    controller.on(now, disconnected(), out);
                });
                self.with_broker(now, out, |broker, out| broker.on(now, disconnected(), out));
            }
        }
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        self.with_controller(now, out, |controller, out| controller.tick(now, out));
        self.with_broker(now, out, |broker, out| broker.tick(now, out));
    }
}

#[cfg(test)]
mod tests {
    use metadata::records::{ConfigRecord, TopicRecord};
    use metadata::{ConfigResourceType, Position};
    use types::{Offset, Uuid};

    use super::*;

    #[test]
    fn out_of_range_topic_setting_is_reported_with_corrected_value() {
        let topic = TopicRecord {
            name: "audit".into(),
            topic_id: Uuid::from_u128(7),
        };
        let config = |name: &str, value: &str| ConfigRecord {
            resource_type: ConfigResourceType::TOPIC.0,
            resource_name: "audit".into(),
            name: name.into(),
            value: Some(value.into()),
        };
        let records = [
            topic.into(),
            config("retention.bytes", "500000").into(),
            config("segment.bytes", "102400").into(),
        ];
        let position = Position {
            epoch: ControllerEpoch(1),
            offset: Offset(1),
        };
        let image = Image::from_snapshot(position, records).expect("an image");
        assert_eq!(
            describe_corrected_settings(&image),
            ["segment.bytes=102400 of topic audit is out of range: 1048576 applies"]
        );
    }
}
