//! Turns the configurations and deletion markers that other programs write into requests.
//!
//! The controller decides on such a request as on that of a client. The store then repairs the
//! znode if it still differs from the metadata, because the next controller would accept it.
//!
//! As in Kafka, only a notification makes a changed configuration a request. Without one, the
//! change is undone. It may be part of a backup, and shorten a retention at the next election.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use metadata::{Config, ConfigResource, ConfigResourceType, Image, UNACCEPTED_ROLLBACK};
use types::Instant;

use super::znodes::shared::{SharedPlan, SharedZnodes, is_request};
use super::znodes::{WritePlan, ZnodeCache, content, is_deleted, paths};
use crate::{ExternalRequest, RequestedChange};

/// How long a changed configuration waits for its notification before it is undone.
const NOTIFICATION_WAIT: Duration = Duration::from_secs(5);

/// The next step for a znode that may differ from the metadata.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Step {
    AwaitNotification,
    Report,
    Repair,
}

#[derive(Debug, Default)]
pub(super) struct ExternalRequests {
    /// The next step for each path, and when it is due.
    steps: BTreeMap<String, (Step, Instant)>,
    /// The earliest time at which a step may be due.
    due_at: Option<Instant>,
    /// Paths whose repair waits for a turn to write.
    repairs: BTreeSet<String>,
    /// The lowest number of a new notification. One that appears with a lower number is a copy.
    pub(super) next_notification: i32,
}

impl ExternalRequests {
    /// Finds the markers that a new controller inherits, and the settings that an earlier release
    /// has stored under another name.
    pub(super) fn find(cache: &ZnodeCache, now: Instant) -> Self {
        let mut requests = Self::default();
        for (path, (_, stat)) in cache.iter().filter(|(path, _)| is_request(path)) {
            let is_later = |topic: &str| {
                let topic = cache.get(&paths::topic(topic));
                topic.is_some_and(|(_, it)| it.created_zxid > stat.created_zxid)
            };
            let is_misplaced = |it: ConfigResource| paths::config(&it).as_ref() != Some(path);
            let step = match paths::below(path, paths::DELETIONS) {
                Some(topic) if is_deleted(cache, topic) => continue,
                Some(topic) if is_later(topic) => Step::Repair,
                Some(_) => Step::Report,
                None if paths::parse_config_path(path).is_some_and(is_misplaced) => Step::Repair,
                None => continue,
            };
            requests.schedule(path.clone(), step, now);
        }
        requests
    }

    fn schedule(&mut self, path: String, step: Step, at: Instant) {
        self.repairs.remove(&path);
        self.steps.insert(path, (step, at));
        self.due_at = Some(self.next_deadline().min(at));
    }

    pub(super) fn on_changed(&mut self, now: Instant, path: String) {
        match paths::below(&path, paths::DELETIONS) {
            Some(_) => self.schedule(path, Step::Report, now),
            None => self.schedule(path, Step::AwaitNotification, now + NOTIFICATION_WAIT),
        }
    }

    pub(super) fn on_notified(&mut self, now: Instant, path: String) {
        self.schedule(path, Step::Report, now);
    }

    pub(super) fn on_decided(&mut self, now: Instant, path: String) {
        if !self.steps.contains_key(&path) {
            self.schedule(path, Step::Repair, now);
        }
    }

    /// Returns when to call [`Self::take_due`] and then [`Self::plan_repair`].
    pub(super) fn next_deadline(&self) -> Instant {
        self.due_at.unwrap_or(Instant::NEVER)
    }

    /// Takes the steps that are due, and returns the requests to report.
    pub(super) fn take_due(
        &mut self,
        now: Instant,
        image: &Image,
        shared: &SharedZnodes,
    ) -> Vec<ExternalRequest> {
        let mut requests = Vec::new();
        for (path, (step, _)) in self.steps.extract_if(.., |_, (_, at)| *at <= now) {
            let needs_repair = match step {
                Step::AwaitNotification => check_unannounced_change(&path, image, shared),
                Step::Report => match requested_change(&path, image, shared) {
                    Ok(Some(change)) => {
                        requests.push(ExternalRequest { path, change });
                        continue;
                    }
                    Ok(None) => true,
                    Err(reason) => {
                        log_rejection(&path, &reason);
                        true
                    }
                },
                Step::Repair => true,
            };
            if needs_repair {
                self.repairs.insert(path);
            }
        }
        self.due_at = self.steps.values().map(|(_, at)| *at).min();
        requests
    }

