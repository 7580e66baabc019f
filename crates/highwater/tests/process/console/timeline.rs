//! The timeline of real processes, through the command line, the page and the API.

use rustix::process::Signal;
use serde_json::{Value, json};

use crate::console::harness::{Process, TestCluster, wait_for, wait_until};

fn words(command: &str) -> Vec<&str> {
    command.split(' ').collect()
}

fn entries(cluster: &TestCluster) -> Vec<Value> {
    let timeline = cluster.json(&words("cluster events --limit 1000"));
    timeline["entries"].as_array().expect("entries").clone()
}

#[test]
fn killed_controller_appears_with_its_cause_and_survives_restart() {
    let mut cluster = TestCluster::start(3, &[]);
    cluster.run(&words("topic create orders -p 6 -r 3"));
    let browser = cluster.browser();
    let mut stream = browser.get("api/v1/cluster/events/stream");
    let mut follow = Process::spawn(&mut cluster.command(&words("cluster events --follow")));
    follow.read_line("joined the cluster");
    let controller = wait_for("an active controller", || {
        cluster.json(&words("cluster describe"))["controller"].as_u64()
    });

    cluster.signal_broker(controller.try_into().expect("an ID"), Signal::KILL);
    let what = format!("Broker {controller} was fenced");
    let entry = wait_for("the fencing", || {
        entries(&cluster).into_iter().find(|it| it["what"] == what)
    });
    assert_eq!(entry["cause"], "connection_refused", "{entry}");
    assert_eq!(
        entry["kinds"],
        json!(["broker", "controller", "election", "isr"])
    );
    assert_eq!(entry["counts"]["elections"], 2);
    assert_eq!(entry["counts"]["isr_shrinks"], 6);
    let why = format!("The port of broker {controller} refused connections");
    follow.read_line(&why);
    stream.read_until(&why);
    for page in ["timeline?topic=orders&kind=election&since=1h", "./"] {
        wait_until("the page shows the cause", || {
            browser.get(page).text().contains(&why)
        });
    }
    wait_until("the API matches the command", || {
        browser.api("cluster/events?topic=orders")
            == cluster.json(&words("cluster events --topic orders"))
    });
    browser
        .get("timeline?since=soon")
        .assert_status(400)
        .assert_text("is not a valid time");

    cluster.process.press_enter();
    let index = usize::try_from(controller - 1).expect("an ID");
    follow.read_line(&format!("Broker {controller} registered again"));
    let address = cluster.details["brokers"][index]["address"]
        .as_str()
        .expect("an address");
    wait_until("the history is intact after the restart", || {
        let text = cluster.run(&["cluster", "events", "-b", address]);
        text.contains(&why) && text.contains("joined the cluster")
    });
}

#[test]
fn reading_needs_describe_on_cluster_and_hides_other_topics() {
    let cluster = TestCluster::start_secure(3, &[]);
    cluster.run(&words("topic create orders -p 1 -r 3"));
    cluster.run(&words("topic create payroll -p 1 -r 3"));
    cluster.add_user("alice");
    let alice = cluster.sign_in("alice");
    for route in ["api/v1/cluster/events", "api/v1/cluster/events/stream"] {
        alice
            .get(route)
            .assert_status(403)
            .assert_text("DESCRIBE on the cluster");
    }
    cluster.run(&words("acl add alice describe cluster"));
    cluster.run(&words("acl add alice describe topic:orders"));
    cluster.signal_broker(3, Signal::TERM);
    let visible = wait_for("the shutdown", || {
        Some(alice.get("api/v1/cluster/events").body).filter(|it| it.contains("orders"))
    });
    assert!(
        visible.contains("controlled_shutdown") && !visible.contains("payroll"),
        "{visible}"
    );
    wait_until("an administrator sees both topics", || {
        json!(entries(&cluster)).to_string().contains("payroll")
    });
}
