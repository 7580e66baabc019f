//! Sample values for the unit tests of the views, the commands and the console.

use client::{Broker, PartitionState, RegisteredBroker, TopicState};

/// Returns partition 0 with replicas 1, 2 and 3. The replicas outside the ISR are offline.
pub fn partition(leader: i32, in_sync: &[i32], eligible: &[i32]) -> PartitionState {
    let replicas = vec![1, 2, 3];
    let offline = replicas
        .iter()
        .copied()
        .filter(|id| !in_sync.contains(id))
        .collect();
    PartitionState {
        index: 0,
        leader,
        leader_epoch: 4,
        replicas,
        adding: Vec::new(),
        in_sync: in_sync.to_vec(),
        offline,
        eligible: eligible.to_vec(),
        last_known_eligible: Vec::new(),
    }
}

/// Returns topics with a healthy, an under-replicated and an offline partition.
pub fn topics() -> Vec<TopicState> {
    let topic = |name: &str, partitions| TopicState {
        name: name.to_owned(),
        id: String::new(),
        internal: false,
        partitions,
    };
    vec![
        topic(
            "a",
            vec![partition(1, &[1, 2, 3], &[]), partition(1, &[1, 2], &[])],
        ),
        topic("b", vec![partition(-1, &[], &[3])]),
    ]
}

pub fn registered_broker(id: i32, fenced: bool) -> RegisteredBroker {
    RegisteredBroker {
        broker: Broker {
            id,
            host: "h".to_owned(),
            port: 9092,
            rack: None,
        },
        fenced,
    }
}
