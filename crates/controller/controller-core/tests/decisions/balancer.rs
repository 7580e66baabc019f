//! The checks that a balancer step passes before it is committed.

use balancer_core::{Action, Reason, Step};
use controller_core::{
    AlterOptions, ConfigAlteration, Connectivity, PlannedSteps, decide_alter_configs,
    decide_balancer_steps, decide_unregister_broker,
};
use metadata::ConfigResource;
use settings::BalancerConfig;
use types::{PartitionIndex, TopicName, TopicPartition};

use crate::cluster::{Simulation, id, ids};

fn cluster() -> Simulation {
    let mut simulation = Simulation::with_brokers(5);
    simulation.create_topic("t", &[1, 2, 3], 1);
    simulation
}

fn plan_move(simulation: &Simulation, target: &[i32]) -> PlannedSteps {
    PlannedSteps {
        image: simulation.image.clone(),
        config: BalancerConfig::default(),
        steps: vec![Step {
            partition: TopicPartition {
                topic: TopicName::trusted("t"),
                partition: PartitionIndex(0),
            },
            expected_replicas: ids(&[1, 2, 3]),
            action: Action::Reassign(ids(target)),
            reason: Reason::Repair,
            bytes: 0,
        }],
        ends_request: false,
    }
}

fn is_started(simulation: &mut Simulation, planned: &PlannedSteps) -> bool {
    let decision = decide_balancer_steps(simulation.cluster(), &Connectivity::default(), planned);
    simulation.apply(decision);
    simulation.partition("t").replicas != ids(&[1, 2, 3])
}

fn turn_off(simulation: &mut Simulation) {
    let alteration = ConfigAlteration {
        resource: ConfigResource::all_brokers(),
        keys: [(BalancerConfig::MODE, "off"), ("min.insync.replicas", "1")]
            .map(|(key, value)| (key.to_owned(), Some(value.to_owned())))
            .to_vec(),
    };
    let decision =
        decide_alter_configs(simulation.cluster(), &[alteration], AlterOptions::default());
    assert_eq!(simulation.apply(decision), [Ok(())]);
}

#[test]
fn step_is_dropped_if_its_partition_brokers_or_settings_have_changed() {
    let changes: [fn(&mut Simulation); 3] = [
        |simulation| simulation.alter_isr("t", &[1, 2]),
        |simulation| simulation.fence(&[4]),
        turn_off,
    ];
    for change in changes {
        let mut simulation = cluster();
        let planned = plan_move(&simulation, &[1, 2, 4]);
        change(&mut simulation);
        assert!(!is_started(&mut simulation, &planned));
    }
    let mut simulation = cluster();
    let planned = plan_move(&simulation, &[1, 2, 4]);
    simulation.create_topic("unrelated", &[4], 1);
    assert!(is_started(&mut simulation, &planned));
}

#[test]
fn step_that_removes_a_replica_or_adds_a_fenced_broker_is_dropped() {
    let mut simulation = cluster();
    simulation.fence(&[4]);
    for target in [&[1, 2][..], &[1, 2, 4]] {
        let planned = plan_move(&simulation, target);
        assert!(!is_started(&mut simulation, &planned), "{target:?}");
    }
}

#[test]
fn step_may_keep_a_replica_on_an_unregistered_broker() {
    let mut simulation = cluster();
    for broker in [2, 3] {
        let decision = decide_unregister_broker(simulation.cluster(), id(broker));
        simulation.apply(decision.expect("a registered broker"));
    }
    let planned = plan_move(&simulation, &[1, 4, 3]);
    assert!(is_started(&mut simulation, &planned));
}
