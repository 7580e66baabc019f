//! The console of `highwater dev` and `highwater console`.

use std::net::TcpListener;

use serde_json::{Value, json};

use crate::console::harness::{Browser, OPENAPI, Process, TestCluster};
use crate::nodes::{Node, free_port, highwater};

const DEV: [&str; 5] = ["dev", "--brokers", "1", "--port", "0"];

fn text<'a>(details: &'a Value, key: &str) -> &'a str {
    details[key].as_str().expect(key)
}

#[test]
fn dev_clusters_get_separate_console_ports_by_default() {
    let start = || {
        let mut process = Process::spawn(highwater().args(DEV).args(["-o", "json"]));
        let browser = Browser::new(text(&process.read_json(), "console"));
        browser.page(OPENAPI);
        assert!(browser.address.ip().is_loopback());
        (process, browser.address)
    };
    let (first, second) = (start(), start());
    assert_ne!(first.1, second.1);
}

#[test]
fn dev_console_can_be_disabled() {
    let mut process = Process::spawn(highwater().args(DEV).args(["--no-console", "-o", "json"]));
    assert_eq!(process.read_json().get("console"), Some(&Value::Null));
}

#[test]
fn explicit_port_in_use_is_reported() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = taken.local_addr().unwrap();
    let (bootstrap, port) = (address.to_string(), address.port().to_string());
    let console = ["console", "-b", &bootstrap];
    for (command, option) in [(&DEV[..], "--console-port"), (&console, "--port")] {
        let output = highwater()
            .args(command)
            .args([option, &port])
            .output()
            .unwrap();
        let message = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(1));
        assert!(
            message.contains(&format!("another port in {option}")),
            "{message}"
        );
    }
}

#[test]
fn secure_dev_cluster_explains_how_to_sign_in() {
    let mut process = Process::spawn(highwater().args(DEV).args(["--secure", "--console-port=0"]));
    let line = process.read_line("Web console: ");
    let browser = Browser::new(line.trim_start_matches("Web console: "));
    assert!(
        process
            .read_line("")
            .contains("sign in as admin, with the password in /")
    );
    browser.get(OPENAPI).assert_status(401);
}

#[test]
fn link_signs_in_only_one_browser() {
    let cluster = TestCluster::start_secure(1, &[]);
    let mut process = Process::spawn(&mut cluster.command(&["console", "--port=0", "-o", "json"]));
    let details = process.read_json();
    let new_browser = || Browser::new(text(&details, "console"));
    let (first, second) = (new_browser(), new_browser());
    for target in [OPENAPI, "login", "login?secret=", "login?secret=wrong"] {
        first.get(target).assert_status(401);
    }
    let program = new_browser().with_basic("admin", &cluster.password("admin"));
    program.get(OPENAPI).assert_status(401);

    first.get(text(&details, "link")).assert_status(303);
    first.page(OPENAPI);
    second
        .get(text(&details, "link"))
        .assert_status(401)
        .assert_text("Press Enter");
    second.get(OPENAPI).assert_status(401);

    process.press_enter();
    second
        .get(text(&process.read_json(), "link"))
        .assert_status(303);
    second.page(OPENAPI);
    first.page(OPENAPI);
}

#[test]
fn console_command_fails_with_wrong_password() {
    let cluster = TestCluster::start_secure(1, &[]);
    let file = cluster.path("client.properties");
    let settings = std::fs::read_to_string(&file).unwrap();
    std::fs::write(&file, settings.replace(&cluster.password("admin"), "wrong")).unwrap();
    let output = cluster.command(&["console", "--port=0"]).output().unwrap();
    assert!(!output.status.success() && output.stdout.is_empty());
    assert!(String::from_utf8_lossy(&output.stderr).contains("Invalid username or password"));
}

#[test]
fn pages_name_their_cluster_and_commands_connect_to_it() {
    let cluster = TestCluster::start_secure(1, &[]);
    cluster.run(&["topic", "create", "orders"]);
    let mut process = Process::spawn(&mut cluster.command(&["console", "--port=0", "-o", "json"]));
    let details = process.read_json();
    let browser = Browser::new(text(&details, "console"));
    let (address, file) = (cluster.bootstrap(), cluster.path("client.properties"));
    let login = browser.get("login").assert_text(address);
    assert!(!login.text().contains("client.properties"));
    browser.get(text(&details, "link")).assert_status(303);

    let description = cluster.json(&["cluster", "describe"]);
    let label = format!("Cluster {} at {address}", text(&description, "cluster_id"));
    let prefix = format!("highwater -b {address} --command-config {}", file.display());
    for (page, command) in [
        (
            browser.preview("delete-topic?topic=orders", &[]),
            "topic delete orders",
        ),
        (browser.page("topics"), "topic list"),
        (browser.page("security?tab=quotas"), "quota set"),
    ] {
        page.assert_text(&label)
            .assert_text(&format!("{prefix} {command}"));
    }
}

#[test]
fn console_does_not_change_other_cluster_at_its_address() {
    let address = format!("127.0.0.1:{}", free_port());
    let start_cluster = || {
        let settings = format!(
            "listeners=CLIENTS://{address}\nlistener.security.protocol.map=CLIENTS:PLAINTEXT"
        );
        let node = Node::start("", &settings);
        node.run("", &["topic", "create", "orders"]).unwrap();
        node
    };
    let first = start_cluster();
    let arguments = ["console", "-b", &address, "--port=0", "-o", "json"];
    let mut process = Process::spawn(highwater().args(arguments));
    let details = process.read_json();
    let browser = Browser::new(text(&details, "console"));
    browser.get(text(&details, "link")).assert_status(303);

    drop(first);
    let second = start_cluster();
    let response = browser.post_api("topics/delete", &json!({"topic": "orders"}));
    assert!(
        response
            .assert_status(503)
            .body
            .contains("restart the console")
    );
    second.run("", &["topic", "describe", "orders"]).unwrap();
}
