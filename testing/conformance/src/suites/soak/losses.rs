//! Finds the reported losses that the declared restore of the soak test explains.
//!
//! After a restore, a replica cannot know whether the records above its high watermark were
//! committed. It reports them if its leader lacks them, as it may after any change of leader.

use std::collections::BTreeSet;

use super::NODES;
use crate::Failure;
use crate::harness::cluster::Cluster;

/// The time of a report, and the name of its partition.
pub(super) type LossKey = (i64, String);

/// Returns the losses in the nodes' logs that consist only of records that were written before
/// `restored_at_ms`, and were not known to be committed.
pub(super) fn explained_by_restore(
    cluster: &mut Cluster,
    restored_at_ms: i64,
) -> Result<BTreeSet<LossKey>, Failure> {
    let mut losses = BTreeSet::new();
    for id in NODES {
        let log = cluster.node(id)?.log_text();
        losses.extend(log.lines().filter_map(|it| explained(it, restored_at_ms)));
    }
    Ok(losses)
}

fn explained(line: &str, restored_at_ms: i64) -> Option<LossKey> {
    let (_, fields) = line.split_once(" loss=")?;
    let field =
        |name: &str| (fields.split(' ')).find_map(|it| it.strip_prefix(name)?.strip_prefix('='));
    let number = |name| field(name)?.parse::<i64>().ok();
    let is_explained = number("committed.below")? <= number("first.offset")?
        && number("last.timestamp")? <= restored_at_ms;
    is_explained.then_some((number("at.ms")?, field("partition")?.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(committed_below: i64) -> String {
        format!(
            "records were lost loss=at.ms=300 partition=t-3 first.offset=2 last.offset=2 \
             committed.below={committed_below} first.timestamp=50 last.timestamp=100"
        )
    }

    #[test]
    fn uncommitted_record_from_before_the_restore_is_explained() {
        assert_eq!(explained(&line(2), 200), Some((300, "t-3".to_owned())));
    }

    #[test]
    fn committed_or_later_record_is_not_explained() {
        assert_eq!(explained(&line(3), 200), None);
        assert_eq!(explained(&line(2), 99), None);
    }
}
