//! Stores the substitutes. Every log directory has the whole list, because any of them may be
//! missing at the next start.

use partition_log::{EndPosition, LogDirectory};
use types::{Offset, PartitionIndex};

use super::{Cause, PartitionKey, State, Substitute, Substitutes};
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

fn format_line(list: &str, (topic, index): PartitionKey, substitute: &Substitute) -> String {
    let (cause, is_last_copy) = (substitute.cause.name(), substitute.is_last_copy);
    let original = substitute
        .original
        .map_or("-".to_owned(), |it| it.to_string());
    let EndPosition { segment, bytes } = substitute.end;
    format!("{list} {topic} {index} {cause} {original} {segment} {bytes} {is_last_copy}\n")
}

fn parse_line(list: &str, line: &str) -> Option<(PartitionKey, Substitute)> {
    let mut fields = line.strip_prefix(list)?.split_whitespace();
    let key = (
        fields.next()?.parse().ok()?,
        PartitionIndex(fields.next()?.parse().ok()?),
    );
    let cause = fields.next()?;
    let substitute = Substitute {
        cause: Cause::ALL.into_iter().find(|it| it.name() == cause)?,
        original: fields.next()?.parse().ok(),
        end: EndPosition {
            segment: Offset(fields.next()?.parse().ok()?),
            bytes: fields.next()?.parse().ok()?,
        },
        is_last_copy: fields.next()?.parse().ok()?,
    };
    Some((key, substitute))
}

impl Substitutes {
    /// Loads the list of the directories that were used last (blocking).
    pub(crate) fn load(directories: &[LogDirectory]) -> Self {
        let files = Vec::from_iter(directories.iter().filter_map(|it| {
            let text = it.handle().read_substitutes().inspect_err(
                |error| tracing::warn!(%error, "cannot read the list of substitute logs"),
            );
            Some((it.last_run_epoch(), text.ok()?))
        }));
        let latest = files.iter().max_by_key(|(epoch, text)| (epoch, text.len()));
        let text = latest.map_or("", |(_, text)| text);
        let parse = |list| text.lines().filter_map(move |it| parse_line(list, it));
        let mut state = State {
            pending: parse("pending").collect(),
            has_changed: files.iter().any(|(_, it)| it != text),
            ..State::default()
        };
        parse("loss").for_each(|(key, it)| state.add_loss(key, it));
        Self {
            state: Mutex::new(state),
            ..Self::default()
        }
    }

    /// Returns the content of the files, if it has changed.
    fn begin_write(&self) -> Option<String> {
        let mut state = locked(&self.state);
        state.is_write_queued = false;
        std::mem::take(&mut state.has_changed).then(|| {
            let pending = state
                .pending
                .iter()
                .map(|(key, it)| format_line("pending", *key, it));
            let losses = state
                .losses
                .iter()
                .flat_map(|(key, all)| all.iter().map(|it| format_line("loss", *key, it)));
            pending.chain(losses).collect()
        })
    }
}

impl Replicas {
    /// Writes the list of substitutes if it has changed, without waiting for the disks.
    pub(in crate::partitions) fn save_substitutes(&self, cx: &mut Context<'_>) {
        let mut state = locked(&self.substitutes.state);
        if state.has_changed && !std::mem::replace(&mut state.is_write_queued, true) {
            drop(state);
            self.offload(cx, |replicas, _| replicas.write_substitutes());
        }
    }

    /// Writes the list of substitutes if it has changed (blocking).
    pub fn write_substitutes(&self) {
        let _writer = locked(&self.substitutes.write_lock);
        let Some(text) = self.substitutes.begin_write() else {
            return;
        };
        for (_, directory) in self.online_directories() {
            if let Err(error) = directory.write_substitutes(&text) {
                tracing::warn!(%error, "cannot save the list of substitute logs");
                locked(&self.substitutes.state).has_changed = true;
            }
        }
    }
}
