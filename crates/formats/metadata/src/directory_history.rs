//! The internal setting by which the controller recognizes old copies of a broker's directories.

use types::{BrokerEpoch, BrokerId, DirectoryId, IncarnationId, LeaderEpoch, Timestamp};

use crate::history::parse_rollback;
use crate::{BrokerRegistration, ConfigResource, Image, Record, Run};

/// The age of a broker's log directories at its latest start.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DirectoryAge {
    /// The directories are those of the previous run, although a crash may have lost unflushed
    /// records. Or the broker has joined all its ISRs with them.
    Current,
    /// The directories may have been restored from a backup.
    Restored,
    /// The directories are an older copy of those with this broker epoch, but no restore is known.
    Outdated(BrokerEpoch),
    /// The directories are other disks than those of the run in this epoch. Only the broker can
    /// tell which of their logs are outdated.
    Replaced(BrokerEpoch),
    /// The directories are back after a run without them. They may have been out of sync before.
    Returned,
}

impl DirectoryAge {
    #[must_use]
    pub fn is_current(self) -> bool {
        self == Self::Current
    }

    #[must_use]
    pub fn is_outdated(self) -> bool {
        matches!(self, Self::Outdated(_))
    }

    /// Returns the epoch of the newer directories, if the broker has started without them.
    #[must_use]
    pub fn newer_epoch(self) -> Option<BrokerEpoch> {
        match self {
            Self::Outdated(epoch) | Self::Replaced(epoch) => Some(epoch),
            Self::Current | Self::Restored | Self::Returned => None,
        }
    }
}

/// What the controller knows of a broker's log directories.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DirectoryHistory {
    pub age: DirectoryAge,
    /// When the broker last registered with lost data, or `NONE`.
    pub restored_at: Timestamp,
    /// The latest epoch that the broker has stored in the directories, or `NONE`.
    pub run: BrokerEpoch,
    /// The latest epoch in which it has also stored the start of a shutdown, or `NONE`.
    pub shutdown: BrokerEpoch,
    /// The latest process that reports its run, which Kafka and earlier releases do not.
    pub reporter: IncarnationId,
    /// The log directories with which it has started.
    pub directories: Vec<DirectoryId>,
    /// The directories of earlier runs that are missing, until the broker has joined all its ISRs.
    /// A reserved ID stands for unknown ones.
    pub missing_directories: Vec<DirectoryId>,
    /// The latest run that is known to be in the [lineage](crate::Lineage) of the directories.
    pub stored_run: Option<Run>,
    /// The number of the latest rollback after which the broker has run, or 0.
    pub rollback: LeaderEpoch,
}

impl DirectoryHistory {
    /// Keeps the value within the size limit of a setting.
    const DIRECTORIES_MAX: usize = 500;

    const EMPTY: Self = Self {
        age: DirectoryAge::Current,
        restored_at: Timestamp::NONE,
        run: BrokerEpoch::NONE,
        shutdown: BrokerEpoch::NONE,
        reporter: IncarnationId::ZERO,
        directories: Vec::new(),
        missing_directories: Vec::new(),
        stored_run: None,
        rollback: LeaderEpoch(0),
    };

    fn parse(text: &str) -> Option<Self> {
        let mut fields = text.split(' ');
        Some(Self {
            age: match fields.next()? {
                "current" => DirectoryAge::Current,
                "restored" => DirectoryAge::Restored,
                "returned" => DirectoryAge::Returned,
                "outdated" => DirectoryAge::Outdated(BrokerEpoch(fields.next()?.parse().ok()?)),
                "replaced" => DirectoryAge::Replaced(BrokerEpoch(fields.next()?.parse().ok()?)),
                _ => return None,
            },
            restored_at: Timestamp(fields.next()?.parse().ok()?),
            run: BrokerEpoch(fields.next()?.parse().ok()?),
            shutdown: BrokerEpoch(fields.next()?.parse().ok()?),
            reporter: fields.next()?.parse().ok()?,
            directories: parse_ids(fields.next()),
            missing_directories: parse_ids(fields.next()),
            stored_run: fields.next().and_then(Run::parse),
            rollback: parse_rollback(fields.next().unwrap_or("0"))?,
        })
    }

