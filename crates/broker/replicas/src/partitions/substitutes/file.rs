//! Stores the substitutes. Every log directory has the whole list, because any of them may be
//! missing at the next start.

use partition_log::{EndPosition, LogDirectory};
use types::{BrokerEpoch, Offset, PartitionIndex};

use super::{Cause, PartitionKey, State, Substitute, Substitutes, Unopened};
use crate::runtime::context::Context;
use crate::runtime::sync::Mutex;
use crate::{Replicas, locked};

impl Cause {
    const ALL: [Self; 4] = [
        Self::MissingDirectory,
        Self::MissingEnd,
        Self::OlderCopy,
        Self::NotRestored,
    ];

    fn name(self) -> &'static str {
        match self {
            Self::MissingDirectory => "missing_directory",
            Self::MissingEnd => "missing_end",
            Self::OlderCopy => "older_copy",
            Self::NotRestored => "not_restored",
        }
    }
}

impl Substitute {
    fn encode(&self) -> String {
        let Self {
            previous_epoch,
            end_offset,
            is_last_copy,
            ..
        } = self;
        let original = self.original.map_or("-".to_owned(), |it| it.to_string());
        let (cause, EndPosition { segment, bytes }) = (self.cause.name(), self.end);
        format!("{cause} {original} {previous_epoch} {segment} {bytes} {end_offset} {is_last_copy}")
    }

    fn parse<'a>(mut fields: impl Iterator<Item = &'a str>) -> Option<Self> {
        let cause = fields.next()?;
        Some(Self {
            cause: Cause::ALL.into_iter().find(|it| it.name() == cause)?,
            original: fields.next()?.parse().ok(),
            previous_epoch: BrokerEpoch(fields.next()?.parse().ok()?),
            end: EndPosition {
                segment: Offset(fields.next()?.parse().ok()?),
                bytes: fields.next()?.parse().ok()?,
            },
            end_offset: Offset(fields.next()?.parse().ok()?),
            is_last_copy: fields.next()?.parse().ok()?,
        })
    }
}

impl State {
    fn encode(&self) -> String {
        let line = |kind, (topic, index): &PartitionKey, it: &Substitute| {
            format!("{kind} {topic} {index} {}\n", it.encode())
        };
        let pending = self
            .pending
            .iter()
            .map(|(key, it)| line("pending", key, it));
        let losses = self
            .losses
            .iter()
            .flat_map(|(key, all)| all.iter().map(|it| line("loss", key, it)));
        let moves = self.moves.iter().map(|key| ("moved", key));
        let returned = self.returned.iter().map(|key| ("returned", key));
        let unopened = self.unopened.iter().map(|(key, it)| match it {
            Unopened::Outdated => ("outdated", key),
            Unopened::Restored => ("restored", key),
        });
        let keys = (moves.chain(returned).chain(unopened))
            .map(|(kind, (topic, index))| format!("{kind} {topic} {index}\n"));
        pending.chain(losses).chain(keys).collect()
    }

    /// Returns `None` if the line is invalid.
    fn add_line(&mut self, line: &str) -> Option<()> {
        let mut fields = line.split(' ');
        let kind = fields.next()?;
        let key = (
            fields.next()?.parse().ok()?,
            PartitionIndex(fields.next()?.parse().ok()?),
        );
        match kind {
            "pending" => _ = self.pending.insert(key, Substitute::parse(fields)?),
            "loss" => self.add_loss(key, Substitute::parse(fields)?),
            "moved" => _ = self.moves.insert(key),
            "returned" => _ = self.returned.insert(key),
            "outdated" => _ = self.unopened.insert(key, Unopened::Outdated),
            "restored" => _ = self.unopened.insert(key, Unopened::Restored),
            _ => return None,
        }
        Some(())
    }
}

impl Substitutes {
    /// Loads the list of the directories that were used last (blocking).
    pub(crate) fn load(directories: &[LogDirectory]) -> Self {
        let files = Vec::from_iter(directories.iter().filter_map(|it| {
            let text = it.handle().read_substitutes().inspect_err(
                |error| tracing::warn!(%error, "cannot read the list of substitute logs"),
            );
            Some((it.last_run(), text.ok()?))
        }));
        let latest = files.iter().max_by_key(|(run, text)| (run, text.len()));
        let text = latest.map_or("", |(_, text)| text);
        let mut state = State {
            has_changed: files.iter().any(|(_, it)| it != text),
            ..State::default()
        };
        for line in text.lines().filter(|it| state.add_line(it).is_none()) {
            tracing::warn!(
                line,
                "ignoring an invalid line in the list of substitute logs"
            );
        }
        Self {
            state: Mutex::new(state),
            ..Self::default()
        }
    }

    pub(in crate::partitions) fn note_opened(&self) {
        locked(&self.state).has_opened_log = true;
    }

    /// Returns the content of the files, if it has changed.
    fn begin_write(&self) -> Option<String> {
        let mut state = locked(&self.state);
        state.is_write_queued = false;
        std::mem::take(&mut state.has_changed).then(|| state.encode())
    }
}

impl Replicas {
    /// Writes the list if substitutes have just been opened (blocking). Using them can erase the
    /// evidence by which they were recognized.
    pub(in crate::partitions) fn write_opened_substitutes(&self) {
        let has_opened_log = std::mem::take(&mut locked(&self.substitutes.state).has_opened_log);
        if has_opened_log {
            self.write_substitutes();
        }
    }

    /// Writes the list of substitutes if it has changed, without waiting for the disks.
    pub(in crate::partitions) fn save_substitutes(&self, cx: &mut Context<'_>) {
        let mut state = locked(&self.substitutes.state);
        if state.has_changed && !std::mem::replace(&mut state.is_write_queued, true) {
            drop(state);
            self.offload(cx, |replicas, _| _ = replicas.write_substitutes());
        }
    }

    /// Writes the list of substitutes if it has changed (blocking). Returns whether that succeeded.
    pub fn write_substitutes(&self) -> bool {
        let _writer = locked(&self.substitutes.write_lock);
        let Some(text) = self.substitutes.begin_write() else {
            return true;
        };
        let mut has_failed = false;
        for (_, directory) in self.online_directories() {
            if let Err(error) = directory.write_substitutes(&text) {
                tracing::warn!(%error, "cannot save the list of substitute logs");
                has_failed = true;
            }
        }
        locked(&self.substitutes.state).has_changed |= has_failed;
        !has_failed
    }
}
