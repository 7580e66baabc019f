//! Chooses the destination of each replica, and rejects moves that cannot succeed.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::Path;

use client::{DirectoryUsage, PartitionName};
use partition_log::{MOVE_HEADROOM_PERCENT, space_for_moves};

use crate::cli::humanize;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct PlannedMove<'a> {
    pub(super) partition: &'a PartitionName,
    pub(super) bytes: u64,
    pub(super) from: &'a str,
    /// Equals `from` if a move in progress is cancelled.
    pub(super) to: &'a str,
}

/// Returns the log directory at `path`, or an error that lists the existing ones.
pub(super) fn find_directory<'a>(
    directories: &'a [DirectoryUsage],
    path: &str,
) -> Result<&'a DirectoryUsage, String> {
    let found = directories
        .iter()
        .find(|it| Path::new(&it.path) == Path::new(path));
    found.ok_or_else(|| {
        let paths: Vec<_> = directories.iter().map(|it| it.path.as_str()).collect();
        format!(
            "{path} is not one of its log directories ({})",
            paths.join(", ")
        )
    })
}

/// Plans the moves of the replicas that `is_selected` accepts by partition and current directory.
pub(super) fn plan_moves<'a>(
    directories: &'a [DirectoryUsage],
    is_selected: impl Fn(&PartitionName, &str) -> bool,
    destination: Option<&'a DirectoryUsage>,
) -> Result<Vec<PlannedMove<'a>>, String> {
    if let Some(offline) = directories.iter().find(|it| it.is_offline) {
        return Err(format!(
            "{} is offline: repair it, or remove it from log.dirs",
            offline.path
        ));
    }
    let all = directories
        .iter()
        .flat_map(|it| it.replicas.iter().map(move |replica| (it, replica)));
    let (futures, mut replicas): (Vec<_>, Vec<_>) = all.partition(|(_, it)| it.is_future);
    let futures: BTreeMap<_, _> = futures
        .into_iter()
        .map(|(to, it)| (&it.partition, (to, it.bytes)))
        .collect();
    let free = |it: &'a DirectoryUsage| (it.path.as_str(), usable_bytes(it));
    let mut free: BTreeMap<&str, u64> = directories.iter().map(free).collect();
    // Moves in progress still need the space for what they have not copied yet.
    for (_, replica) in &replicas {
        if let Some((to, copied)) = futures.get(&replica.partition) {
            let free = free.entry(&to.path).or_default();
            *free = free.saturating_sub(replica.bytes.saturating_sub(*copied));
        }
    }
    replicas.retain(|(from, it)| is_selected(&it.partition, &from.path));
    replicas.sort_by_key(|(_, it)| Reverse(it.bytes));
    let mut moves = Vec::new();
    for (from, replica) in replicas {
        let (partition, bytes) = (&replica.partition, replica.bytes);
        let current = futures.get(partition).map(|(to, _)| *to);
        let others = directories
            .iter()
            .filter(|it| it.path != from.path && !it.is_cordoned);
        let to = destination
            .or(current.filter(|it| !it.is_cordoned))
            .or_else(|| others.max_by_key(|it| free[&*it.path]));
        let to = to.ok_or("it has no other log directory that accepts replicas")?;
        if to.path == from.path && current.is_none() {
            continue;
        }
        if to.is_cordoned && to.path != from.path {
            return Err(format!("{} is in cordoned.log.dirs", to.path));
        }
        if to.path != from.path && current.is_none_or(|it| it.path != to.path) {
            let free = free.entry(&to.path).or_default();
            *free = free.checked_sub(bytes).ok_or_else(|| {
                let (needed, left) = (humanize::bytes(bytes), humanize::bytes(*free));
                format!(
                    "{partition} needs {needed}, but {} would have {left} left, in addition to \
                     the {MOVE_HEADROOM_PERCENT}% of its volume that must stay free",
                    to.path
                )
            })?;
        }
        moves.push(PlannedMove {
            partition,
            bytes,
            from: &from.path,
            to: &to.path,
        });
    }
    moves.sort_by_key(|it| it.partition);
    Ok(moves)
}

/// Returns the number of bytes that moves may add to a directory, or `u64::MAX` if it is unknown.
fn usable_bytes(directory: &DirectoryUsage) -> u64 {
    let usage = directory.free_bytes.zip(directory.capacity_bytes);
    usage.map_or(u64::MAX, |(free, capacity)| space_for_moves(free, capacity))
}

#[cfg(test)]
mod tests {
    use client::ReplicaSize;

    use super::*;

    fn directory(path: &str, free_bytes: u64, sizes: &[u64]) -> DirectoryUsage {
        let replicas = (0..).zip(sizes).map(|(index, bytes)| ReplicaSize {
            partition: PartitionName {
                topic: "orders".into(),
                index,
            },
            bytes: *bytes,
            is_future: false,
        });
        DirectoryUsage {
            path: path.into(),
            is_offline: false,
            is_cordoned: false,
            capacity_bytes: Some(1000),
            free_bytes: Some(free_bytes),
            replicas: replicas.collect(),
        }
    }

    fn destinations(directories: &[DirectoryUsage]) -> Result<Vec<&str>, String> {
        let moves = plan_moves(directories, |_, from| from == "/a", None)?;
        Ok(moves.iter().map(|it| it.to).collect())
    }

    #[test]
    fn replicas_are_spread_by_free_space_and_must_fit() {
        let mut all = [
            directory("/a", 900, &[30, 80]),
            directory("/b", 150, &[]),
            directory("/c", 100, &[]),
        ];
        assert_eq!(destinations(&all), Ok(vec!["/c", "/b"]));
        all[2].is_cordoned = true;
        let error = "orders-0 needs 30 bytes, but /b would have 20 bytes left, in \
                     addition to the 5% of its volume that must stay free";
        assert_eq!(destinations(&all), Err(error.to_owned()));
    }

    #[test]
    fn move_in_progress_keeps_its_destination_unless_cancelled() {
        let mut all = [
            directory("/a", 0, &[80]),
            directory("/b", 100, &[]),
            directory("/c", 50, &[40]),
        ];
        all[2].replicas[0].is_future = true;
        assert_eq!(destinations(&all), Ok(vec!["/c"]));
        let cancelled = plan_moves(&all, |_, _| true, Some(&all[0])).unwrap();
        assert_eq!((cancelled[0].from, cancelled[0].to), ("/a", "/a"));
    }

    #[test]
    fn move_out_of_cordoned_directory_can_be_cancelled() {
        let mut all = [directory("/a", 0, &[80]), directory("/b", 500, &[40])];
        all[0].is_cordoned = true;
        all[1].replicas[0].is_future = true;
        let cancelled = plan_moves(&all, |_, _| true, Some(&all[0])).unwrap();
        assert_eq!(cancelled[0].to, "/a");
    }
}