    fn encode(&self) -> String {
        let age = match self.age {
            DirectoryAge::Current => "current",
            DirectoryAge::Restored => "restored",
            DirectoryAge::Returned => "returned",
            DirectoryAge::Outdated(epoch) => &format!("outdated {epoch}"),
            DirectoryAge::Replaced(epoch) => &format!("replaced {epoch}"),
        };
        let [directories, missing] = [&self.directories, &self.missing_directories].map(|ids| {
            Vec::from_iter(
                ids.iter()
                    .take(Self::DIRECTORIES_MAX)
                    .map(ToString::to_string),
            )
            .join(",")
        });
        let stored_run = self.stored_run.map(|it| it.to_string()).unwrap_or_default();
        format!(
            "{age} {} {} {} {} {directories} {missing} {stored_run} {}",
            self.restored_at.0, self.run, self.shutdown, self.reporter, self.rollback
        )
    }

    /// Returns whether this history describes the registered process of `broker`.
    #[must_use]
    pub fn describes(&self, broker: &BrokerRegistration) -> bool {
        self.reporter == broker.incarnation_id
    }

    /// Records a new process and its directories. Ignores a repeated registration, which omits the
    /// directories that have failed since the start.
    pub fn set_reporter(&mut self, incarnation: IncarnationId, directories: &[DirectoryId]) {
        if std::mem::replace(&mut self.reporter, incarnation) != incarnation {
            self.directories = directories.to_vec();
        }
    }

    /// Returns the log directories with which `broker` has started, or none if they are unknown.
    #[must_use]
    pub fn directories_of<'a>(&'a self, broker: &'a BrokerRegistration) -> &'a [DirectoryId] {
        match self.describes(broker) {
            true => &self.directories,
            false => &broker.log_dirs,
        }
    }

    /// Returns the latest epoch that the directories of `broker` must show.
    #[must_use]
    pub fn last_run(&self, broker: &BrokerRegistration) -> BrokerEpoch {
        match self.describes(broker) && self.run != BrokerEpoch::NONE {
            true => self.run,
            false => broker.epoch,
        }
    }
}

fn parse_ids(field: Option<&str>) -> Vec<DirectoryId> {
    field
        .unwrap_or_default()
        .split(',')
        .flat_map(str::parse)
        .collect()
}

fn key(broker: BrokerId) -> String {
    format!("highwater.history.directories.{broker}")
}

impl Image {
    #[must_use]
    pub fn directory_history(&self, broker: BrokerId) -> DirectoryHistory {
        self.parse_directory_history(&key(broker))
    }

    /// Returns whether the directory history describes the registered process of `broker`. That
    /// needs both the broker and its controller to run release 0.4.0 or later.
    #[must_use]
    pub fn has_recorded_run(&self, broker: BrokerId) -> bool {
        self.broker(broker)
            .is_some_and(|it| self.directory_history(broker).describes(it))
    }

    fn parse_directory_history(&self, key: &str) -> DirectoryHistory {
        self.internal_value(key)
            .and_then(DirectoryHistory::parse)
            .unwrap_or(DirectoryHistory::EMPTY)
    }

    /// Returns the record that applies `change`, unless that has no effect.
    pub fn directory_history_record(
        &self,
        broker: BrokerId,
        change: impl FnOnce(&mut DirectoryHistory),
    ) -> Option<Record> {
        let key = key(broker);
        let before = self.parse_directory_history(&key);
        let mut after = before.clone();
        change(&mut after);
        (after != before).then(|| ConfigResource::internal().record(&key, Some(after.encode())))
    }

    #[must_use]
    pub fn directory_age(&self, broker: BrokerId) -> DirectoryAge {
        self.directory_history(broker).age
    }

    /// Returns whether a broker is registered as `incarnation`, and has used its directories since.
    #[must_use]
    pub fn has_run_as(&self, broker: BrokerId, incarnation: IncarnationId) -> bool {
        self.broker(broker).is_some_and(|it| {
            it.incarnation_id == incarnation && self.directory_history(broker).run == it.epoch
        })
    }

    /// Returns when the logs of a broker may last have been restored, or `NONE`.
    #[must_use]
    pub fn restore_time(&self, broker: BrokerId) -> Timestamp {
        self.directory_history(broker)
            .restored_at
            .max(self.last_rollback_time())
    }
}
