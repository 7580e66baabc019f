//! Defences against other sites, sessions, and resource limits. `matrix` repeats the checks that
//! depend on the route for every route.

use std::io::{Read as _, Write as _};
use std::net::Ipv4Addr;

use rustix::process::Signal;
use serde_json::json;

use crate::console::harness::{OPENAPI, TestCluster, password, wait_for, wait_until};

const TAIL: &str = "api/v1/records/tail?topic=orders";

#[test]
fn unknown_host_and_foreign_origin_are_rejected() {
    let cluster = TestCluster::start(1, &[]);
    let browser = cluster.browser();
    let request = || browser.request("GET", OPENAPI);
    for host in ["localhost", "LOCALHOST:1", "127.0.0.1", "[::1]:9080"] {
        request().header("host", host).send().assert_status(200);
    }
    for host in [
        "",
        "a.example",
        "localhost.example",
        "127.0.0.1.example",
        "a@localhost",
        "0.0.0.0",
    ] {
        let request = request()
            .header("host", host)
            .header("x-forwarded-host", "localhost");
        request.send().assert_status(421);
    }
    request().without_header("host").send().assert_status(421);

    let other_scheme = browser.origin.replace("http", "https");
    let longer = format!("{}.example", browser.origin);
    for origin in [
        "",
        "null",
        "http://127.0.0.1:1",
        "http://ü.example",
        &other_scheme,
        &longer,
    ] {
        request().header("origin", origin).send().assert_status(403);
    }
    for (destination, status) in [("script", 403), ("iframe", 403), ("document", 200)] {
        let request = request().header("sec-fetch-site", "cross-site");
        request
            .header("sec-fetch-dest", destination)
            .send()
            .assert_status(status);
    }
    for method in ["GET", "OPTIONS", "PUT", "DELETE"] {
        browser
            .request(method, "api/v1/topics/create?topic=a")
            .send()
            .assert_status(405);
    }
}

#[test]
fn oversized_or_malformed_request_is_rejected() {
    let cluster = TestCluster::start(1, &[]);
    let browser = cluster.browser();
    for (length, status) in [(7 << 10, 200), (9 << 10, 431)] {
        let request = browser
            .request("GET", OPENAPI)
            .header("padding", &"a".repeat(length));
        request.send().assert_status(status);
    }
    let post = |body: &str| {
        browser
            .request("POST", "api/v1/topics/create")
            .body("application/json", body)
    };
    let response = post("")
        .header("content-length", "2097153")
        .send()
        .assert_status(413);
    response.assert_text("2097153 bytes, and the limit is 2097152");
    let chunked = post(&format!("200001\r\n{}\r\n0\r\n\r\n", " ".repeat(0x20_0001)));
    let chunked = chunked
        .without_header("content-length")
        .header("transfer-encoding", "chunked");
    chunked.send().assert_status(413);
    let nested = format!(
        "{{\"topic\":{}{}}}",
        "[".repeat(100_000),
        "]".repeat(100_000)
    );
    for body in [
        "",
        "{",
        "[]",
        "{}",
        r#"{"topic":"orders","dry_run":true}"#,
        &nested,
    ] {
        post(body).send().assert_status(400);
    }
    for query in ["dryrun=true", "dry_run=yes", "dry_run=true&dry_run=false"] {
        browser
            .post_api(
                &format!("topics/create?{query}"),
                &json!({"topic": "orders"}),
            )
            .assert_status(400);
    }
    assert!(!cluster.run(&["topic", "list"]).contains("orders"));
}

#[test]
fn idle_connections_are_closed_and_do_not_displace_users() {
    let cluster = TestCluster::start(1, &[]);
    cluster.run(&["topic", "create", "orders"]);
    let browser = cluster.browser();
    let mut tail = browser.page(TAIL);
    let mut idle: Vec<_> = (0..100).map(|_| browser.connect_tcp()).collect();
    idle[99].write_all(b"GET / HTTP/1.1\r\n").unwrap();
    browser.page(OPENAPI);
    for mut connection in idle {
        connection
            .read_to_end(&mut Vec::new())
            .expect("closed by the console");
    }
    cluster.run_with_input(&["produce", "orders"], b"still-open");
    tail.read_until("still-open");
}

#[test]
fn paused_downloads_do_not_block_searches() {
    let cluster = TestCluster::start(1, &[]);
    // Escaping doubles the size, so that the export exceeds the socket buffers.
    let input = format!("{}\n", "\"".repeat(500_000)).repeat(8);
    cluster.run_with_input(&["produce", "orders"], input.as_bytes());
    let browser = cluster.browser();
    let _paused = [(); 2].map(|()| {
        let (mut stream, mut status) = (browser.connect_tcp(), [0; 12]);
        let line = "GET /api/v1/records/export?topic=orders HTTP/1.1";
        write!(stream, "{line}\r\nhost: {}\r\n\r\n", browser.address).unwrap();
        stream.read_exact(&mut status).unwrap();
        assert_eq!(&status, b"HTTP/1.1 200");
        stream
    });
    browser.api("records?topic=orders&limit=1");
}