    pub(super) fn has_unannounced_changes(&self) -> bool {
        let mut steps = self.steps.values();
        !self.repairs.is_empty() || steps.any(|(step, _)| *step == Step::AwaitNotification)
    }

    /// Plans the next write that makes a znode match the metadata again, if any. The last one may
    /// be empty, and only moves the log end past the other program's write.
    pub(super) fn plan_repair(
        &mut self,
        image: &Image,
        shared: &SharedZnodes,
    ) -> Option<WritePlan> {
        loop {
            let plan = plan_repair(&self.repairs.pop_first()?, image, shared);
            if !plan.writes.is_empty() || self.repairs.is_empty() {
                return Some(plan);
            }
        }
    }
}

/// Logs a change that has no notification, and returns whether its znode must be repaired.
fn check_unannounced_change(path: &str, image: &Image, shared: &SharedZnodes) -> bool {
    let broker = paths::below(path, paths::BROKER_CONFIGS).and_then(|id| id.parse::<i32>().ok());
    match (requested_change(path, image, shared), broker) {
        (Ok(None), _) => {}
        // An older history shows the restore to the next controller. Operators delete the znode of
        // a broker that its settings keep from starting.
        (Ok(Some(_)), Some(-1)) | (Err(Unusable::Lost), Some(0..)) => {
            tracing::warn!(
                "another program has changed the znode {path}, which takes effect at the next \
                 controller election"
            );
            return false;
        }
        (Ok(Some(_)), _) => log_rejection(path, &Unusable::Unannounced),
        (Err(reason), _) => log_rejection(path, &reason),
    }
    true
}

fn log_rejection(path: &str, reason: &Unusable) {
    tracing::error!("rejected another program's change of the znode {path}: {reason}");
}

/// Why a configuration znode is no request.
#[derive(PartialEq, Debug, thiserror::Error)]
enum Unusable {
    #[error(r#"it is missing or empty, whereas a znode without settings has "config":{{}}"#)]
    Lost,
    #[error("it has no notification under /config/changes: use `highwater config set` instead")]
    Unannounced,
    #[error("{0}")]
    Malformed(String),
}

/// Returns the configuration that the resource's znode must have. Returns `None` for an unknown
/// topic, which a tool may be about to create.
fn expected_config(resource: &ConfigResource, image: &Image) -> Option<Config> {
    let is_topic = resource.resource_type == ConfigResourceType::TOPIC;
    (!is_topic || image.topic(&resource.name).is_some())
        .then(|| image.config(resource).cloned().unwrap_or_default())
}

fn requested_change(
    path: &str,
    image: &Image,
    shared: &SharedZnodes,
) -> Result<Option<RequestedChange>, Unusable> {
    let znode = shared.get(path);
    if let Some(topic) = paths::below(path, paths::DELETIONS) {
        return Ok((znode.and(image.topics().id_of(topic))).map(RequestedChange::DeleteTopic));
    }
    let resource = paths::parse_config_path(path);
    let current = resource.as_ref().and_then(|it| expected_config(it, image));
    let Some((resource, current)) = resource.zip(current) else {
        return Ok(None);
    };
    let requested = match content::unless_lost(znode.map(|it| &it.data)) {
        Some(data) => content::read_config(data).map_err(Unusable::Malformed)?,
        None if current.is_empty() => return Ok(None),
        None => return Err(Unusable::Lost),
    };
    let keys = current.keys().chain(requested.keys());
    // Only `cluster accept-history` accepts a rollback.
    let keys = keys.filter(|key| &***key != UNACCEPTED_ROLLBACK);
    let changed = keys.filter(|key| current.get(*key) != requested.get(*key));
    let values = BTreeMap::from_iter(changed.map(|key| (key.clone(), requested.get(key).cloned())));
    Ok((!values.is_empty()).then_some(RequestedChange::AlterConfig { resource, values }))
}

fn plan_repair(path: &str, image: &Image, shared: &SharedZnodes) -> WritePlan {
    let mut plan = SharedPlan::new(shared);
    let resource = paths::parse_config_path(path);
    let proper_path = resource.as_ref().and_then(paths::config);
    let topic = resource.as_ref().and_then(|it| image.topic_of(it));
    let config = resource.and_then(|it| expected_config(&it, image));
    if let Some((proper_path, config)) = proper_path.as_ref().zip(config) {
        plan.require_ancestors(proper_path);
        plan.write_config(proper_path, &config, topic);
    }
    if proper_path.as_deref() != Some(path) {
        plan.delete(path);
    }
    plan.into()
}
