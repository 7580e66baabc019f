//! Users with quotas, few ACLs or rejected credentials.

use serde_json::json;

use crate::console::harness::{
    Browser, OPENAPI, TestCluster, wait_for, wait_for_text, wait_until, words,
};

/// Starts a cluster with the topic `orders`, runs `commands` and signs in as `alice`.
fn start(commands: &[&str]) -> (TestCluster, Browser) {
    let cluster = TestCluster::start_secure(1, &[]);
    cluster.run(&words("topic create orders -p 1"));
    for command in commands {
        cluster.run(&words(command));
    }
    cluster.add_user("alice");
    let browser = cluster.sign_in("alice");
    (cluster, browser)
}

#[test]
fn quota_pauses_search_and_tail_without_timeout() {
    let (cluster, alice) = start(&[
        "acl add alice read topic:orders",
        "quota set user:alice consumer_byte_rate=1000",
    ]);
    let mut tail = alice.page("api/v1/records/tail?topic=orders");
    tail.read_until("event: update");
    let input = format!("{}\n", "x".repeat(1000)).repeat(500);
    cluster.run_with_input(
        &words("produce orders --batch-bytes 5000"),
        input.as_bytes(),
    );
    let page = wait_for("the search is not timed out", || {
        Some(alice.api("records?topic=orders&search=y&order=oldest"))
            .filter(|it| it["stop"] != "time_limit")
    });
    assert_eq!(page["stop"], "throttled", "{page}");
    assert!(page["cursor"].is_string());
    tail.read_until("quota");
}

#[test]
fn start_page_reports_hidden_topics() {
    let (cluster, alice) = start(&[
        "topic create hidden",
        "acl add alice describe,describe-configs cluster",
        "acl add alice describe,describe-configs topic:orders",
    ]);
    let note = "only the topics that you may describe";
    wait_for_text(&alice, "./", note);
    let admin = cluster.sign_in("admin");
    wait_until("the note is absent", || {
        !admin.page("./").text().contains(note)
    });
}

#[test]
fn dry_runs_require_topic_permissions() {
    let (_cluster, alice) = start(&[
        "group reset-offsets g --topic orders --to 0",
        "acl add alice read group:g",
        "acl add alice describe topic:orders",
    ]);
    alice
        .preview("reset-offsets?group=g", &[("to", "0")])
        .assert_status(403);
    let record = json!({"topic": "orders", "value": ""});
    alice
        .post_api("records/produce?dry_run=true", &record)
        .assert_status(403);
}

#[test]
fn search_by_removed_user_ends_session() {
    let (cluster, alice) = start(&["acl add alice read topic:orders"]);
    alice.api("records?topic=orders");
    cluster.run(&words("user remove alice --yes"));
    wait_until("the user is removed", || {
        !cluster.run(&words("user list")).contains("alice")
    });
    alice.get("api/v1/records?topic=orders").assert_status(401);
    alice.get(OPENAPI).assert_status(401);
}

#[test]
fn repeating_rejected_token_does_not_block_other_users() {
    let cluster = TestCluster::start_secure(1, &[]);
    let script = cluster
        .browser()
        .with_authorization("Bearer expired".into());
    wait_until("the script is delayed", || {
        script.get(OPENAPI).status == 429
    });
    let admin = cluster
        .browser()
        .with_basic("admin", &cluster.password("admin"));
    admin.get(OPENAPI).assert_status(200);
}

#[test]
fn login_page_links_to_target_of_cross_site_link() {
    let cluster = TestCluster::start_secure(1, &[]);
    let browser = cluster.browser();
    let page = browser
        .request("GET", "login?next=topics")
        .header("sec-fetch-site", "cross-site")
        .header("sec-fetch-mode", "navigate")
        .header("sec-fetch-dest", "document")
        .send();
    assert!(
        page.assert_text("Already signed in?")
            .body
            .contains("href=\"./topics\"")
    );
}
