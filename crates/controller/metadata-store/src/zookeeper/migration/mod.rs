//! Moves a running cluster from ZooKeeper to a controller quorum, and back until it is finalized.
//!
//! The operator writes requests to `/highwater/migration`. The quorum's leader carries them out in
//! rounds: it reads a few znodes, compares them with its log, and takes one step. Nothing is
//! remembered between leaders, so any of them can continue after a crash.
//!
//! ZooKeeper's controller is fenced before the quorum becomes active, and the quorum gives up the
//! metadata in its log before ZooKeeper may elect a controller again.

mod client;
mod command;
mod copy;
mod loader;
mod status;
mod steps;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use environment::{Endpoint, ZookeeperClientSettings, ZookeeperEvent};
use metadata::{Image, MigrationState, Record};
use types::{BrokerId, Instant, Now, Uuid};

use crate::Effects;
use client::{Client, Results};
pub use command::{MigrationCommand, MigrationPlan, MigrationSummary, plan_migration_command};
pub use copy::migration_id;
use loader::TreeLoader;
use status::Status;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
const RETRY_BACKOFF: Duration = Duration::from_secs(1);

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MigrationSettings {
    pub connection: ZookeeperClientSettings,
    pub chroot: String,
    /// The cluster ID with which this controller was formatted.
    pub cluster_id: String,
    /// The ID to give the quorum if it has none yet.
    pub proposed_id: Uuid,
    /// See [`crate::QuorumOffer::settings`].
    pub cluster_settings: BTreeMap<String, String>,
}

/// The state of the quorum, as its leader sees it.
#[derive(Clone, Copy, Debug)]
pub struct QuorumView<'a> {
    pub leader: BrokerId,
    /// The committed metadata.
    pub image: &'a Image,
    pub controllers: &'a BTreeMap<BrokerId, Endpoint>,
    /// Whether the controller has a commit in flight.
    pub is_committing: bool,
}

/// What to do with the znodes once they have been read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum LoadPurpose {
    Prepare,
    Copy,
    Restore,
}

#[derive(Debug)]
enum Step {
    Sleeping {
        until: Instant,
    },
    ReadingStatus,
    /// Waiting until the controller has no commit in flight.
    Draining(Status),
    /// Waiting for a write, after which the znodes are loaded for the given purpose.
    Writing(Option<(LoadPurpose, Status)>),
    Loading(LoadPurpose, Status, TreeLoader),
    /// Waiting for the writes that return the metadata to ZooKeeper.
    Restoring(Status),
    /// Waiting for a commit that was decided with this version of the migration znode.
    Committing(Option<i32>),
    Finished,
}

/// Carries out a migration while this node leads the quorum.
#[derive(Debug)]
pub struct MigrationDriver {
    settings: MigrationSettings,
    client: Client,
    step: Step,
    /// The version of the migration znode that was read before this leader's last commit. That
    /// commit proves that no other leader existed at the time of the read.
    confirmed_version: Option<i32>,
    /// When a waiting quorum next compares its users and ACLs with those in ZooKeeper.
    next_preparation: Instant,
    reached_by: BTreeSet<BrokerId>,
    pending_batches: Vec<Vec<Record>>,
    last_error: Option<String>,
}

impl MigrationDriver {
    #[must_use]
    pub fn new(settings: MigrationSettings) -> Self {
        Self {
            client: Client::new(settings.connection.clone(), settings.chroot.clone()),
            settings,
            step: Step::Finished,
            confirmed_version: None,
            next_preparation: Instant(0),
            reached_by: BTreeSet::new(),
            pending_batches: Vec::new(),
            last_error: None,
        }
    }

    /// Starts a term as the quorum's leader.
    pub fn start(&mut self, now: Now, effects: &mut Effects) {
        self.stop(effects);
        self.step = Step::Sleeping { until: now.instant };
    }

    /// Ends the term, and closes the ZooKeeper session.
    pub fn stop(&mut self, effects: &mut Effects) {
        self.client.close(effects);
        self.step = Step::Finished;
        (self.confirmed_version, self.next_preparation) = (None, Instant(0));
        self.reached_by.clear();
        self.pending_batches.clear();
    }

