//! Mistakes after which a partition continues with another branch of its log. Member 1 stays intact
//! for the coordinators.

use environment_sim::{Crash, DiskCopy};
use scenarios::{Fixture, TOPIC, TOPIC_RESOURCE};

use crate::ledger::leader;
use crate::volumes::use_directories;

pub(super) struct Operator {
    members: &'static [usize],
    snapshots: Vec<(usize, DiskCopy)>,
}

impl Operator {
    /// Gives the partition one or two replicas.
    pub(super) fn new(fixture: &mut Fixture) -> Self {
        let count = 1 + usize::from(!fixture.seed.is_multiple_of(2));
        fixture.reassign(TOPIC, &[3, 4][..count]);
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "flush.messages", "3");
        fixture.run_for_secs(5);
        Self {
            members: &[2, 3][..count],
            snapshots: Vec::new(),
        }
    }

    /// Stops all replicas, and starts some of them on any disk.
    pub(super) fn make_mistake(&mut self, fixture: &mut Fixture) {
        for &member in self.members {
            if fixture.is_serving(member) {
                match fixture.random_index(3) {
                    0 => fixture.cluster.crash(member, Crash::Machine),
                    _ => fixture.stop_node(member),
                }
            }
            let choice = fixture.random_index(6);
            println!("member {member}: choice {choice}");
            match choice {
                0..3 => use_directories(fixture, member, ["/data", "/b", "/c"][choice]),
                3 => {
                    let disk = fixture.disk(member);
                    self.snapshots.push((member, disk.copy()));
                    let own = Vec::from_iter(self.snapshots.iter().filter(|it| it.0 == member));
                    disk.restore(&own[fixture.random_index(own.len())].1);
                }
                _ => {}
            }
        }
        let order = fixture.random_order(self.members.len());
        for &index in &order[fixture.random_index(order.len())..] {
            println!("starting member {}", self.members[index]);
            fixture.start_node(self.members[index]);
        }
        fixture.run_for_secs(30);
        if leader(fixture).is_none() {
            assert!(fixture.try_elect_uncleanly(1));
            fixture.run_for_secs(5);
        }
    }
}
