//! The topic and settings pages, their changes and their API routes.

use rustix::process::Signal;
use serde_json::{Value, json};

use crate::console::harness::{Browser, TestCluster, wait_for_page, wait_until, words};
use crate::polling::wait_for_logs;

const TOPIC_PAGE: &str = "topic?topic=orders";
const DATA_LOSS: &str = "can delete data";

#[track_caller]
fn post(browser: &Browser, target: &str, body: &Value) -> Value {
    browser.post_api(target, body).assert_status(200).json()
}

fn first_partition(cluster: &TestCluster) -> Value {
    cluster.json(&words("topic describe orders"))[0]["partitions"][0].take()
}

fn create_orders(cluster: &TestCluster, options: &str) {
    cluster.run(&words(&format!("topic create orders {options}")));
}

#[test]
fn topic_is_created_extended_and_deleted_only_after_confirmation() {
    let cluster = TestCluster::start(1, &[]);
    let browser = cluster.browser();
    let list = || cluster.json(&words("topic list"));
    wait_for_page(&browser, "topics", &["No topics"]);
    wait_for_page(&browser, TOPIC_PAGE, &["no such topic"]).assert_status(404);
    let fields = [
        ("topic", "orders"),
        ("partitions", "1"),
        ("settings", "retention.ms = 7200000\r\n"),
    ];
    let preview = browser
        .preview("create-topic", &fields)
        .assert_text("7200000 (2h00m)");
    assert_eq!(list(), json!([]));
    browser
        .apply(&preview, "")
        .assert_text("Created topic orders");
    cluster.run_with_input(&words("produce orders"), b"a\nb\nc\n");
    wait_for_page(
        &browser,
        TOPIC_PAGE,
        &[
            "Records 3 ",
            "7200000 (2h00m) topic",
            "Partition 0 good 1 1 0 3",
        ],
    );
    wait_for_page(
        &browser,
        "topics?filter=ORD",
        &["orders good 1 1", " bytes"],
    );
    wait_for_page(&browser, "topics?filter=x", &["No topic matches"]);

    let preview = browser.preview("add-partitions?topic=orders", &[("partitions", "52")]);
    assert_eq!(list()[0]["partitions"], 1);
    browser.apply(&preview.assert_text("1 → 52"), "");
    let page = wait_for_page(&browser, "topic?topic=orders&page=2", &["51–52 of 52"]);
    wait_for_logs(cluster.command(&[]), "orders");
    assert!(
        page.body
            .contains("partition?topic=orders&amp;partition=51")
    );

    let preview = browser
        .preview("delete-topic?topic=orders", &[])
        .assert_text("52 partitions with 3 records");
    browser.apply(&preview, "order").assert_status(400);
    cluster.run(&words("topic delete orders --yes"));
    wait_until("the topic is deleted", || list() == json!([]));
    create_orders(&cluster, "-p 1");
    browser
        .apply(&preview, "orders")
        .assert_status(409)
        .assert_text("recreated");
    let preview = browser.preview("delete-topic?topic=orders", &[]);
    browser
        .apply(&preview, "orders")
        .assert_text("Deleted topic orders");
    wait_until("the topic is deleted", || list() == json!([]));
}

