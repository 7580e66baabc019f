//! Records, committed offsets, ACLs, users and quotas that each stage of a migration adds to.

use super::TIMEOUT;
use crate::Failure;
use crate::harness::cluster::{Cluster, NewTopic, until};

const TOPIC: &str = "ledger";
const GROUP: &str = "readers";
const RECORDS_PER_STAGE: usize = 100;

#[derive(Debug)]
pub(super) struct Contents {
    stages: usize,
}

fn run(cluster: &Cluster, line: &str) -> Result<String, Failure> {
    let arguments = Vec::from_iter(line.split(' '));
    Ok(cluster.run_command(&arguments)?.require_success()?.text())
}

fn lines(numbers: std::ops::Range<usize>) -> String {
    numbers.map(|number| format!("{number}\n")).collect()
}

fn check_equal(what: &str, actual: &str, expected: &str) -> Result<(), Failure> {
    match actual == expected {
        true => Ok(()),
        false => Err(format!("{what}: expected {expected:?}, found {actual:?}")),
    }
}

pub(super) fn wait_until_in_sync(cluster: &Cluster) -> Result<(), Failure> {
    until(TIMEOUT, "all replicas are in sync", || {
        let listed = run(cluster, "topic describe --under-replicated")?;
        Ok(listed.contains("no partition matches").then_some(()))
    })
}

impl Contents {
    pub(super) fn create(cluster: &Cluster) -> Result<Self, Failure> {
        let topic = NewTopic::auto_assigned(TOPIC, 1, 3).with_config("min.insync.replicas", "2");
        cluster.admin().create_topic(&topic)?;
        let mut contents = Self { stages: 0 };
        contents.extend(cluster)?;
        Ok(contents)
    }

    /// Checks everything that earlier stages have added, and adds more.
    pub(super) fn check_and_extend(&mut self, cluster: &Cluster) -> Result<(), Failure> {
        let failed = |failure| format!("after stage {}: {failure}", self.stages);
        self.check(cluster).map_err(failed)?;
        let stage = self.stages;
        self.extend(cluster)
            .map_err(|failure| format!("in stage {stage}: {failure}"))
    }

    fn check(&self, cluster: &Cluster) -> Result<(), Failure> {
        wait_until_in_sync(cluster)?;
        let records = run(
            cluster,
            &format!("consume {TOPIC} --from-beginning --exit-at-end"),
        )?;
        check_equal(
            "the records",
            &records,
            &lines(0..self.stages * RECORDS_PER_STAGE),
        )?;
        for list in ["topic list", "acl list", "user list", "quota list"] {
            until(TIMEOUT, &format!("`{list}` has every stage"), || {
                let listed = run(cluster, list)?;
                match (0..self.stages).all(|stage| listed.contains(&format!("stage-{stage}"))) {
                    true => Ok(Some(())),
                    false => Err(listed),
                }
            })?;
        }
        Ok(())
    }

    fn extend(&mut self, cluster: &Cluster) -> Result<(), Failure> {
        let (name, first) = (
            format!("stage-{}", self.stages),
            self.stages * RECORDS_PER_STAGE,
        );
        let records = lines(first..first + RECORDS_PER_STAGE);
        let command = |line: &str| cluster.command(&Vec::from_iter(line.split(' ')));
        let produce = command(&format!("produce {TOPIC}"))?.stdin(records.clone());
        produce.output()?.require_success()?;
        // The group resumes at the offset that the previous stage committed.
        let consume = format!("consume {TOPIC} --group {GROUP} --from-beginning --exit-at-end");
        check_equal("the group's records", &run(cluster, &consume)?, &records)?;
        run(cluster, &format!("topic create {name} --partitions 2"))?;
        run(cluster, &format!("acl add {name} read topic:{TOPIC}"))?;
        let user = command(&format!("user add {name}"))?.stdin("secret\n".to_owned());
        user.output()?.require_success()?;
        run(
            cluster,
            &format!("quota set user:{name} producer_byte_rate=1048576"),
        )?;
        self.stages += 1;
        Ok(())
    }
}
