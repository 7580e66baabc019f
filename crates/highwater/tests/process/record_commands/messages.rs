//! Tests of the errors and warnings of related commands.

use super::*;

#[test]
fn unknown_topic_or_group_is_never_created_silently() {
    let broker = TestBroker::start();
    broker.assert_fails(
        "produce odrers --no-create",
        "x\n",
        REJECTED,
        "no such topic",
    );
    assert!(!broker.run("topic list").contains("odrers"));
    let stderr_of = |arguments| broker.run_successfully(arguments, "").1;
    assert!(stderr_of("produce odrers").contains("warning: topic odrers did not exist"));
    assert_eq!(stderr_of("produce odrers"), "");

    let reset = "group reset-offsets biling --topic odrers --to latest";
    broker.assert_fails(&format!("{reset} --no-create"), "", REJECTED, "biling");
    assert!(!broker.run("group list").contains("biling"));
    assert!(stderr_of(reset).contains("warning: group \"biling\" did not exist"));
    assert_eq!(stderr_of(reset), "");
    assert!(stderr_of("consume odrers -g new -e").contains("warning: group \"new\" does not"));
    assert_eq!(stderr_of("consume odrers -g new -e"), "");
}

#[test]
fn topic_creation_without_describe_configs_reports_only_known_numbers() {
    let broker = TestBroker::start_with(
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
         allow.everyone.if.no.acl.found=true",
    );
    broker.run("acl add ANONYMOUS create topic:pay- --prefixed");
    // The broker may apply the ACL after the controller has responded.
    wait_until("the ACL is listed", || {
        broker.run("acl list").contains("pay-")
    });
    assert_eq!(
        broker.run("topic create pay-in -p 2"),
        "topic pay-in created: 2 partitions\n"
    );
    let created = broker.run("topic create pay-out -o json");
    let created: Value = serde_json::from_str(&created).expect("JSON");
    assert_eq!(created["partitions"], -1);
    assert_eq!(created["replication_factor"], -1);
}

#[test]
fn reassignment_dry_run_rejects_unregistered_broker() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 1");
    let reassign = "topic reassign orders-0 --replicas 1,9 --dry-run";
    broker.assert_fails(reassign, "", REJECTED, "broker 9, which is not registered");
}

#[test]
fn health_names_topics_with_one_replica() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 1");
    let report = broker.run_with_input("cluster health", "").stdout;
    let report = String::from_utf8_lossy(&report);
    assert!(
        report.contains("Topics with only one replica: orders\n"),
        "{report}"
    );
}

#[test]
fn explain_rejects_topic_with_several_partitions() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 2");
    broker.assert_fails("explain orders", "", REJECTED, "specify one");
}

#[test]
fn raising_cluster_min_isr_warns_of_lower_overrides() {
    let broker = TestBroker::start();
    let raise = || {
        broker
            .run_successfully("config set brokers min.insync.replicas=2", "")
            .1
    };
    broker.run("topic create inherits");
    assert_eq!(raise(), "");
    broker.run("topic create orders --config min.insync.replicas=1");
    assert!(raise().contains("still have a lower value: orders. "));
    let dry_run = "config set brokers min.insync.replicas=3 --dry-run";
    let (_, warning) = broker.run_successfully(dry_run, "");
    assert!(warning.contains("lower value: orders. "), "{warning}");
}

#[test]
fn broker_warns_if_stored_min_isr_overrides_its_file() {
    let mut broker = TestBroker::start_with("min.insync.replicas=2");
    broker.run("config set brokers min.insync.replicas=1");
    broker.0.kill();
    broker.0.restart();
    broker
        .0
        .wait_for("min.insync.replicas=1 overrides the value 2");
}
