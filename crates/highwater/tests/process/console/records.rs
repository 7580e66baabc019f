//! The record browser: search, downloads, producing and the live tail.

use rustix::process::Signal;
use serde_json::{Value, json};

use crate::console::harness::{Browser, Response, TestCluster, encode, wait_for, wait_until};

fn run(cluster: &TestCluster, command: &str, input: &str) -> String {
    cluster.run_with_input(&command.split(' ').collect::<Vec<_>>(), input.as_bytes())
}

fn parse_lines(text: &str) -> Vec<Value> {
    text.lines()
        .map(|line| serde_json::from_str(line).expect("JSON"))
        .collect()
}

/// Returns the records of all pages.
fn read_all(browser: &Browser, query: &str) -> Vec<Value> {
    let (mut records, mut cursor) = (Vec::new(), Some(String::new()));
    while let Some(current) = cursor {
        let page = browser.api(&format!("records?{query}&cursor={current}"));
        records.extend_from_slice(page["records"].as_array().expect("an array"));
        cursor = page["cursor"].as_str().map(str::to_owned);
    }
    records
}

fn link(page: &Response, label: &str) -> String {
    let tag = page
        .tags()
        .into_iter()
        .find(|it| it.name == "a" && it.text == label);
    tag.expect(label)
        .attribute("href")
        .expect("a link")
        .to_owned()
}

#[test]
fn records_can_be_browsed_downloaded_and_produced() {
    let cluster = TestCluster::start(1, &["message.max.bytes=20000000"]);
    let browser = cluster.browser();
    check_paging(&cluster, &browser);
    check_formats(&cluster, &browser);
    check_large_records(&cluster, &browser);
    check_produce(&cluster, &browser);
    check_invalid_requests(&cluster, &browser);
}

fn check_paging(cluster: &TestCluster, browser: &Browser) {
    run(cluster, "topic create numbers --partitions 5", "");
    browser
        .page("records?topic=numbers")
        .assert_text("No records");
    browser
        .page("records?topic=numbers&isolation=read_committed")
        .assert_text("after an open transaction");
    let start_ms = views::position::now_ms() - 1000;
    let record = |n: i64| json!({"key": n.to_string(), "value": "v", "timestamp": start_ms + n});
    let input: String = (0..250).map(|n| format!("{}\n", record(n))).collect();
    run(
        cluster,
        "produce numbers --input json --batch-bytes 300 -z zstd",
        &input,
    );
    let mut expected = parse_lines(&run(cluster, "consume numbers --until latest -o json", ""));
    expected.sort_by_key(|record| record["timestamp"].as_i64());
    assert_eq!(expected.len(), 250);
    assert_eq!(
        read_all(browser, "topic=numbers&order=oldest&limit=37"),
        expected
    );
    assert_eq!(
        read_all(browser, "topic=numbers&mode=key&search=17"),
        expected[17..18]
    );
    let from_time = format!("topic=numbers&order=oldest&from=@{}", start_ms + 200);
    assert_eq!(read_all(browser, &from_time), expected[200..]);
    expected.reverse();
    assert_eq!(
        read_all(browser, "topic=numbers&isolation=read_committed"),
        expected
    );

    let second = browser.page(&link(
        &browser.page("records?topic=numbers"),
        "Older records",
    ));
    let export = browser.page(&link(&second, "Export as JSON lines"));
    assert_eq!(parse_lines(&export.body), expected[100..200]);

    // An export contains the records that the page shows, even if newer ones have arrived.
    let first = browser.page("records?topic=numbers");
    run(cluster, "produce numbers", "late");
    let export = browser.page(&link(&first, "Export as JSON lines"));
    assert_eq!(parse_lines(&export.body), expected[..100]);
}