    /// Records that a broker has authenticated and sent an authorized request.
    pub fn note_broker(&mut self, broker: BrokerId) {
        self.reached_by.insert(broker);
    }

    pub fn on_zookeeper_event(&mut self, event: ZookeeperEvent, effects: &mut Effects) {
        self.client.on_event(event, effects);
    }

    /// Must be called when all batches that [`Self::poll`] returned are committed and replayed.
    pub fn on_committed(&mut self, now: Now) {
        if let Step::Committing(version) = self.step {
            self.confirmed_version = version;
            self.step = Step::Sleeping { until: now.instant };
        }
    }

    /// Returns whether the controller must not start a commit of its own.
    #[must_use]
    pub fn needs_log(&self) -> bool {
        matches!(self.step, Step::Draining(_) | Step::Committing(_))
    }

    /// Returns whether the quorum must not act as the cluster's controller. `is_enabled` is whether
    /// this node is configured for a migration.
    #[must_use]
    pub fn is_passive(image: &Image, is_enabled: bool) -> bool {
        match image.migration_state() {
            MigrationState::None => is_enabled && image.features().is_empty(),
            MigrationState::Prepared | MigrationState::Abandoned => true,
            MigrationState::Migrated | MigrationState::Finalized => false,
        }
    }

    #[must_use]
    pub fn next_deadline(&self) -> Instant {
        match self.step {
            Step::Sleeping { until } => until,
            _ => Instant::NEVER,
        }
    }

    /// Makes progress, and returns any batches that the leader must commit in order.
    pub fn poll(
        &mut self,
        now: Now,
        view: QuorumView<'_>,
        effects: &mut Effects,
    ) -> Vec<Vec<Record>> {
        let step = std::mem::replace(&mut self.step, Step::Finished);
        self.step = self
            .advance(step, now, view, effects)
            .unwrap_or_else(|error| {
                if self.last_error.as_ref() != Some(&error) {
                    tracing::warn!("the migration from ZooKeeper is waiting: {error}");
                }
                self.last_error = Some(error);
                Step::Sleeping {
                    until: now.instant + RETRY_BACKOFF,
                }
            });
        if matches!(self.step, Step::Finished) {
            self.client.close(effects);
        }
        std::mem::take(&mut self.pending_batches)
    }

    fn advance(
        &mut self,
        step: Step,
        now: Now,
        view: QuorumView<'_>,
        effects: &mut Effects,
    ) -> Result<Step, String> {
        match step {
            Step::Sleeping { until } if until <= now.instant => {
                self.client.submit(Status::reads(), effects);
                Ok(Step::ReadingStatus)
            }
            Step::Draining(status) if !view.is_committing => self.conclude(&status, view, effects),
            Step::Sleeping { .. } | Step::Draining(_) | Step::Committing(_) | Step::Finished => {
                Ok(step)
            }
            waiting => match self.client.take_results() {
                Some(results) => self.on_results(waiting, results?, now, view, effects),
                None => Ok(waiting),
            },
        }
    }

    fn on_results(
        &mut self,
        step: Step,
        results: Results,
        now: Now,
        view: QuorumView<'_>,
        effects: &mut Effects,
    ) -> Result<Step, String> {
        match step {
            Step::ReadingStatus => self.decide(Status::parse(results)?, now, view, effects),
            Step::Loading(purpose, status, mut loader) => {
                let reads = loader.next_reads(results)?;
                if reads.is_empty() {
                    return self.on_loaded(
                        purpose,
                        status,
                        &loader.into_cache(),
                        now,
                        view,
                        effects,
                    );
                }
                self.client.submit(reads, effects);
                Ok(Step::Loading(purpose, status, loader))
            }
            step => {
                if let Some(error) = results.into_iter().find_map(Result::err) {
                    return Err(format!("ZooKeeper rejected a write: {error}"));
                }
                self.last_error = None;
                Ok(match step {
                    Step::Writing(Some((purpose, status))) => self.load(purpose, status, effects),
                    Step::Restoring(status) => self.release(&status, None, effects),
                    _ => Step::Sleeping { until: now.instant },
                })
            }
        }
    }
}