#[test]
fn api_matches_command_output_and_rejects_invalid_changes() {
    let cluster = TestCluster::start(1, &[]);
    let browser = cluster.browser();
    create_orders(&cluster, "-p 2 -c retention.ms=5000");
    let before = browser.api("topics");
    let set = json!({"topic": "orders", "settings": {"retention.ms": "1"}});
    let reset = json!({"settings": {"log.retention.ms": null}});
    for (path, body, command) in [
        ("topics/create", json!({"topic": "a"}), "topic create a"),
        (
            "topics/delete",
            json!({"topic": "orders"}),
            "topic delete orders",
        ),
        (
            "topics/add-partitions",
            json!({"topic": "orders", "partitions": 3}),
            "topic alter-partitions orders 3",
        ),
        (
            "topics/settings/change",
            set,
            "config set topic orders retention.ms=1",
        ),
        (
            "brokers/settings/change",
            reset,
            "config delete brokers log.retention.ms",
        ),
    ] {
        let expected = cluster.json(&words(&format!("{command} --dry-run")));
        assert_eq!(
            post(&browser, &format!("{path}?dry_run=true"), &body),
            expected
        );
    }
    assert_eq!(browser.api("topics"), before);
    for (path, command) in [
        ("topics", "topic list"),
        ("topics/describe?topic=orders", "topic describe orders"),
        (
            "topics/describe?unavailable=true",
            "topic describe --unavailable",
        ),
        ("topics/settings?topic=orders", "topic config orders"),
        (
            "brokers/settings?broker=1&all=true&explain=true",
            "config describe broker 1 --all --explain",
        ),
        ("brokers/settings", "config describe brokers"),
        ("reassignments", "topic reassign --list"),
    ] {
        assert_eq!(browser.api(path), cluster.json(&words(command)), "{path}");
    }
    let plan = |topic: &str, partition: i32, replicas: &[i32]| {
        let entry = json!({"topic": topic, "partition": partition, "replicas": replicas});
        json!({"topic": "orders", "plan": {"version": 1, "partitions": [entry]}})
    };
    let long = "x".repeat(40_000);
    for (path, body, message) in [
        ("topics/create", json!({"topic": long}), "1 to 249 bytes"),
        (
            "topics/create",
            json!({"topic": "a", "settings": {"a": long}}),
            "limit is 32767",
        ),
        (
            "brokers/settings/change",
            json!({"settings": {}}),
            "has 0 settings",
        ),
        (
            "reassignments/start",
            json!({"topic": "orders"}),
            "no broker",
        ),
        (
            "reassignments/start",
            plan("other", 0, &[1]),
            "another topic",
        ),
        (
            "reassignments/start",
            plan("orders", 2, &[1]),
            "no partition 2",
        ),
        ("reassignments/start", plan("orders", 0, &[1, 1]), "twice"),
        (
            "reassignments/start",
            plan("orders", 0, &[9]),
            "not registered",
        ),
    ] {
        let response = browser.post_api(path, &body).assert_text(message);
        assert!(matches!(response.status, 400 | 409), "{response}");
    }
}

#[test]
fn setting_preview_reports_data_loss_and_hides_secrets() {
    let cluster = TestCluster::start(1, &["log.retention.hours=2"]);
    let browser = cluster.browser();
    create_orders(&cluster, "-p 1");
    let form = "change-topic-setting?topic=orders&key=retention.ms";
    let raise = browser
        .preview(form, &[("value", "-1")])
        .assert_text("7200000 (2h00m) → -1");
    assert!(!raise.text().contains(DATA_LOSS));
    assert_eq!(
        browser.page(form).form(form).field("value"),
        Some("7200000")
    );
    browser.apply(&raise, "");
    wait_for_page(&browser, TOPIC_PAGE, &["retention.ms -1 (unlimited) topic"]);
    let reset = browser
        .preview(form, &[("reset", "true")])
        .assert_text("→ 7200000")
        .assert_text(DATA_LOSS);
    browser.apply(&reset, "").assert_status(400);
    browser.apply(&reset, "orders");
    wait_for_page(
        &browser,
        TOPIC_PAGE,
        &["retention.ms 7200000 (2h00m) broker file"],
    );

    let form = "change-broker-setting?key=log.retention.ms";
    let lower = browser
        .preview(form, &[("value", "900")])
        .assert_text(DATA_LOSS);
    browser.apply(&lower, "all brokers");
    wait_for_page(&browser, "broker", &["log.retention.ms 900 all brokers"]);
    browser
        .preview(form, &[("value", "901")])
        .assert_text("900 → 901");
    let raise = browser
        .preview(form, &[("broker", "1"), ("value", "950")])
        .assert_text("900 → 950");
    browser.apply(&raise, "");
    wait_for_page(
        &browser,
        "broker?broker=1",
        &["log.retention.ms 950 broker (live)"],
    );

    let fields = [
        ("key", "listener.name.a.ssl.key.password"),
        ("value", "hunter2"),
    ];
    let rejected = browser
        .preview(form, &fields)
        .assert_status(400)
        .assert_text("secret");
    assert!(!rejected.body.contains("hunter2"));
    let body = json!({"broker": 1, "settings": {"plugin.token": "hunter2"}});
    let outcome = post(&browser, "brokers/settings/change", &body);
    assert_eq!(outcome["changed"], json!(["plugin.token=(hidden)"]));
    let page = wait_for_page(&browser, "broker?broker=1", &["plugin.token (hidden)"]);
    assert!(!page.body.contains("hunter2"));
}

