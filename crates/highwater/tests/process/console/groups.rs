//! The group pages, their API routes, offset resets and group deletion.

use std::time::Duration;

use client::{Cluster, Membership, Options};
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::console::harness::{Response, TestCluster, wait_for_text, wait_until};

const RESET_FORM: &str = "reset-offsets?group=billing";
const RESET_API: &str = "groups/reset-offsets";

/// Returns the targets of the links that start with `prefix`.
pub(crate) fn links(page: &Response, prefix: &str) -> Vec<String> {
    let tags = page.tags();
    let targets = tags.iter().filter_map(|tag| tag.attribute("href"));
    targets
        .filter(|it| it.starts_with(prefix))
        .map(str::to_owned)
        .collect()
}

/// Creates a topic with one partition and ten records.
fn create_topic(cluster: &TestCluster, topic: &str) {
    cluster.run(&["topic", "create", topic, "--partitions", "1"]);
    cluster.run_with_input(&["produce", topic], "record\n".repeat(10).as_bytes());
}

fn commit(cluster: &TestCluster, group: &str, topic: &str, offset: &str) {
    cluster.run(&[
        "group",
        "reset-offsets",
        "--topic",
        topic,
        "--to",
        offset,
        "--",
        group,
    ]);
}

/// Starts a cluster in which the group `billing` has read four records of `orders`.
fn start_with_group() -> TestCluster {
    let cluster = TestCluster::start(1, &[]);
    create_topic(&cluster, "orders");
    commit(&cluster, "billing", "orders", "4");
    cluster
}

fn connect(cluster: &TestCluster) -> Cluster {
    let options = Options {
        bootstrap: cluster.bootstrap().to_owned(),
        cluster_id: Default::default(),
        client_id: "<marquee>\u{1b}app".to_owned(),
        timeout: Duration::from_secs(60),
        tls_config: None,
        sasl_credentials: None,
    };
    Cluster::connect(options).expect("a client")
}

fn committed_offset(cluster: &TestCluster, group: &str) -> Value {
    cluster.json(&["group", "describe", "--", group])["offsets"][0]["committed"].clone()
}

/// Replaces the figures that change between two queries with null.
fn mask_times(value: Value) -> Value {
    let mask_field = |(key, value): (String, Value)| {
        let varies = key.ends_with("_seconds") || key.ends_with("_rate") || key == "catch_up";
        (
            key,
            if varies {
                Value::Null
            } else {
                mask_times(value)
            },
        )
    };
    match value {
        Value::Array(items) => items.into_iter().map(mask_times).collect(),
        Value::Object(fields) => fields.into_iter().map(mask_field).collect(),
        other => other,
    }
}

#[test]
fn pages_and_api_show_the_same_lag_as_the_commands() {
    let cluster = TestCluster::start(1, &[]);
    let browser = cluster.browser();
    wait_for_text(&browser, "groups", "No groups yet");
    browser
        .get("api/v1/groups/describe?group=billing")
        .assert_status(404);
    create_topic(&cluster, "orders");
    commit(&cluster, "billing", "orders", "4");
    commit(&cluster, "current", "orders", "latest");

    for (route, command) in [
        ("groups", &["group", "list"][..]),
        (
            "groups/describe?group=billing",
            &["group", "describe", "billing"],
        ),
        (
            "groups/explain?group=current",
            &["group", "explain", "current"],
        ),
    ] {
        assert_eq!(
            mask_times(browser.api(route)),
            mask_times(cluster.json(command)),
            "{route}"
        );
    }
    wait_for_text(&browser, "groups", "billing Empty classic 6 ");
    wait_for_text(&browser, "group?group=billing", "Lag 6 records")
        .assert_text("orders 0 4 10 6")
        .assert_text("by retention.ms");
    wait_for_text(&browser, "group-diagnosis?group=billing", "Behind").assert_text("no members");
}

#[test]
fn list_is_filtered_and_paged() {
    let cluster = start_with_group();
    create_topic(&cluster, "payments");
    commit(&cluster, "billing", "payments", "9");
    for number in 0..51 {
        commit(&cluster, &format!("worker-{number:02}"), "orders", "7");
    }
    let browser = cluster.browser();
    let list = |query: &str| -> Value {
        let groups = browser.api(&format!("groups?{query}"));
        groups
            .as_array()
            .unwrap()
            .iter()
            .map(|it| json!([it["group"], it["lag"]]))
            .collect()
    };
    assert_eq!(list("filter=BILL&state=empty"), json!([["billing", 7]]));
    assert_eq!(list("topic=payments"), json!([["billing", 1]]));
    assert_eq!(list("after=worker-07&limit=1"), json!([["worker-08", 3]]));
    assert_eq!(list("state=Stable"), json!([]));
    browser.get("api/v1/groups?limit=0").assert_status(400);

    let first = wait_for_text(&browser, "groups", "1–50 of 52");
    assert_eq!(links(&first, "group?").len(), 50);
    let last = wait_for_text(&browser, "groups?page=2", "worker-49 Empty classic 3 ");
    assert_eq!(links(&last, "group?").len(), 2);
    wait_for_text(&browser, "groups?topic=missing", "No matching groups");
}

