//! Finds the offset from which a stored state describes records that a new leader does not have.
//!
//! Logs are compared by their latest leader epochs and the start offsets of those, oldest first.

use types::{LeaderEpoch, LogBranches, LogVersion, Offset};

type Epochs = [(LeaderEpoch, Offset)];

/// Returns the first offset at which the log with the `current` epochs may differ from the one that
/// the state describes. That log had the `stored` epochs when its leader read the state, and its
/// leader last changed the state in `writer_epoch`.
pub(crate) fn divergence(
    stored: &Epochs,
    writer_epoch: LeaderEpoch,
    current: &Epochs,
    branches: &LogBranches,
) -> Option<Offset> {
    let start_after = |epoch| current.iter().find(|it| it.0 > epoch).map(|it| it.1);
    let fork = first_lost_epoch(stored, writer_epoch, current).map(|index| {
        let other_branch = match index.checked_sub(1) {
            Some(last_common) => start_after(stored[last_common].0),
            // The fork may be anywhere before the stored epochs.
            None => branches.common_end(LogVersion::at(stored[0].0), |epoch| {
                let found = current.iter().rfind(|it| it.0 <= epoch);
                Some((
                    found.map_or(epoch, |it| it.0),
                    start_after(epoch).unwrap_or(Offset::MAX),
                ))
            }),
        };
        stored[index].1.min(other_branch.unwrap_or(Offset::MAX))
    });
    start_after(writer_epoch).into_iter().chain(fork).min()
}

/// Returns the index of the first stored epoch that is on another branch than the current log, as
/// after two unclean elections. Branches never join again, so all later ones are missing too.
fn first_lost_epoch(stored: &Epochs, writer_epoch: LeaderEpoch, current: &Epochs) -> Option<usize> {
    // A leader may get further epochs without reading the state again.
    let last = stored.last()?.0;
    if (current.iter()).any(|it| (last..=last.max(writer_epoch)).contains(&it.0)) {
        return None;
    }
    // Retention removes the oldest epochs.
    let oldest = current.first()?.0;
    let is_lost = |epoch| epoch > oldest && current.iter().all(|it| it.0 != epoch);
    let lost_count = stored.iter().rev().take_while(|it| is_lost(it.0)).count();
    (lost_count > 0).then(|| stored.len() - lost_count)
}

#[cfg(test)]
mod tests {
    use types::{LogBranch, Timestamp};

    use super::*;

    fn find(stored: &[(i32, i64)], writer_epoch: i32, current: &[(i32, i64)]) -> Option<i64> {
        let typed = |epochs: &[(i32, i64)]| {
            Vec::from_iter(epochs.iter().map(|it| (LeaderEpoch(it.0), Offset(it.1))))
        };
        // Epoch 7 began in an empty log.
        let branches = LogBranches::from_iter([(LogBranch::from_raw(7, 6, 0), Timestamp(0))]);
        divergence(
            &typed(stored),
            LeaderEpoch(writer_epoch),
            &typed(current),
            &branches,
        )
        .map(|it| it.0)
    }

    #[test]
    fn state_is_valid_up_to_epoch_of_next_leader() {
        assert_eq!(find(&[(0, 0)], 0, &[(0, 0)]), None);
        assert_eq!(find(&[], 0, &[(0, 0), (1, 10)]), Some(10));
        // Epoch 1 had no records, and its leader continued in epoch 2.
        let current = [(0, 0), (2, 10), (3, 50)];
        assert_eq!(find(&[(0, 0), (1, 10)], 2, &current), Some(50));
        // Epoch 1 is missing because of compaction or retention.
        assert_eq!(find(&[(0, 0), (1, 5), (2, 10)], 2, &current), Some(50));
        assert_eq!(find(&[(0, 0), (1, 5)], 1, &current[1..]), Some(10));
    }

    #[test]
    fn state_of_another_branch_is_valid_up_to_fork() {
        let stored = [(0, 0), (3, 10), (4, 20)];
        assert_eq!(find(&stored, 4, &[(0, 0), (5, 110)]), Some(10));
        assert_eq!(find(&stored, 4, &[(0, 0), (1, 7), (5, 110)]), Some(7));
        assert_eq!(find(&stored[1..], 4, &[(0, 0), (5, 110)]), Some(10));
    }

    #[test]
    fn state_without_common_epoch_is_valid_up_to_start_of_its_branch() {
        assert_eq!(find(&[(7, 20)], 7, &[(0, 0), (9, 60)]), Some(0));
        assert_eq!(find(&[(3, 110)], 3, &[(0, 0), (9, 100)]), Some(100));
    }
}
