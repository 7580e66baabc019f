//! A cluster whose nodes and clients authenticate with SCRAM.

use environment_sim::Crash;
use scenarios::{Fixture, Layout, seeds, workload_settings};

const NODES: usize = 3;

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
#[ignore = "slow"]
fn scram_cluster_survives_loss_of_each_node() {
    for seed in seeds(2) {
        let mut fixture = Fixture::with_seed(seed, Layout::Combined(NODES), SCRAM);
        fixture.start_nodes();
        fixture.start_workload(workload_settings(3, NODES, &[]));
        fixture.wait_for_acks(200);
        for victim in 0..NODES {
            fixture.cluster.crash(victim, Crash::Process);
            fixture.wait_for_acks(200);
            fixture.start_node(victim);
            // Run for longer than `connections.max.reauth.ms`.
            fixture.run_for_secs(5);
            fixture.wait_for_acks(200);
        }
        fixture.assert_fully_replicated();
    }
}
