//! A cluster whose nodes and clients authenticate with SCRAM.

use crate::workload_fixture::WorkloadFixture;
use environment_sim::{Crash, NetworkSettings};

/// All nodes and clients share one user, and reauthenticate every few seconds.
const SCRAM: &str = "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT\n\
                     sasl.enabled.mechanisms=SCRAM-SHA-256\n\
                     sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256\n\
                     sasl.mechanism.controller.protocol=SCRAM-SHA-256\n\
                     connections.max.reauth.ms=3000\n\
                     listener.name.plaintext.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule \
                     required username=\"node\" password=\"secret\";\n\
                     listener.name.controller.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule \
                     required username=\"node\" password=\"secret\";\n";

#[test]
fn scram_cluster_survives_loss_of_each_node() {
    for seed in crate::workload_fixture::seeds(2) {
        let mut fixture = WorkloadFixture::start(seed, NetworkSettings::default(), SCRAM, &[]);
        fixture.wait_for_acks(200, "at the start");
        for victim in 0..crate::workload_fixture::NODES {
            fixture.cluster.crash(victim, Crash::Process);
            fixture.wait_for_acks(200, "without a node");
            fixture.restart(victim);
            // Run for longer than `connections.max.reauth.ms`.
            fixture
                .cluster
                .simulation
                .run_for(std::time::Duration::from_secs(5));
            fixture.wait_for_acks(200, "with all nodes again");
        }
        fixture.finish_without_violations();
    }
}
