//! Assertions on the offsets of a log, checked wherever they change.

use crate::log::PartitionLog;

impl PartitionLog {
    /// Panics if the offsets of the log contradict each other. Takes constant time.
    ///
    /// Panicking is safer than continuing: the next append or checkpoint would make the invalid
    /// state durable, whereas a restart recovers the log from its files.
    #[track_caller]
    pub(crate) fn assert_invariants(&self) {
        let (partition, end) = (&self.files.partition, self.log_end);
        assert!(
            self.log_start <= end,
            "{partition} starts at {}, above its end {end}",
            self.log_start
        );
        assert!(
            self.remote_start < Some(self.log_start),
            "the remote part of {partition} is empty"
        );
        assert!(
            self.recovery_point <= end,
            "{partition} is flushed up to {}, above its end {end}",
            self.recovery_point
        );
        assert!(
            self.active_segment_base() <= end,
            "the active segment of {partition} begins above its end {end}"
        );
        assert!(
            self.exists || self.segments.is_empty(),
            "{partition} has segments but no directory"
        );
    }
}