#[test]
fn reset_commits_exactly_the_previewed_offsets() {
    let cluster = start_with_group();
    let browser = cluster.browser();
    browser
        .preview(RESET_FORM, &[("to", "earliest")])
        .assert_text("4 → 0 Reads 4 again");
    let preview = browser
        .preview(RESET_FORM, &[("to", "latest")])
        .assert_text("4 → 10 Skips 6");
    browser.apply(&preview, "wrong").assert_status(400);
    assert_eq!(committed_offset(&cluster, "billing"), 4);
    cluster.run_with_input(&["produce", "orders"], b"after the preview\n");
    browser
        .apply(&preview, "billing")
        .assert_text("Reset the offsets of 1 partition");
    assert_eq!(committed_offset(&cluster, "billing"), 10);

    let preview = browser.preview(RESET_FORM, &[("shift_by", "-2")]);
    for _ in 0..2 {
        browser.apply(&preview, "billing").assert_status(200);
        assert_eq!(committed_offset(&cluster, "billing"), 8);
    }

    let body = json!({"group": "billing", "all_topics": true, "to": "3"});
    let command = [
        "group",
        "reset-offsets",
        "billing",
        "--all-topics",
        "--to=3",
        "--dry-run",
    ];
    assert_eq!(
        browser
            .post_api("groups/reset-offsets?dry_run=true", &body)
            .json(),
        cluster.json(&command)
    );
    assert_eq!(
        browser.post_api(RESET_API, &body).json(),
        json!([{"topic": "orders", "partition": 0, "before": 8, "now": 3}])
    );

    let body = json!({"group": "billing"});
    assert_eq!(
        browser.post_api("groups/delete?dry_run=true", &body).json(),
        cluster.json(&["group", "delete", "billing", "--dry-run"])
    );
    assert_eq!(committed_offset(&cluster, "billing"), 3);
    assert_eq!(
        browser.post_api("groups/delete", &body).json(),
        json!({"deleted": ["billing"]})
    );
    assert_eq!(browser.api("groups"), json!([]));
}

#[test]
fn invalid_reset_and_changes_to_active_group_are_rejected() {
    let cluster = start_with_group();
    let browser = cluster.browser();
    for (field, value, status, message) in [
        ("to", json!("11"), 409, "valid offsets are 0 to 10"),
        ("to", json!("2026-01-31"), 400, "no time zone"),
        ("to", Value::Null, 400, "either a new position or a shift"),
        (
            "shift_by",
            json!(1),
            400,
            "either a new position or a shift",
        ),
        ("topics", json!([]), 400, "all_topics"),
        ("topics", json!(["missing"]), 404, "no such topic"),
        ("partitions", json!([7]), 409, "no partition 7"),
        ("group", json!("typo"), 404, "typo"),
        (
            "group",
            json!("g".repeat(40_000)),
            400,
            "the limit is 32767",
        ),
        ("previewed", json!({}), 400, "previewed"),
    ] {
        let mut body = json!({"group": "billing", "topics": ["orders"], "to": "1"});
        body[field] = value;
        browser
            .post_api(RESET_API, &body)
            .assert_status(status)
            .assert_text(message);
    }
    browser
        .post_api("groups/delete", &json!({}))
        .assert_status(400);
    assert_eq!(committed_offset(&cluster, "billing"), 4);

    let earlier_preview = browser.preview(RESET_FORM, &[("to", "earliest")]);
    let mut consumer = connect(&cluster);
    Membership::join(&mut consumer, "billing", &["orders".to_owned()]).unwrap();
    browser.page(RESET_FORM).assert_text("This group is active");
    for response in [
        browser.apply(&earlier_preview, "billing"),
        browser.preview("delete-group?group=billing", &[]),
    ] {
        response
            .assert_status(409)
            .assert_text("has 1 active member");
    }
    let page = wait_for_text(&browser, "group?group=billing", "Member ID")
        .assert_text(r"<marquee>\u{1b}app");
    assert!(!page.body.contains("<marquee") && !page.body.contains('\u{1b}'));
}

