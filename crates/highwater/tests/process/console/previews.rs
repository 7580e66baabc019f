//! Previews and dry runs report the real effect of a change.

use serde_json::{Value, json};

use crate::console::harness::{Browser, TestCluster, wait_for_text, wait_until, words};

/// Starts a cluster with three records in the topic `orders`.
fn start() -> (TestCluster, Browser) {
    let cluster = TestCluster::start(1, &[]);
    cluster.run(&words("topic create orders -p 1"));
    cluster.run_with_input(&words("produce orders"), b"a\nb\nc\n");
    let browser = cluster.browser();
    (cluster, browser)
}

#[test]
fn oversized_lists_are_rejected() {
    let (_cluster, browser) = start();
    let names: Vec<String> = (0..1001).map(|it| it.to_string()).collect();
    let settings: Value = names.iter().map(|it| (it.clone(), "")).collect();
    for (path, body) in [
        ("topics/create", json!({"topic": "a", "settings": settings})),
        (
            "groups/reset-offsets",
            json!({"group": "a", "topics": names, "to": "0"}),
        ),
    ] {
        browser
            .post_api(path, &body)
            .assert_status(400)
            .assert_text("the limit is 1000");
    }
}

#[test]
fn produce_dry_run_predicts_outcome() {
    let (cluster, browser) = start();
    cluster.run(&words(
        "topic create table -c cleanup.policy=compact -c max.message.bytes=200",
    ));
    cluster.run(&words("group reset-offsets g --topic orders --to 0"));
    let dry_run = |body: &Value| browser.post_api("records/produce?dry_run=true", body);
    let long = "x".repeat(250);
    for (body, reason) in [
        (json!({"topic": "table", "value": ""}), "requires a key"),
        (
            json!({"topic": "table", "key": "k", "value": long}),
            "max.message.bytes",
        ),
        (
            json!({"topic": "__consumer_offsets", "value": ""}),
            "internal",
        ),
        (json!({"topic": long, "value": ""}), "1 to 249 bytes"),
    ] {
        dry_run(&body).assert_status(400).assert_text(reason);
    }
    let body = json!({"topic": "table", "key": "k", "value": "v"});
    assert_eq!(
        dry_run(&body).json(),
        browser.post_api("records/produce", &body).json()
    );
}

#[test]
fn raising_min_isr_shows_warning() {
    let (_cluster, browser) = start();
    let form = "change-topic-setting?topic=orders&key=min.insync.replicas";
    browser
        .preview(form, &[("value", "2")])
        .assert_text("acks=all");
}

#[test]
fn reset_is_rejected_if_group_committed_after_preview() {
    let (cluster, browser) = start();
    cluster.run(&words("group reset-offsets g --topic orders --to 0"));
    let preview = browser.preview("reset-offsets?group=g", &[("shift_by", "1")]);
    cluster.run(&words("group reset-offsets g --topic orders --to 3 --yes"));
    browser
        .apply(&preview, "g")
        .assert_status(409)
        .assert_text("since the preview");
    assert_eq!(
        browser.api("groups/describe?group=g")["offsets"][0]["committed"],
        3
    );
}

#[test]
fn reassignment_is_rejected_if_topic_was_recreated() {
    let (cluster, browser) = start();
    let preview = browser.preview("reassign?topic=orders", &[]);
    cluster.run(&words("topic delete orders --yes"));
    wait_until("the topic is deleted", || {
        browser.api("topics") == json!([])
    });
    cluster.run_with_input(&words("produce orders"), b"a");
    browser
        .apply(&preview, "")
        .assert_status(409)
        .assert_text("since the preview");
}

#[test]
fn too_few_brokers_error_names_no_options() {
    let (_cluster, browser) = start();
    let body = json!({"topic": "orders", "brokers": [1], "replication_factor": 2});
    let response = browser
        .post_api("reassignments/start", &body)
        .assert_text("cannot place 2");
    assert!(!response.body.contains("--"), "{response}");
}

#[test]
fn first_and_last_acl_of_open_resource_show_warning() {
    let cluster = TestCluster::start_secure(1, &["allow.everyone.if.no.acl.found=true"]);
    let browser = cluster.sign_in("admin");
    let add = |resource| {
        browser.preview(
            "add-acls",
            &[
                ("principal", "bob"),
                ("resource", resource),
                ("operation", "read"),
            ],
        )
    };
    add("topic:orders").assert_text("All other users lose access to topic:orders");
    cluster.run(&words("acl add alice read topic:ord --prefixed"));
    let tags = wait_for_text(&browser, "remove-acls", "alice").tags();
    assert!(!add("topic:orders").text().contains("lose access"));
    let checkbox = tags.iter().find(|it| it.attribute("name") == Some("acl"));
    let id = checkbox.unwrap().attribute("value").unwrap();
    browser
        .preview("remove-acls", &[("acl", id)])
        .assert_text("All users gain full access");
}

#[test]
fn form_that_is_too_large_to_confirm_is_rejected_and_not_echoed() {
    let (_cluster, browser) = start();
    let response = browser.preview("produce?topic=orders", &[("value", &"\"".repeat(500_000))]);
    assert!(response.assert_status(413).body.len() < 100_000);
}
