//! Size polls from a dedicated controller to brokers that require SASL.

use balancer_core::ObstacleKind;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use scenarios::{Fixture, Layout};

use super::{balancer_status, create_assigned, replicas_on, wait_for_image};

const PROTOCOLS: &str = "listener.security.protocol.map=\
    PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,INTERNAL:SASL_PLAINTEXT\n\
    inter.broker.listener.name=INTERNAL\n";
const CREDENTIALS: &str = "sasl.enabled.mechanisms=PLAIN\n\
    sasl.mechanism.inter.broker.protocol=PLAIN\n\
    listener.name.internal.plain.sasl.jaas.config=\
    org.apache.kafka.common.security.plain.PlainLoginModule required \
    username=\"node\" password=\"secret\" user_node=\"secret\";\n";

/// Drains broker 3. Returns whether it was polled, and whether missing sizes were reported.
fn drain(controller_properties: &str) -> (bool, bool) {
    let mut fixture = Fixture::new(Layout::Separate(2), PROTOCOLS);
    fixture.cluster.configure(0, controller_properties);
    for member in [1, 2] {
        let host = format!("n{}", member + 1);
        let listeners = format!("listeners=PLAINTEXT://{host}:9092,INTERNAL://{host}:9094\n");
        fixture
            .cluster
            .configure(member, &format!("{listeners}{CREDENTIALS}"));
    }
    fixture.start();
    create_assigned(&mut fixture, &[&[3], &[3]]);
    fixture.set_cluster_default("highwater.balancer.mode", "repair");
    fixture.set_cluster_default("highwater.balancer.drain.brokers", "3");
    wait_for_image(&mut fixture, "broker 3 is empty", |image| {
        replicas_on(image, 3) == 0
    });
    let polls = fixture.observations.requests::<DescribeLogDirsRequest>(2);
    let obstacles = balancer_status(&mut fixture).obstacles;
    let is_reported = obstacles
        .iter()
        .any(|it| it.kind == ObstacleKind::SizesUnknown);
    (!polls.is_empty(), is_reported)
}

#[test]
fn dedicated_controller_authenticates_to_read_sizes() {
    let properties = format!("highwater.balancer.mode=advise\n{CREDENTIALS}");
    assert_eq!(drain(&properties), (true, false));
}

#[test]
fn controller_without_credentials_drains_by_counts_and_reports_it() {
    assert_eq!(drain(""), (false, true));
}
