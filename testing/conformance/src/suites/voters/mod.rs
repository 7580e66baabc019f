//! Changes the voters of real clusters under load, with Highwater's commands and with Kafka's.

pub(super) mod load;
mod stopped;

use std::time::Duration;

use crate::Failure;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, FIRST_CONTROLLER_ID, Layout, NewTopic, until};
use crate::harness::process::Output;
use crate::report::Outcome;
use crate::tools::{GoClient, Java};
use load::Load;

const TIMEOUT: Duration = Duration::from_secs(120);

/// The program that changes the voters.
#[derive(Clone, Copy, Debug)]
enum Tool<'a> {
    Highwater,
    Kafka(&'a Java),
}

/// Runs the checks that need only Highwater, or with `java` those that involve Kafka.
#[must_use]
pub fn run(highwater: &BrokerKind, go: &GoClient, java: Option<&Java>) -> Vec<Outcome> {
    let Some(java) = java else {
        return vec![
            Outcome::of(
                "voters: grow, replace and shrink",
                replace_all(&[highwater], Tool::Highwater, go),
            ),
            Outcome::of(
                "voters: format and replace a disk",
                stopped::format_and_replace_disk(highwater),
            ),
            Outcome::of(
                "voters: recover from a lost majority",
                stopped::recover(highwater, go),
            ),
        ];
    };
    let kafka = &BrokerKind::Kafka(java.clone());
    vec![
        Outcome::of(
            "voters: with Kafka's tool",
            replace_all(&[highwater], Tool::Kafka(java), go),
        ),
        Outcome::of(
            "voters: in a mixed quorum",
            replace_all(&[highwater, kafka], Tool::Highwater, go),
        ),
        Outcome::of(
            "voters: automatic joins in a mixed quorum",
            join_automatically(highwater, kafka),
        ),
    ]
}

/// Keeps the cluster's directory if `check` fails.
pub(super) fn with_cluster(
    mut cluster: Cluster,
    check: impl FnOnce(&mut Cluster) -> Result<(), Failure>,
) -> Result<(), Failure> {
    check(&mut cluster).map_err(|failure| format!("{failure}; the logs are in {}", cluster.keep()))
}

/// Grows from one controller to five, replaces each at a new address, and shrinks to three. New
/// controllers run each of `kinds` in turn.
fn replace_all(kinds: &[&BrokerKind], tool: Tool<'_>, go: &GoClient) -> Result<(), Failure> {
    with_cluster(
        Cluster::start(kinds[0], &Layout::separate(3, 1))?,
        |cluster| {
            let load = Load::start(cluster, go)?;
            tool.make_dynamic(cluster)?;
            let mut voters = vec![FIRST_CONTROLLER_ID];
            for (number, kind) in (1..10).zip(kinds.iter().cycle().skip(1)) {
                let id = FIRST_CONTROLLER_ID + number;
                cluster.start_observer(id, kind, "")?;
                tool.add(cluster, id)?;
                voters.push(id);
                check_quorum(cluster, &voters)?;
                if voters.len() > 5 {
                    retire_oldest(cluster, tool, &mut voters)?;
                }
            }
            while voters.len() > 3 {
                retire_oldest(cluster, tool, &mut voters)?;
            }
            let leader = cluster.active_controller()?;
            cluster.node(leader)?.kill();
            create_topic(cluster, "after-failover")?;
            load.finish(cluster)
        },
    )
}

fn retire_oldest(
    cluster: &mut Cluster,
    tool: Tool<'_>,
    voters: &mut Vec<i32>,
) -> Result<(), Failure> {
    let id = voters.remove(0);
    tool.remove(cluster, id)?;
    cluster.node(id)?.kill();
    check_quorum(cluster, voters)
}