fn check_formats(cluster: &TestCluster, browser: &Browser) {
    run(cluster, "topic create formats --partitions 1", "");
    let input = [
        json!({"key": "", "value": null, "headers": [{"key": "<blink>", "value": "<blink>"}]}),
        json!({"key_hex": "ff00", "value": r#"{"z":9007199254740993,"a":1.10}"#}),
        json!({"key": "<blink>", "value": "<blink>\u{202e}"}),
    ];
    run(
        cluster,
        "produce formats --input json",
        &input.map(|it| it.to_string()).join("\n"),
    );
    let export = browser.page("api/v1/records/export?topic=formats&order=oldest");
    assert_eq!(
        export.body,
        run(cluster, "consume formats --until latest -o json", "")
    );
    let page = browser.page("records?topic=formats");
    assert!(!page.body.contains("<blink>") && !page.body.contains('\u{202e}'));
    for text in [
        r#""z": 9007199254740993,"#,
        "1.10",
        "0xff00",
        "null",
        "empty",
        r"<blink>\u{202e}",
    ] {
        assert!(page.text().contains(text), "{text}");
    }
    let download = |query| {
        browser.get(&format!(
            "api/v1/records/download?topic=formats&partition=0&{query}"
        ))
    };
    let key = download("offset=1&part=key");
    assert_eq!(key.bytes, [0xff, 0]);
    assert!(
        key.header("content-disposition")
            .expect("a header")
            .starts_with("attachment")
    );
    download("offset=0").assert_status(404).assert_text("null");
    download("offset=3").assert_status(404);
    download("offset=-1").assert_status(404);
}

fn check_large_records(cluster: &TestCluster, browser: &Browser) {
    run(cluster, "topic create large --partitions 2", "");
    for (options, size) in [
        ("-p 1", 100_000),
        ("-p 1", 6 << 20),
        ("-p 1 -z zstd", 6 << 20),
        ("-p 1", 1),
        ("-p 0", 3 << 20),
        ("-p 0", 3 << 20),
    ] {
        run(
            cluster,
            &format!("produce large {options}"),
            &"x".repeat(size),
        );
    }
    for order in ["newest", "oldest"] {
        let page = wait_for("the search reaches the end", || {
            let page = browser.api(&format!("records?topic=large&order={order}"));
            Some(page).filter(|it| it["stop"] == "end")
        });
        let counts = ["records", "skipped", "unavailable"]
            .map(|it| page[it].as_array().expect("an array").len());
        assert_eq!(counts, [4, 2, 0], "{page}");
    }
    let page = browser
        .page("records?topic=large&order=oldest")
        .assert_text("Too large to display");
    assert_eq!(
        browser.page(&link(&page, "Download value")).bytes.len(),
        100_000
    );
    page.assert_text("offsets 1 to 1: the batch has")
        .assert_text("decompresses to more");
    let export = |query| browser.get(&format!("api/v1/records/export?topic=large&{query}"));
    assert!(export("order=oldest&limit=1").bytes.len() > 100_000);
    export("partition=1")
        .assert_status(409)
        .assert_text("4 MiB");
    export("partition=0")
        .assert_status(409)
        .assert_text("after 1 of 100 records");
}

fn check_produce(cluster: &TestCluster, browser: &Browser) {
    run(cluster, "topic create orders --partitions 3", "");
    let fields = [
        ("key", "k"),
        ("value", "a\r\nb"),
        ("headers", "h=1=2"),
        ("partition", "2"),
    ];
    let preview = browser
        .preview("produce?topic=orders", &fields)
        .assert_text("partition 2");
    let binary = json!({"topic": "orders", "partition": 2, "value_hex": "ff"});
    browser
        .post_api("records/produce?dry_run=true", &binary)
        .assert_status(200);
    assert!(read_all(browser, "topic=orders").is_empty());

    browser.apply(&preview, "").assert_text("Produced a record");
    let fields = [("key", "k"), ("tombstone", "true"), ("partition", "2")];
    browser.apply(&browser.preview("produce?topic=orders", &fields), "orders");
    browser.apply(
        &browser.preview("produce?topic=orders", &[("partition", "2")]),
        "",
    );
    let summary = browser.post_api("records/produce", &binary).json();
    let stored = run(
        cluster,
        "consume orders -p 2 --until latest -f %K,%S,%h;",
        "",
    );
    assert_eq!(stored, "1,3,h=1=2;1,-1,;-1,0,;-1,1,;");
    let printed = run(cluster, "produce orders -o json", "x");
    assert_eq!(
        summary,
        serde_json::from_str::<Value>(&printed).expect("JSON")
    );
}

fn check_invalid_requests(cluster: &TestCluster, browser: &Browser) {
    for (query, status, reason) in [
        ("topic=missing", 404, "no such topic"),
        ("topic=orders&partition=3", 409, "no partition 3"),
        ("topic=orders&mode=regex&search=(", 400, "unclosed group"),
        ("topic=orders&from=1h", 400, "without a sign"),
        ("topic=orders&cursor=AAAAAAAA", 400, "cursor is not valid"),
        ("topic=orders&limit=0", 400, "must be from 1"),
    ] {
        for path in ["records", "api/v1/records", "api/v1/records/export"] {
            browser
                .get(&format!("{path}?{query}"))
                .assert_status(status)
                .assert_text(reason);
        }
    }
    browser
        .get("api/v1/records/tail?topic=missing")
        .assert_status(404);
    for (record, status) in [
        (json!({"topic": "missing", "value": ""}), 404),
        (json!({"topic": "orders", "value": "", "partition": 3}), 409),
        (json!({"topic": "orders", "key": "k"}), 400),
        (
            json!({"topic": "orders", "value": "v", "tombstone": true}),
            400,
        ),
        (json!({"topic": "orders", "value_hex": "f"}), 400),
    ] {
        browser
            .post_api("records/produce", &record)
            .assert_status(status);
    }
    assert!(!cluster.run(&["topic", "list"]).contains("missing"));
}

#[test]
fn tail_survives_failover_and_search_reports_offline_partition() {
    let cluster = TestCluster::start(3, &[]);
    let browser = cluster.browser();
    run(
        &cluster,
        "topic create single --partitions 3 --replication-factor 1",
        "",
    );
    run(
        &cluster,
        "topic create events --partitions 3 --replication-factor 3",
        "",
    );
    let produce = |topic: &str, prefix: &str| {
        for index in 0..3 {
            run(
                &cluster,
                &format!("produce {topic} -p {index}"),
                &format!("{prefix}-{index}"),
            );
        }
    };
    produce("single", "old");
    produce("events", "old");
    let mut tail = browser.get("api/v1/records/tail?topic=events");
    tail.read_until(r#""unavailable":[]"#);
    let mut rows = browser.get("records-tail?topic=events&search=after-1");
    rows.read_until("0 received");
    produce("events", "before");
    cluster.signal_broker(2, Signal::KILL);
    produce("events", "after");
    let values = [
        "before-0", "before-1", "before-2", "after-0", "after-1", "after-2",
    ];
    values.iter().for_each(|value| tail.read_until(value));
    assert_eq!(tail.body.matches(r#""value""#).count(), values.len());
    rows.read_until("after-1");
    assert!(!rows.body.contains("before"));

    let page = wait_for("the other partitions are read", || {
        Some(browser.api("records?topic=single")).filter(|it| it["records"][1].is_object())
    });
    assert_eq!(
        page["unavailable"][0]["partitions"]
            .as_array()
            .unwrap()
            .len(),
        1
    );
    browser
        .page("records?topic=single")
        .assert_text("Cannot read partition");
    browser
        .get("api/v1/records/export?topic=single")
        .assert_status(409);

    run(&cluster, "topic delete events --yes", "");
    tail.read_until("event: failure");
}

#[test]
fn describe_permission_does_not_reveal_records() {
    let cluster = TestCluster::start_secure(1, &[]);
    run(&cluster, "produce orders -p 0", "secret");
    cluster.add_user("alice");
    run(&cluster, "acl add alice describe topic:orders", "");
    let browser = cluster.sign_in("alice");
    wait_until("the ACL applies", || {
        browser.get("topic?topic=orders").status == 200
    });
    for path in [
        "records?",
        "api/v1/records?",
        "api/v1/records/export?",
        "api/v1/records/tail?",
        "records?live=true&",
        "api/v1/records/download?offset=0&",
    ] {
        browser
            .get(&format!("{path}topic=orders&partition=0"))
            .assert_status(403);
    }
    browser
        .post_api("records/produce", &json!({"topic": "orders", "value": "v"}))
        .assert_status(403);

    // Revoking the permission ends an open tail.
    run(&cluster, "acl add alice read topic:orders", "");
    let open = || browser.get("api/v1/records/tail?topic=orders");
    let mut tail = wait_for("the ACL applies", || {
        Some(open()).filter(|it| it.status == 200)
    });
    tail.read_until("event: update");
    run(&cluster, "acl add alice read topic:orders --deny", "");
    wait_until("the denial applies", || {
        browser.get("api/v1/records?topic=orders").status == 403
    });
    run(&cluster, "produce orders", "secret");
    tail.read_until("TOPIC_AUTHORIZATION_FAILED");
    assert!(!tail.body.contains("secret"));
}

#[test]
#[cfg(target_os = "linux")]
fn sixteen_tails_and_two_searches_of_large_batches_fit_in_64_mib() {
    let cluster = TestCluster::start(1, &["message.max.bytes=20000000"]);
    let browser = cluster.browser();
    run(&cluster, "topic create large --partitions 1", "");
    let peak_mib = || {
        let path = format!("/proc/{}/status", cluster.details["process"]);
        let status = std::fs::read_to_string(path).unwrap();
        let mut words = status
            .split_whitespace()
            .skip_while(|word| *word != "VmHWM:");
        words.nth(1).unwrap().parse::<usize>().unwrap() >> 10
    };
    browser.page("records?topic=large");
    let before = peak_mib();
    let mut tails = [(); 16].map(|()| browser.get("api/v1/records/tail?topic=large"));
    tails
        .iter_mut()
        .for_each(|tail| tail.read_until("event: update"));
    browser
        .get("api/v1/records/tail?topic=large")
        .assert_status(429);
    let batches = [
        ("zstd", 15_000_000),
        ("none", 15_000_000),
        ("none", 4_000_000),
        ("zstd", 4_000_000),
    ];
    for (offset, (codec, size)) in batches.into_iter().enumerate() {
        run(
            &cluster,
            &format!("produce large -z {codec}"),
            &"x".repeat(size),
        );
        std::thread::scope(|scope| {
            for browser in [cluster.browser(), cluster.browser()] {
                scope.spawn(move || drop(browser.page("records?topic=large")));
            }
        });
        tails
            .iter_mut()
            .for_each(|tail| tail.read_until(&format!("offset\":{offset},")));
    }
    let growth = peak_mib() - before;
    assert!(growth < 64, "{growth} MiB");
}

#[test]
fn regex_with_non_ascii_text_matches_characters() {
    let cluster = TestCluster::start(1, &[]);
    run(&cluster, "produce names", "MÜLLER");
    for pattern in ["(?i)müller", "M[ÜU]LLER", "(?u)M.LLER", r"\bMÜLLER\b"] {
        let query = format!("topic=names&mode=regex&search={}", encode(pattern));
        assert_eq!(read_all(&cluster.browser(), &query).len(), 1, "{pattern}");
    }
}

#[test]
fn late_timestamp_does_not_hide_newest_partition() {
    let cluster = TestCluster::start(1, &[]);
    run(&cluster, "topic create events -p 2", "");
    let now = views::position::now_ms();
    let record = |age: i64| format!("{}\n", json!({"value": "v", "timestamp": now - age}));
    for (partition, input) in [
        (1, record(1000).repeat(20)),
        (0, record(0).repeat(20) + &record(2000)),
        (0, record(3000)),
    ] {
        run(
            &cluster,
            &format!("produce events --input json -p {partition}"),
            &input,
        );
    }
    let page = cluster.browser().api("records?topic=events&limit=10");
    assert_eq!(page["records"][9]["partition"], 0, "{page}");
}
