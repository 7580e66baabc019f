//! The security page, its API routes and changes to ACLs.

use serde_json::{Value, json};

use crate::console::groups::links;
use crate::console::harness::{TestCluster, wait_for, wait_for_text, words};

/// Waits until the broker lists `count` ACLs, and returns them.
#[track_caller]
fn wait_for_acls(cluster: &TestCluster, count: usize) -> Value {
    wait_for("the ACLs are listed", || {
        Some(cluster.json(&["acl", "list"])).filter(|it| it.as_array().map(Vec::len) == Some(count))
    })
}

#[test]
fn cluster_without_security_explains_each_tab() {
    let cluster = TestCluster::start(1, &[]);
    let browser = cluster.browser();
    for (tab, text) in [
        ("acls", "no authorizer"),
        ("access", "no authorizer"),
        ("users", "No SCRAM users"),
        ("quotas", "No quotas"),
        ("certificates", "without TLS"),
    ] {
        let page = wait_for_text(&browser, &format!("security?tab={tab}"), text);
        assert!(links(&page, "add-acls").is_empty());
    }
    let body = json!({"principal": "alice", "resource": "cluster", "operations": ["describe"]});
    browser
        .post_api("acls/add?dry_run=true", &body)
        .assert_status(501);
    assert_eq!(
        browser.get("api/v1/acls").json()["code"],
        "SECURITY_DISABLED"
    );
}

#[test]
fn tabs_and_api_match_the_commands_and_require_permission() {
    let cluster = TestCluster::start_secure(1, &[]);
    cluster.run(&words("acl add alice read topic:ord --prefixed"));
    cluster.run(&words(
        "acl add alice read topic:orders --deny --host 127.0.0.9",
    ));
    for number in 0..10 {
        cluster.run(&words(&format!(
            "acl add app-{number} --producer --consumer --group g topic:t"
        )));
    }
    cluster.run(&words("quota set user:alice producer_byte_rate=2000000"));
    cluster.add_user("bob");
    let admin = cluster.sign_in("admin");
    let bob = cluster.sign_in("bob");
    let check = "principal=alice&operation=read&resource=topic:orders";
    for (route, command) in [
        ("acls", "acl list"),
        ("acls?principal=app-3", "acl list --principal app-3"),
        ("acls?filter=ALI", "acl list --principal alice"),
        (
            "acls?resource=topic:orders",
            "acl list --resource topic:orders",
        ),
        (
            &format!("acls/explain?{check}"),
            "acl explain alice read topic:orders",
        ),
        ("users", "user list"),
        ("quotas", "quota list"),
    ] {
        assert_eq!(admin.api(route), cluster.json(&words(command)), "{route}");
        bob.get(&format!("api/v1/{route}")).assert_status(403);
    }
    for (query, text) in [
        ("page=2", "51–52 of 52"),
        (
            "resource=topic:ordinals",
            "User:alice allow read topic:ord prefix",
        ),
        ("resource=orders", "Invalid resource"),
        (&format!("tab=access&{check}"), "Allowed: allow User:alice"),
        (
            &format!("tab=access&{check}&host=127.0.0.9"),
            "Denied: deny User:alice",
        ),
        (
            &format!("tab=access&{check}&host=laptop"),
            "not an IP address",
        ),
        ("tab=users", "bob SCRAM-SHA-"),
        ("tab=quotas", "user:alice producer_byte_rate 2.0 MB/s"),
    ] {
        let url = format!("security?{query}");
        wait_for_text(&admin, &url, text);
        let denied = wait_for_text(&bob, &url, "client.properties acl add User:bob describe");
        assert!(!denied.text().contains(text) && links(&denied, "add-acls").is_empty());
    }
    let certificate = &bob.api("certificates")[0];
    assert!(certificate["days_left"].as_u64() > Some(0));
    let expiry = views::humanize::timestamp(certificate["expiry_ms"].as_i64().unwrap());
    wait_for_text(
        &bob,
        "security?tab=certificates",
        &format!("Broker 1 {expiry:.10}"),
    );
    let body = json!({"principal": "app-3", "resource": "topic:t", "operations": ["read", "all"]});
    cluster.run(&words("acl add bob describe cluster"));
    let page = wait_for_text(&bob, "security", "53 ACLs");
    assert!(links(&page, "add-acls").is_empty() && links(&page, "remove-acls").is_empty());
    for route in [
        "acls/add",
        "acls/add?dry_run=true",
        "acls/remove",
        "acls/remove?dry_run=true",
    ] {
        bob.post_api(route, &body).assert_status(403);
    }
    wait_for_acls(&cluster, 53);
}