#[test]
fn group_with_unusual_id_can_be_opened_reset_and_deleted() {
    let cluster = TestCluster::start(1, &[]);
    create_topic(&cluster, "orders");
    let browser = cluster.browser();
    for id in [
        "-<marquee a=\"&'#%>",
        "a\r\n\n\u{1b}\u{202e}",
        &"é".repeat(16_000),
        " ",
        "",
    ] {
        commit(&cluster, id, "orders", "4");
        let list = wait_for_text(&browser, "groups", "1 group");
        let url = &links(&list, "group?")[0];
        assert_eq!(
            browser.api(&url.replacen("group", "groups/describe", 1))["group"],
            id
        );
        let page = wait_for_text(&browser, url, "Delete group");
        let reset = browser.preview(&links(&page, "reset-offsets?")[0], &[("to", "7")]);
        browser.apply(&reset, "confirm").assert_status(200);
        let deletion = browser.preview(&links(&page, "delete-group?")[0], &[]);
        assert_eq!(committed_offset(&cluster, id), 7);
        // Applying without following the redirect keeps the empty list out of the cache.
        let form = deletion.apply_form().with(&[("_confirmation", "confirm")]);
        browser.submit(&form).assert_status(303);
        assert_eq!(browser.api("groups"), json!([]));
        for response in [list, page, reset, deletion] {
            assert!(!response.body.contains("<marquee"), "{response}");
            assert!(
                !response.body.contains(['\u{1b}', '\u{202e}']),
                "{response}"
            );
        }
    }
}

#[test]
fn restricted_user_sees_only_permitted_groups_and_no_actions() {
    let cluster = TestCluster::start_secure(1, &[]);
    create_topic(&cluster, "orders");
    commit(&cluster, "billing", "orders", "4");
    commit(&cluster, "payroll", "orders", "4");
    cluster.run(&["acl", "add", "alice", "describe", "group:billing"]);
    cluster.run(&["acl", "add", "alice", "describe", "topic:orders"]);
    cluster.add_user("alice");
    wait_for_text(&cluster.sign_in("admin"), "groups", "payroll");

    let alice = cluster.sign_in("alice");
    assert_eq!(
        links(&wait_for_text(&alice, "groups", "billing"), "group?"),
        ["group?group=billing"]
    );
    let page = wait_for_text(&alice, "group?group=billing", "Lag 6 records");
    assert!(links(&page, "reset-offsets").is_empty() && links(&page, "delete-group").is_empty());
    alice
        .get("api/v1/groups/describe?group=payroll")
        .assert_status(403);
    let reset = json!({"group": "billing", "all_topics": true, "to": "latest"});
    for (route, body) in [
        (RESET_API, reset),
        ("groups/delete", json!({"group": "billing"})),
    ] {
        alice
            .post_api(&format!("{route}?dry_run=true"), &body)
            .assert_status(403);
        alice.post_api(route, &body).assert_status(403);
    }
    assert_eq!(committed_offset(&cluster, "billing"), 4);
}

#[test]
fn offline_coordinator_is_reported_instead_of_an_empty_list() {
    let cluster = TestCluster::start(3, &["offsets.topic.replication.factor=1"]);
    create_topic(&cluster, "orders");
    commit(&cluster, "billing", "orders", "4");
    let browser = cluster.browser();
    let coordinator = browser.api("groups")[0]["coordinator"].as_u64().unwrap();
    cluster.signal_broker(coordinator as usize, Signal::KILL);

    let page = wait_for_text(&browser, "groups", "Some groups may be missing");
    assert!(!page.text().contains("No groups yet"), "{page}");
    browser.get("api/v1/groups").assert_status(503);
    wait_until("the available groups are listed", || {
        browser.get("api/v1/groups?partial=true").json() == json!([])
    });
    wait_for_text(&browser, "group?group=billing", "The group cannot consume");
}

#[test]
fn offset_beyond_log_end_shows_warning() {
    let cluster = start_with_group();
    let mut consumer = connect(&cluster);
    let mut member = Membership::join(&mut consumer, "billing", &["orders".to_owned()]).unwrap();
    let offsets = [("orders".to_owned(), [(0, 11)].into())].into();
    assert!(member.commit(&mut consumer, &offsets).unwrap());
    cluster
        .browser()
        .page("group?group=billing")
        .assert_text("beyond the end of 1 partition");
}
