//! The request, timer and control threads do not flush, apart from the exceptions listed here.

use std::path::Path;

use environment::Lane;
use environment_sim::{BlockingFlush, Simulation, Thread, Trigger};

/// A flush that is still allowed on a request, timer or control thread.
struct AllowedFlush {
    applies: fn(&BlockingFlush) -> bool,
    /// Suffixes of the files that may be flushed, without `.tmp`. Their parent directories may be
    /// flushed too.
    file_suffixes: &'static [&'static str],
}

const ALLOWED_FLUSHES: &[AllowedFlush] = &[
    // Startup: a broker saves its first registration before sending it, and has no clients yet.
    AllowedFlush {
        applies: |call| !is_controller(call),
        file_suffixes: &[".highwater-asked"],
    },
    // A new log directory stores the cluster ID. This happens once.
    AllowedFlush {
        applies: |call| call.thread == Thread::Control,
        file_suffixes: &["meta.properties"],
    },
    // The first leader of a new cluster stores the cluster ID before it writes any record.
    AllowedFlush {
        applies: |call| is_controller(call) && call.trigger == Trigger::Response(Lane::Control),
        file_suffixes: &["voter-state"],
    },
    // Startup: a sole voter elects itself and must persist its vote before it starts leading. With
    // several voters, state changes only in response to a message.
    AllowedFlush {
        applies: |call| is_controller(call) && call.trigger == Trigger::Tick,
        file_suffixes: &["quorum-state", "voter-state"],
    },
    // The first append creates a log. Its topic ID must be durable before any record, and the
    // checkpoints must not refer to an earlier log with the same name.
    AllowedFlush {
        applies: |call| call.created_directory,
        file_suffixes: &[
            "partition.metadata",
            ".highwater-new-logs",
            "-offset-checkpoint",
        ],
    },
    // A standby controller truncates the metadata log, or replaces it with the leader's snapshot.
    AllowedFlush {
        applies: |call| is_controller(call) && call.trigger == Trigger::Response(Lane::Metadata),
        file_suffixes: &[
            ".log",
            ".checkpoint.part",
            "leader-epoch-checkpoint",
            "-offset-checkpoint",
        ],
    },
    // A follower marks its log as compacted before its first append that leaves an offset gap.
    AllowedFlush {
        applies: |call| {
            matches!(
                call.trigger,
                Trigger::Response(Lane::Fetch | Lane::FetchFlushed | Lane::CatchUp)
            )
        },
        file_suffixes: &["cleaner-offset-checkpoint", "skipped-gaps"],
    },
    // Corruption: the list of corrupt ranges is saved when a range is found or deleted.
    AllowedFlush {
        applies: |_| true,
        file_suffixes: &["damaged-ranges"],
    },
    // Corruption: a read that finds a malformed transaction index rebuilds it.
    AllowedFlush {
        applies: |call| !is_controller(call),
        file_suffixes: &[".txnindex"],
    },
];

/// Returns a violation for each call in which a request, timer or control thread has flushed.
/// Opening the log directories, shutdown and exit are not checked.
#[must_use]
pub fn serving_threads_never_flush(simulation: &Simulation) -> Vec<String> {
    let calls = simulation.blocking_flushes().iter();
    calls.filter_map(find_violation).collect()
}

fn find_violation(call: &BlockingFlush) -> Option<String> {
    let BlockingFlush {
        node,
        thread,
        trigger,
        paths,
        ..
    } = call;
    if !matches!(thread, Thread::Request | Thread::Timer | Thread::Control) {
        return None;
    }
    let files = paths.iter().filter(|path| is_allowed(call, path));
    let excepted: Vec<_> = files
        .flat_map(|file| Path::new(file).ancestors().take(2))
        .collect();
    let mut others = paths.iter().map(Path::new);
    let other = others
        .find(|path| !excepted.contains(path) && !is_flushed_for_checkpoint(path, &excepted))?;
    let other = other.display();
    Some(format!(
        "serving threads never flush: {node} flushed {other} on its {thread:?} thread, after \
         {trigger:?}"
    ))
}

/// Returns whether `path` is a partition directory flushed as part of writing the log start offset
/// checkpoint. Segment deletions must be durable before that checkpoint is written.
fn is_flushed_for_checkpoint(path: &Path, excepted: &[&Path]) -> bool {
    let suffix = path.to_str().and_then(|path| path.rsplit_once('-'));
    let is_partition = suffix.is_some_and(|(_, index)| index.parse::<u32>().is_ok());
    let checkpoint = path.with_file_name("log-start-offset-checkpoint.tmp");
    is_partition && excepted.contains(&checkpoint.as_path())
}

fn is_allowed(call: &BlockingFlush, path: &str) -> bool {
    let path = path.strip_suffix(".tmp").unwrap_or(path);
    let exceptions = ALLOWED_FLUSHES.iter().filter(|it| (it.applies)(call));
    exceptions
        .flat_map(|it| it.file_suffixes)
        .any(|file| path.ends_with(file))
}

fn is_controller(call: &BlockingFlush) -> bool {
    call.node.ends_with("/controller")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_reported(thread: Thread, created_directory: bool, paths: &[&str]) -> bool {
        let call = BlockingFlush {
            node: "n1/broker".into(),
            thread,
            trigger: Trigger::Request(0),
            paths: paths.iter().map(ToString::to_string).collect(),
            created_directory,
        };
        find_violation(&call).is_some()
    }

    #[test]
    fn allowed_flush_covers_only_listed_files_and_their_directories() {
        let (id, segment) = ("/data/t-0/partition.metadata", "/data/t-0/0.log");
        assert!(!is_reported(Thread::Request, true, &[id, "/data/t-0"]));
        assert!(is_reported(Thread::Request, false, &[id, "/data/t-0"]));
        assert!(is_reported(Thread::Request, true, &[id, "/data"]));
        assert!(is_reported(Thread::Request, true, &[id, segment]));
        assert!(!is_reported(Thread::Background, false, &[segment]));
        let starts = "/data/log-start-offset-checkpoint.tmp";
        assert!(!is_reported(Thread::Request, true, &["/data/u-1", starts]));
        assert!(is_reported(Thread::Request, true, &["/data/u-1", id]));
        assert!(is_reported(Thread::Request, true, &[segment, starts]));
    }
}