#[test]
fn stream_limit_applies_until_a_client_disconnects() {
    let cluster = TestCluster::start(1, &[]);
    cluster.run(&["topic", "create", "orders"]);
    let browser = cluster.browser();
    let mut streams: Vec<_> = (0..16).map(|_| browser.page(TAIL)).collect();
    browser
        .get(TAIL)
        .assert_status(429)
        .assert_text("limit of 16");
    browser.api("topics");
    streams.pop();
    wait_until("a stream is available", || browser.get(TAIL).status == 200);
}

#[test]
fn login_requires_origin_and_token_and_replaces_cookie() {
    let cluster = TestCluster::start_secure(1, &[]);
    let (browser, password) = (cluster.browser(), cluster.password("admin"));
    let form = browser.follow(browser.get("topics?filter=a")).form("login");
    let form = form.with(&[("user", "admin"), ("password", &password)]);
    for request in [
        browser.form_request(&form).without_header("origin"),
        browser
            .form_request(&form)
            .header("origin", "http://other.example"),
        browser.form_request(&form.clone().without("_token")),
    ] {
        assert!(!request.send().assert_status(403).body.contains(&password));
    }
    browser.page(&format!("login?user=admin&password={password}"));
    assert_eq!(browser.cookies(), "");

    let response = browser.submit(&form);
    assert_eq!(response.header("location"), Some("./topics?filter=a"));
    let cookie = response.header("set-cookie").unwrap();
    assert!(
        cookie.contains("; HttpOnly") && cookie.contains("; SameSite=Strict"),
        "{cookie}"
    );
    let first = browser.cookies();
    assert_eq!(
        first.split_once('=').unwrap().1.len(),
        256_usize.div_ceil(6)
    );

    let response = browser.submit(&form.with(&[("next", "//other.example")]));
    assert_eq!(response.header("location"), Some("./"));
    browser.page(OPENAPI);
    browser
        .request("GET", OPENAPI)
        .header("cookie", &first)
        .send()
        .assert_status(401);
}

#[test]
fn logout_ends_only_its_session_and_streams() {
    let cluster = TestCluster::start_secure(1, &[]);
    cluster.run(&["topic", "create", "orders"]);
    let (browser, other) = (cluster.sign_in("admin"), cluster.sign_in("admin"));
    let (cookie, mut tail) = (browser.cookies(), browser.page(TAIL));
    browser.get("logout").assert_status(405);
    browser
        .submit(&other.page("topics").form("logout"))
        .assert_status(403);
    browser
        .submit(&browser.page("topics").form("logout"))
        .assert_status(303);
    assert_eq!(browser.cookies(), "");
    browser
        .request("GET", OPENAPI)
        .header("cookie", &cookie)
        .send()
        .assert_status(401);
    cluster.run_with_input(&["produce", "orders"], b"after-logout");
    tail.read_until("event: failure");
    assert!(!tail.read_chunk() && !tail.body.contains("after-logout"));
    other.api("topics");
}

#[test]
fn failed_logins_delay_further_attempts_from_same_address() {
    let cluster = TestCluster::start_secure(1, &[]);
    cluster.add_user("alice");
    let (session, browser) = (cluster.sign_in("alice"), cluster.browser());
    let rejection = |user| browser.sign_in(user, "wrong").assert_status(401).text();
    assert_eq!(rejection("alice"), rejection("unknown"));
    for header in ["Basic", "Basic !", "Basic Og==", "Bearer a", "Digest a"] {
        cluster
            .browser()
            .with_authorization(header.into())
            .get(OPENAPI)
            .assert_status(401);
    }
    // The form and the API share the count, and the delay also applies to the correct password.
    let program = cluster.browser().with_basic("alice", &password("alice"));
    wait_until("attempts are delayed", || {
        browser.sign_in("alice", "wrong").status == 429 && program.get(OPENAPI).status == 429
    });
    session.page(OPENAPI);
    let mut elsewhere = cluster.browser();
    elsewhere.source = Ipv4Addr::new(127, 0, 0, 2);
    elsewhere
        .sign_in("alice", &password("alice"))
        .assert_status(303);
    wait_until("the delay ends", || program.get(OPENAPI).status == 200);
}

#[test]
fn unreachable_broker_is_reported_and_session_survives() {
    let mut cluster = TestCluster::start_secure(1, &[]);
    let browser = cluster.sign_in("admin");
    browser.api("topics");
    cluster.signal_broker(1, Signal::KILL);
    let response = wait_for("a failure", || {
        Some(browser.get("api/v1/topics")).filter(|it| it.status != 200)
    });
    response
        .assert_status(503)
        .assert_text("Check that the brokers are running");
    for page in [
        "./",
        "topics",
        "groups",
        "timeline",
        "maintenance",
        "security",
    ] {
        wait_until(page, || {
            browser.get(page).body.contains("data-problem=\"503\"")
        });
    }
    let login = cluster
        .browser()
        .sign_in("admin", "unverified")
        .assert_status(503);
    assert_eq!(login.header("set-cookie"), None);
    wait_until("the console reconnects", || {
        cluster.process.press_enter();
        browser.get("api/v1/topics").status == 200
    });
}
