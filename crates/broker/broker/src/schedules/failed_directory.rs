//! Tests the broker between the failure of its last log directory and the exit of its process.

use environment::Output;
use replicas::runtime::context::Context;
use types::{Instant, Now, Timestamp};

use super::partition::fixture_with_records;
use super::run_single_threaded;

/// A replica that kept fetching would rejoin the ISR after every removal, and the controller would
/// never let the broker shut down.
#[test]
fn failure_of_last_log_directory_closes_its_replicas() {
    run_single_threaded(|| {
        let fixture = fixture_with_records(&[], b"ab");
        let now = Now {
            instant: Instant(1_000_000_000),
            wall: Timestamp(1_700_000_000_000),
        };
        let (replicas, mut out) = (&fixture.broker.replicas, Vec::new());
        replicas.fail_directory(&mut Context::new(now, &mut out), 0, "a flush failed");
        assert!(out.iter().any(|output| matches!(output, Output::Exit(_))));
        assert!(replicas.partitions.all().is_empty());
    });
}
