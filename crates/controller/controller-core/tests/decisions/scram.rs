//! Validation of SCRAM credential changes.

use crate::cluster::Simulation;
use controller_core::{
    AlterScramError, SaltedPassword, ScramAlteration, decide_alter_scram_credentials,
};

fn alteration(mechanism: i8, iterations: Option<i32>) -> ScramAlteration {
    ScramAlteration {
        user: "alice".to_owned(),
        mechanism,
        password: iterations.map(|iterations| SaltedPassword {
            salt: vec![1; 16],
            salted: vec![2; 32],
            iterations,
        }),
    }
}

#[test]
fn first_error_is_returned_for_user_listed_twice() {
    let mut simulation = Simulation::without_brokers();
    let mut alter = |alterations: &[ScramAlteration]| {
        let decision = decide_alter_scram_credentials(simulation.cluster(), alterations);
        let mut results = simulation.apply(decision);
        results.remove("alice").expect("a result")
    };
    let (remove, store) = (alteration(1, None), alteration(2, Some(4096)));
    let unknown = alter(&[remove.clone(), store.clone()]);
    assert_eq!(unknown, Err(AlterScramError::Unknown));
    assert_eq!(alter(std::slice::from_ref(&store)), Ok(()));
    let twice = alter(&[store.clone(), store.clone(), remove]);
    assert_eq!(twice, Err(AlterScramError::DuplicateUser));
}
