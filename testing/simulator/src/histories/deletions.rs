//! Adds the deletion of records and of a topic to a plan.

use std::time::Duration;

use environment_sim::Random;

use super::combination::random_deletion_sequence;
use super::fault::Fault;
use super::plan::{Plan, RecreatedTopicPlan, random_choice, random_millis, set_config};

impl Plan {
    pub(super) fn add_topic_recreation(&mut self, random: &mut Random) {
        self.recreated_topic = Some(RecreatedTopicPlan {
            write_duration: random_millis(random, 4_000, 12_000),
            recreated_after: random_millis(random, 36_000, 55_000),
        });
    }

    /// Adds `DeleteRecords` requests, and rolls segments often enough for files to be deleted.
    pub(super) fn add_deletions(&mut self, random: &mut Random) {
        let topic = &mut self.topics[0];
        for (key, min, max) in [
            ("segment.ms", 1_000, 8_000),
            ("file.delete.delay.ms", 100, 3_000),
        ] {
            let value = random_millis(random, min, max).as_millis();
            set_config(&mut topic.configs, key, value);
        }
        for _ in 0..1 + random.below(5) {
            let last = self.fault_duration - Duration::from_secs(1);
            let at = random.between(Duration::from_secs(5), last);
            let percent = random_choice(random, &[None, None, Some(100)]);
            self.faults.push((at, Fault::DeleteRecords(percent)));
        }
        for _ in 0..1 + random.below(2) {
            let last = self.fault_duration - Duration::from_secs(18);
            let at = random.between(Duration::from_secs(5), last);
            let sequence = random_deletion_sequence(random, self.durability);
            let sequence = sequence.into_iter();
            self.faults
                .extend(sequence.map(|(after, fault)| (at + after, fault)));
        }
    }
}