/// Waits until the quorum consists of `expected`, and all of them have caught up.
fn check_quorum(cluster: &Cluster, expected: &[i32]) -> Result<(), Failure> {
    until(TIMEOUT, &format!("the voters are {expected:?}"), || {
        let mut quorum = cluster.admin().quorum()?;
        quorum.voters.sort_unstable();
        let is_current = quorum.voters.iter().all(|it| it.1 >= quorum.high_watermark);
        match is_current && quorum.voters.iter().map(|it| &it.0).eq(expected) {
            true => Ok(Some(())),
            false => Err(format!("{quorum:?}")),
        }
    })
}

fn create_topic(cluster: &Cluster, name: &str) -> Result<(), Failure> {
    until(TIMEOUT, "a topic is created", || {
        let admin = cluster.admin();
        if admin.topic(name).is_err() {
            admin.create_topic(&NewTopic::with_assignment(name, &[&[0]]))?;
        }
        Ok(Some(()))
    })
}

/// Lets each product join a quorum that the other one leads.
fn join_automatically(highwater: &BrokerKind, kafka: &BrokerKind) -> Result<(), Failure> {
    const AUTO_JOIN: &str = "controller.quorum.auto.join.enable=true\n";
    for (first, second) in [(highwater, kafka), (kafka, highwater)] {
        let mut cluster = Cluster::prepare(first, &Layout::separate(1, 1))?;
        cluster.launch()?;
        with_cluster(cluster, |cluster| {
            Tool::Highwater.make_dynamic(cluster)?;
            cluster.start_observer(FIRST_CONTROLLER_ID + 1, second, AUTO_JOIN)?;
            check_quorum(cluster, &[FIRST_CONTROLLER_ID, FIRST_CONTROLLER_ID + 1])
        })?;
    }
    Ok(())
}

fn highwater_command(cluster: &Cluster, arguments: &[&str]) -> Result<(), Failure> {
    cluster
        .run_command(arguments)
        .and_then(Output::require_success)
        .map(drop)
}

fn directory_id(cluster: &mut Cluster, id: i32) -> Result<String, Failure> {
    let path = cluster.node(id)?.data_dir().join("meta.properties");
    let text = std::fs::read_to_string(&path).map_err(|error| error.to_string())?;
    let id = text.lines().find_map(|it| it.strip_prefix("directory.id="));
    Ok(id.ok_or("meta.properties has no directory.id")?.to_owned())
}

impl Tool<'_> {
    fn run(
        self,
        cluster: &Cluster,
        ours: &[&str],
        (class, theirs): (&str, &[&str]),
    ) -> Result<(), Failure> {
        let Self::Kafka(java) = self else {
            return highwater_command(cluster, ours);
        };
        let run = java.run(&format!("org.apache.kafka.tools.{class}"));
        let run = run
            .args(["--bootstrap-server", &cluster.bootstrap()])
            .args(theirs);
        run.output().and_then(Output::require_success).map(drop)
    }

    fn make_dynamic(self, cluster: &Cluster) -> Result<(), Failure> {
        let ours = ["cluster", "features", "upgrade", "kraft.version=1"];
        self.run(
            cluster,
            &ours,
            (
                "FeatureCommand",
                &["upgrade", "--feature", "kraft.version=1"],
            ),
        )
    }

    fn add(self, cluster: &mut Cluster, id: i32) -> Result<(), Failure> {
        let node = cluster.node(id)?;
        let (file, address) = (
            node.properties_path().display().to_string(),
            node.controller_address(),
        );
        let ours = [
            "cluster",
            "controller",
            "add",
            &id.to_string(),
            "--address",
            &address,
        ];
        let theirs = ["--command-config", &file, "add-controller"];
        // The request is rejected until the controller has caught up.
        until(TIMEOUT, &format!("controller {id} is added"), || {
            self.run(cluster, &ours, ("MetadataQuorumCommand", &theirs))
                .map(Some)
        })
    }

    fn remove(self, cluster: &mut Cluster, id: i32) -> Result<(), Failure> {
        let (directory, id) = (directory_id(cluster, id)?, id.to_string());
        let theirs = ["remove-controller", "-i", &id, "-d", &directory];
        self.run(
            cluster,
            &["cluster", "controller", "remove", &id],
            ("MetadataQuorumCommand", &theirs),
        )
    }
}
