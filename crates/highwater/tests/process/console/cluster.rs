//! The start page, the partition page, the maintenance page and their API routes.

use rustix::process::Signal;
use serde_json::{Value, json};

use crate::console::harness::{Browser, TestCluster, wait_for, wait_for_text, wait_until, words};

const PARTITION: &str = "partition?topic=orders&partition=0";

fn start_with_topic() -> (TestCluster, Browser) {
    let cluster = TestCluster::start(3, &["broker.rack=<east>", "min.insync.replicas=2"]);
    cluster.run(&words(
        "topic create orders --partitions 3 --replication-factor 3",
    ));
    let browser = cluster.browser();
    wait_for_text(
        &browser,
        "./",
        "Healthy 3 of 3 brokers live Writes can survive 1 failure",
    );
    (cluster, browser)
}

/// Waits until the map shows a leader other than `broker` for every partition.
#[track_caller]
fn wait_for_failover(browser: &Browser, broker: &str) {
    wait_until("the map shows the failover", || {
        let tags = browser.get("cluster-map").tags();
        let leaders = tags.iter().filter_map(|tag| tag.attribute("data-leader"));
        leaders.filter(|id| ![broker, "-1"].contains(id)).count() == 3
    });
}

/// Clears the values that change between two queries.
fn without_volatile_values(mut value: Value) -> Value {
    for (list, keys) in [
        ("/quorum/replicas", &["caught_up"][..]),
        ("/directories", &["free_bytes", "used_percent"]),
    ] {
        let items = value.pointer_mut(list).and_then(Value::as_array_mut);
        for item in items.into_iter().flatten() {
            for key in keys {
                item[key].take();
            }
        }
    }
    value
}

#[test]
fn api_matches_commands_and_rejects_invalid_input() {
    let (cluster, browser) = start_with_topic();
    for (route, command) in [
        ("cluster", "cluster describe"),
        ("cluster/health", "cluster health"),
        ("cluster/sizes", "cluster sizes"),
        ("cluster/balancer", "cluster balance --status"),
        ("cluster/can-stop?nodes=1", "cluster can-stop 1"),
        ("cluster/can-stop?rack=%3Ceast%3E", "cluster can-stop 1,2,3"),
        (PARTITION, "explain orders-0"),
    ] {
        wait_until(route, || {
            let expected = without_volatile_values(cluster.json(&words(command)));
            without_volatile_values(browser.api(route)) == expected
        });
    }
    for (route, status, message) in [
        ("cluster/can-stop", 400, "no node is selected"),
        ("cluster/can-stop?nodes=1,x", 400, "is not a node ID"),
        ("cluster/can-stop?nodes=9", 400, "with ID 9"),
        ("cluster/can-stop?nodes=1&rack=west", 400, "no broker is in"),
        ("cluster/map?page=-1", 400, "for page"),
        ("partition?topic=missing&partition=0", 404, "no such topic"),
        ("partition?topic=orders&partition=3", 404, "no partition 3"),
    ] {
        let response = browser.get(&format!("api/v1/{route}"));
        response.assert_status(status).assert_text(message);
    }
    assert_eq!(
        browser.api("cluster/map?topic=missing")["partitions"],
        json!([])
    );

    wait_for_text(&browser, "cluster-map", "<east>");
    wait_for_text(&browser, "maintenance?nodes=1", "Node 1 can stop");
    wait_for_text(
        &browser,
        "maintenance?nodes=1&nodes=2",
        "Nodes 1 and 2 cannot stop",
    );
    wait_for_text(&browser, "maintenance", "mode full");
    wait_until("the chart shows a positive rate", || {
        cluster.run_with_input(&["produce", "orders"], &b"record\n".repeat(100));
        let text = browser.get("./").text();
        let rate = text.split("Records written ").nth(1).unwrap_or_default();
        rate.starts_with(|digit| ('1'..='9').contains(&digit))
    });
}

#[test]
fn pages_follow_killed_restarted_and_hung_brokers() {
    let (mut cluster, browser) = start_with_topic();
    cluster.signal_broker(1, Signal::KILL);
    wait_for_failover(&browser, "1");
    wait_for_text(
        &browser,
        "./",
        "Unhealthy 2 of 3 brokers live Writes can survive 0 failures",
    );
    wait_for_text(&browser, PARTITION, "Replica 1 is not in sync");
    wait_for_text(&browser, "maintenance?nodes=2", "Node 2 cannot stop");
    assert_eq!(
        browser.api("cluster/map")["partitions"][0]["replicas"]["1"],
        "offline"
    );

    cluster.process.press_enter();
    wait_for_text(&browser, "./", "Healthy 3 of 3 brokers live");
    wait_until("the restarted broker reports its disk", || {
        browser.api("cluster/sizes")["warnings"] == json!([])
    });

    cluster.signal_broker(2, Signal::STOP);
    wait_for_failover(&browser, "2");

    // Without a majority, the metadata still lists broker 3 as a live leader.
    cluster.signal_broker(2, Signal::KILL);
    cluster.signal_broker(3, Signal::KILL);
    wait_for_text(
        &browser,
        "./",
        "live brokers unknown Writes – tolerance unknown",
    );
    wait_for_text(&browser, "topics", "No response from broker");
    let page = wait_for_text(&browser, "topic?topic=orders", "No response from broker");
    assert!(!page.text().contains("for writes;"), "{page}");
}

#[test]
fn user_without_acls_sees_no_topics_and_no_positive_verdict() {
    let cluster = TestCluster::start_secure(1, &[]);
    cluster.run(&words("topic create orders"));
    cluster.add_user("guest");
    wait_for_text(&cluster.sign_in("admin"), "./", "orders");
    let browser = cluster.sign_in("guest");
    let page = wait_for("the findings", || {
        Some(browser.get("./")).filter(|it| it.text().contains("allow DESCRIBE"))
    });
    assert!(!page.assert_text("Health Unknown").body.contains("orders"));
    wait_for_text(&browser, "maintenance?nodes=1", "Cannot determine whether");
    for route in [PARTITION, "cluster/sizes", "cluster/can-stop?nodes=1"] {
        browser.get(&format!("api/v1/{route}")).assert_status(403);
    }
}
