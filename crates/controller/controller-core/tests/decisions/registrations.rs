//! Validation of broker registrations.

use crate::cluster::{Simulation, id};
use controller_core::{
    RegisteredProcess, RegistrationContext, RegistrationError, decide_register_broker,
};
use types::BrokerEpoch;

#[test]
fn broker_id_in_use_is_rejected_unless_same_broker_restarted() {
    let mut simulation = Simulation::with_brokers(2);
    let same_directory = Some(simulation.epoch(1));
    let other_directory = Some(BrokerEpoch::NONE);
    let cases = [
        (RegisteredProcess::PossiblyRunning, same_directory, false),
        (RegisteredProcess::PossiblyRunning, other_directory, false),
        (RegisteredProcess::Exited, same_directory, true),
        (RegisteredProcess::Exited, other_directory, false),
        (RegisteredProcess::Exited, None, false),
        (RegisteredProcess::WithoutSession, other_directory, true),
    ];
    for (registered, previous_broker_epoch, is_registered) in cases {
        let context = RegistrationContext {
            registered,
            ..simulation.registration_context()
        };
        let mut request = simulation.request(1);
        request.previous_broker_epoch = previous_broker_epoch;
        let decision = decide_register_broker(simulation.cluster(), &request, context);
        let expected =
            (!is_registered).then(|| RegistrationError::DuplicateBrokerRegistration(id(1)));
        assert_eq!(
            decision.err(),
            expected,
            "{registered:?} {previous_broker_epoch:?}"
        );
    }
}

#[test]
fn invalid_registration_is_rejected_with_message() {
    let mut simulation = Simulation::with_brokers(2);
    let mut foreign = simulation.request(3);
    foreign.cluster_id = "another".into();
    let mut no_directories = simulation.request(3);
    no_directories.log_dirs.clear();
    let mut duplicate_directory = simulation.request(3);
    duplicate_directory.log_dirs = simulation
        .image
        .broker(id(1))
        .expect("registered")
        .log_dirs
        .clone();
    let mut old = simulation.request(3);
    old.features.remove("metadata.version");
    for request in [foreign, no_directories, duplicate_directory, old] {
        let rejected = decide_register_broker(
            simulation.cluster(),
            &request,
            simulation.registration_context(),
        );
        assert!(
            !rejected
                .expect_err("invalid registration")
                .to_string()
                .is_empty()
        );
    }
}