#[test]
fn reassignment_applies_previewed_plan_and_can_be_cancelled() {
    let cluster = TestCluster::start(3, &["highwater.balancer.bytes.per.second=1000"]);
    let browser = cluster.browser();
    create_orders(&cluster, "-p 1 -r 1");
    let wait_for_replica = |broker: i32| {
        wait_until("the replica has moved", || {
            first_partition(&cluster)["replicas"] == json!([broker])
        });
    };
    let move_to = |broker: i32| {
        post(
            &browser,
            "reassignments/start",
            &json!({"topic": "orders", "brokers": [broker]}),
        );
        wait_for_replica(broker);
    };
    let form = "reassign?topic=orders";
    move_to(1);
    let preview = browser
        .preview(form, &[("brokers", "2"), ("brokers", "3")])
        .assert_text("1 → 2");
    assert_eq!(first_partition(&cluster)["replicas"], json!([1]));
    // A new plan would leave the replica on broker 3.
    move_to(3);
    browser
        .apply(&preview, "")
        .assert_text("Started moving 1 partition");
    wait_for_replica(2);

    let records = format!("{}\n", "x".repeat(500_000)).repeat(8);
    cluster.run_with_input(&words("produce orders"), records.as_bytes());
    browser
        .preview(form, &[("replication_factor", "3")])
        .assert_text("Data to copy 8.0 MB");
    let plan = post(
        &browser,
        "reassignments/start?dry_run=true",
        &json!({"topic": "orders", "brokers": [1]}),
    );
    assert_eq!(
        plan,
        cluster.json(&words("topic reassign orders --brokers 1 --dry-run"))
    );
    let started = post(
        &browser,
        "reassignments/start",
        &json!({"topic": "orders", "plan": plan}),
    );
    assert_eq!(started["plan"], plan);
    wait_for_page(&browser, TOPIC_PAGE, &["Reassignments", "1 copying", " %"]);
    let preview = browser
        .preview("cancel-reassignment?topic=orders", &[])
        .assert_text("orders-0 2 1");
    assert_eq!(
        browser.api("reassignments?topic=orders")[0]["adding"],
        json!([1])
    );
    browser.apply(&preview, "").assert_text("Cancelled 1 move");
    wait_for_replica(2);

    // The incomplete copy on broker 1 must not be shown as the partition's size.
    cluster.run(&words("topic reassign orders --replicas 1"));
    cluster.signal_broker(2, Signal::KILL);
    wait_for_page(
        &browser,
        TOPIC_PAGE,
        &[
            "Unavailable",
            "Records – ",
            "Partition 0 offline none 1 copying 2 offline – – –",
        ],
    );
    wait_for_page(
        &browser,
        "topics?unhealthy=true",
        &["orders 1 without a leader"],
    );
}

#[test]
fn topic_page_offers_only_authorized_actions() {
    let cluster = TestCluster::start_secure(1, &[]);
    create_orders(&cluster, "-p 1");
    cluster.add_user("alice");
    cluster.run(&words("acl add alice read topic:orders"));
    let (alice, admin) = (cluster.sign_in("alice"), cluster.sign_in("admin"));
    let texts = [
        "Records Consumers",
        "Records 0 ",
        "tolerated Unknown",
        "Sizes require DESCRIBE",
    ];
    let restricted = wait_for_page(&alice, TOPIC_PAGE, &texts);
    for form in [
        "delete-topic?",
        "add-partitions?",
        "reassign?",
        "change-topic-setting?",
    ] {
        wait_until(form, || admin.get(TOPIC_PAGE).body.contains(form));
        assert!(!restricted.body.contains(form), "{form}");
    }
    for form in ["delete-topic", "reassign", "cancel-reassignment"] {
        alice
            .preview(&format!("{form}?topic=orders"), &[])
            .assert_status(403);
    }
}
