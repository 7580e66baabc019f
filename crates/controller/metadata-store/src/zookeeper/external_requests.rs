//! Turns the configurations and deletion markers that other programs write into requests.
//!
//! The controller decides on such a request as on that of a client. The store then repairs the
//! znode if it still differs from the metadata, because the next controller would accept it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use metadata::{Config, ConfigResource, ConfigResourceType, Image, UNACCEPTED_ROLLBACK};
use types::Instant;

use super::znodes::shared::{SharedPlan, SharedZnodes, is_request};
use super::znodes::{WritePlan, ZnodeCache, content, is_deleted, paths};
use crate::{ExternalRequest, RequestedChange};

/// How long no other znode must change before a request is reported. A program that copies a backup
/// into the tree reaches `/highwater/commit` meanwhile, which fails the commit of the request.
const QUIET_PERIOD: Duration = Duration::from_secs(1);
/// Maximum delay of a request by later changes.
const DELAY_MAX: Duration = Duration::from_secs(10);

/// The paths of the znodes that may differ from the metadata.
#[derive(Debug, Default)]
pub(super) struct ExternalRequests {
    unreported: BTreeSet<String>,
    /// When the first and the last of those znodes changed.
    changed_at: Option<(Instant, Instant)>,
    to_repair: BTreeSet<String>,
    /// When the controller decided on a request, if no tick has followed.
    decided_at: Option<Instant>,
}

impl ExternalRequests {
    /// Finds the work that a new controller inherits.
    pub(super) fn find(cache: &ZnodeCache, now: Instant) -> Self {
        let mut requests = Self::default();
        for (path, (_, stat)) in cache.iter().filter(|(path, _)| is_request(path)) {
            let is_obsolete = match paths::below(path, paths::DELETIONS) {
                Some(topic) if is_deleted(cache, topic) => false,
                Some(topic) => {
                    requests.on_changed(now, path.clone());
                    let topic = cache.get(&paths::topic(topic));
                    topic.is_none_or(|(_, it)| it.created_zxid > stat.created_zxid)
                }
                // Earlier releases escaped the leading dot of a topic's name.
                None => paths::parse_config_path(path)
                    .is_some_and(|it| paths::config(&it).as_ref() != Some(path)),
            };
            if is_obsolete {
                requests.unreported.remove(path);
                requests.to_repair.insert(path.clone());
            }
        }
        requests
    }

    pub(super) fn on_changed(&mut self, now: Instant, path: String) {
        self.to_repair.remove(&path);
        self.unreported.insert(path);
        self.changed_at.get_or_insert((now, now)).1 = now;
    }

    pub(super) fn on_decided(&mut self, now: Instant, path: String) {
        if !self.unreported.contains(&path) {
            self.to_repair.insert(path);
            self.decided_at = Some(now);
        }
    }

    fn report_at(&self) -> Instant {
        let due = |(first, last): (Instant, Instant)| (last + QUIET_PERIOD).min(first + DELAY_MAX);
        self.changed_at.map_or(Instant::NEVER, due)
    }

    /// Returns when to call [`Self::take_due`] and then [`Self::plan_repair`].
    pub(super) fn next_deadline(&self) -> Instant {
        (self.decided_at.unwrap_or(Instant::NEVER)).min(self.report_at())
    }

    /// Returns the requests to report now. A change that is no valid request is repaired instead.
    pub(super) fn take_due(
        &mut self,
        now: Instant,
        image: &Image,
        shared: &SharedZnodes,
    ) -> Vec<ExternalRequest> {
        let mut requests = Vec::new();
        self.decided_at = None;
        if self.report_at() <= now {
            self.changed_at = None;
            for path in std::mem::take(&mut self.unreported) {
                match requested_change(&path, image, shared) {
                    Some(change) => requests.push(ExternalRequest { path, change }),
                    None => drop(self.to_repair.insert(path)),
                }
            }
        }
        requests
    }

    /// Plans the next write that makes a znode match the metadata again, if any.
    pub(super) fn plan_repair(
        &mut self,
        image: &Image,
        shared: &SharedZnodes,
    ) -> Option<WritePlan> {
        let paths = std::iter::from_fn(|| self.to_repair.pop_first());
        let mut plans = paths.map(|path| plan_repair(&path, image, shared));
        plans.find(|plan| !plan.writes.is_empty())
    }
}

/// Returns the configuration that the resource's znode must have. Returns `None` for an unknown
/// topic, which a tool may be about to create.
fn expected_config(resource: &ConfigResource, image: &Image) -> Option<Config> {
    let is_topic = resource.resource_type == ConfigResourceType::TOPIC;
    (!is_topic || image.topic(&resource.name).is_some())
        .then(|| image.config(resource).cloned().unwrap_or_default())
}

fn requested_change(path: &str, image: &Image, shared: &SharedZnodes) -> Option<RequestedChange> {
    let znode = shared.get(path);
    if let Some(topic) = paths::below(path, paths::DELETIONS) {
        return (znode.and(image.topics().id_of(topic))).map(RequestedChange::DeleteTopic);
    }
    let resource = paths::parse_config_path(path)?;
    let current = expected_config(&resource, image)?;
    let requested = match znode {
        Some(znode) => content::read_config(&znode.data),
        None if current.is_empty() => return None,
        None => Err(r#"it was deleted. To remove all settings, write "config":{}"#.to_owned()),
    };
    let requested = requested.inspect_err(|reason| {
        tracing::error!("undoing another program's change of the znode {path}: {reason}");
    });
    let requested = requested.ok()?;
    let keys = current.keys().chain(requested.keys());
    // Only `cluster accept-history` accepts a rollback.
    let keys = keys.filter(|key| &***key != UNACCEPTED_ROLLBACK);
    let changed = keys.filter(|key| current.get(*key) != requested.get(*key));
    let values = BTreeMap::from_iter(changed.map(|key| (key.clone(), requested.get(key).cloned())));
    (!values.is_empty()).then_some(RequestedChange::AlterConfig { resource, values })
}

fn plan_repair(path: &str, image: &Image, shared: &SharedZnodes) -> WritePlan {
    let mut plan = SharedPlan::new(shared);
    let resource = paths::parse_config_path(path);
    let proper_path = resource.as_ref().and_then(paths::config);
    if let Some(proper_path) = &proper_path
        && let Some(config) = resource.and_then(|it| expected_config(&it, image))
        // A broker without settings needs no znode, but that of a topic would count as lost.
        && (!config.is_empty()
            || shared.get(proper_path).is_some()
            || paths::below(proper_path, paths::TOPIC_CONFIGS).is_some())
    {
        plan.write_config(proper_path, &config);
    }
    if proper_path.as_deref() != Some(path) {
        plan.delete(path);
    }
    let mut plan = WritePlan::from(plan);
    if shared.get(path).is_none() {
        let parents = path.match_indices('/').skip(1);
        plan.parents = Vec::from_iter(parents.map(|(end, _)| path[..end].to_owned()));
    }
    plan
}
