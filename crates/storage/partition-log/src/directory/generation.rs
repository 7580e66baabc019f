//! Detects that the visible files of a log directory were replaced without the hidden ones.
//!
//! `rm -r DIR/*` and `cp -a BACKUP/* DIR` skip the restart markers, which would then vouch for logs
//! of another time. A hidden and a visible empty file therefore carry the same number, which every
//! start and clean shutdown raises. Kafka and earlier releases change neither.

use std::path::Path;

use environment::{Disk, Entry, OpenMode};

use crate::environment::RECOVERY_POINTS;
use crate::error::{IoContext as _, LogError};
use crate::files::allow_missing;

/// The prefix and suffix of a file's name. Operators who delete all checkpoints also delete the
/// visible file.
type Name = (&'static str, &'static str);
const VISIBLE: Name = ("highwater-generation-", "-checkpoint");
const HIDDEN: Name = (".highwater-generation-", "");

/// The numbers of the files that exist, in ascending order.
#[derive(Debug)]
pub(super) struct Generation {
    visible: Vec<u64>,
    hidden: Vec<u64>,
}

impl Generation {
    pub(super) fn load(entries: &[Entry]) -> Self {
        let numbers = |(prefix, suffix): Name| {
            let names = entries.iter().filter_map(|it| it.name.strip_prefix(prefix));
            let mut numbers =
                Vec::from_iter(names.filter_map(|it| it.strip_suffix(suffix)?.parse().ok()));
            numbers.sort_unstable();
            numbers
        };
        Self {
            visible: numbers(VISIBLE),
            hidden: numbers(HIDDEN),
        }
    }

    /// Returns whether the visible files may be older than the restart markers, or missing.
    pub(super) fn is_mixed(&self, entries: &[Entry]) -> bool {
        let has_checkpoint = entries.iter().any(|it| it.name == RECOVERY_POINTS);
        match (&self.hidden[..], &self.visible[..]) {
            ([], _) => false,
            // A crash can interrupt `advance`.
            ([hidden], [visible]) => visible < hidden || !has_checkpoint,
            _ => true,
        }
    }

    /// Raises the number, once the directory has a checkpoint of its recovery points. Does not
    /// flush the directory. A lack of space or file descriptors is not an error.
    pub(super) fn advance(&mut self, disk: &dyn Disk, path: &Path) -> Result<(), LogError> {
        let has_checkpoint = disk.exists(&path.join(RECOVERY_POINTS));
        let highest = self.visible.last().max(self.hidden.last());
        let next = Some(highest.map_or(1, |it| it.saturating_add(1))).filter(|_| has_checkpoint);
        let replaced = replace(disk, path, VISIBLE, &mut self.visible, next)
            .and_then(|()| replace(disk, path, HIDDEN, &mut self.hidden, next));
        match replaced.context(|| format!("marking {}", path.display())) {
            Err(error) if error.is_disk_failure() => Err(error),
            _ => Ok(()),
        }
    }
}

/// Describes a directory whose files are [mixed](Generation::is_mixed).
pub(super) fn warning(path: &Path) -> String {
    format!(
        "files in {} were replaced or deleted since it was last used: its logs may be outdated, \
         and count as incomplete",
        path.display()
    )
}

/// Leaves only the file with the number `next`, or none.
fn replace(
    disk: &dyn Disk,
    directory: &Path,
    (prefix, suffix): Name,
    numbers: &mut Vec<u64>,
    next: Option<u64>,
) -> std::io::Result<()> {
    let path = |number: u64| directory.join(format!("{prefix}{number}{suffix}"));
    let kept = usize::from(next.is_some());
    while numbers.len() > kept {
        allow_missing(disk.remove_file(&path(numbers[0])))?;
        numbers.remove(0);
    }
    if let Some(next) = next {
        match numbers.first().map(|it| path(*it)) {
            Some(old) if disk.exists(&old) => disk.rename(&old, &path(next))?,
            _ => drop(disk.open(&path(next), OpenMode::Create)?),
        }
        *numbers = vec![next];
    }
    Ok(())
}