#[test]
fn forms_add_and_remove_exactly_the_previewed_acls() {
    let cluster = TestCluster::start_secure(1, &[]);
    let admin = cluster.sign_in("admin");
    let fields = [
        ("principal", "alice"),
        ("resource", "topic:orders"),
        ("operation", "read"),
        ("operation", "write"),
    ];
    let preview = admin
        .preview("add-acls", &fields)
        .assert_text("User:alice allow write topic:orders Any New")
        .assert_text("client.properties acl add User:alice read,write topic:orders");
    assert_eq!(admin.api("acls"), json!([]));
    admin.apply(&preview, "").assert_text("Added 2 ACLs");
    wait_for_acls(&cluster, 2);
    admin
        .preview("add-acls", &fields)
        .assert_text("Already exists");

    let url = "remove-acls?principal=alice";
    let tags = admin
        .preview(url, &[])
        .assert_text("No ACL is selected")
        .tags();
    let checkboxes = tags
        .iter()
        .filter(|tag| tag.attribute("name") == Some("acl"));
    let selection = Vec::from_iter(checkboxes.map(|tag| ("acl", tag.attribute("value").unwrap())));
    let preview = admin
        .preview(url, &selection)
        .assert_text("2 ACLs will be removed");
    admin.apply(&preview, "").assert_status(400);
    let unusual = format!("group:<marquee>\n\u{1b}{}", "g".repeat(10_000));
    cluster.run(&["acl", "add", "alice", "read", &unusual, "--deny"]);
    wait_for_acls(&cluster, 3);
    admin
        .apply(&preview, "User:alice")
        .assert_text("Removed 2 ACLs");
    assert_eq!(wait_for_acls(&cluster, 1)[0]["resource"], unusual);
    admin
        .apply(&preview, "User:alice")
        .assert_text("no longer exists");

    let page = wait_for_text(&admin, "security", "1 ACL Remove");
    let preview = admin
        .preview(&links(&page, "remove-acls?only")[0], &[])
        .assert_text("can grant access");
    admin
        .apply(&preview, "User:alice")
        .assert_text("Removed 1 ACL");
    wait_for_acls(&cluster, 0);
    for response in [page, preview] {
        assert!(!response.body.contains("<marquee") && !response.body.contains('\u{1b}'));
    }
}

#[test]
fn api_changes_match_the_commands_and_reject_invalid_acls() {
    let cluster = TestCluster::start_secure(1, &[]);
    let admin = cluster.sign_in("admin");
    let body = json!({"principal": "alice", "resource": "topic:t", "consumer": true, "group": "g"});
    for (field, value, message) in [
        ("principal", json!(""), "principal is empty"),
        ("principal", json!("a".repeat(40_000)), "the limit is 32767"),
        ("resource", json!("t"), "invalid resource"),
        ("resource", json!("cluster"), "only to topics"),
        ("operations", json!(["read"]), "either roles or"),
        ("deny", json!(true), "cannot be denied"),
        ("denied", json!(true), "denied"),
        ("group", Value::Null, "specified together"),
        // The broker would still create the two valid ACLs.
        ("group", json!(""), "name is empty"),
        ("host", json!("127.0.0.0/99"), "not a range"),
    ] {
        let mut invalid = body.clone();
        invalid[field] = value;
        for route in ["acls/add?dry_run=true", "acls/add"] {
            admin
                .post_api(route, &invalid)
                .assert_status(400)
                .assert_text(message);
        }
    }
    assert_eq!(
        admin.post_api("acls/add?dry_run=true", &body).json()["dry_run"],
        true
    );
    assert_eq!(admin.api("acls"), json!([]));

    let command = |verb| {
        cluster.json(&words(&format!(
            "acl {verb} alice --consumer topic:t --group g"
        )))
    };
    let added = admin.post_api("acls/add", &body).json();
    wait_for_acls(&cluster, 3);
    assert_eq!(added, command("add"));
    assert_eq!(
        admin.post_api("acls/remove?dry_run=true", &body).json(),
        command("remove --dry-run")
    );
    assert_eq!(
        admin.post_api("acls/remove", &body).json(),
        json!({"removed": 3})
    );
    admin
        .post_api("acls/remove", &body)
        .assert_status(409)
        .assert_text("no such ACL");
}
