//! Installs, updates and scales the chart under load, as described in `docs/kubernetes.md`.

use std::net::IpAddr;

use serde_json::Value;

use super::load::{CREATE_TOPIC, Load, READ_TOPIC};
use super::release::{Release, Termination};
use super::sandbox::{Container, Sandbox};
use super::secrets::{self, Authority};
use super::{TIMEOUT, elements, parse_json, write_file};
use crate::Failure;
use crate::harness::cluster::until;

const NEW_SETTING: &str = "config.num\\.partitions=5";
const WAIT_UNTIL_HEALTHY: &str = "cluster health --wait 120";

/// Replaces pods in a rolling update and after failures, each time at a new address.
pub(super) fn replace_pods(sandbox: &Sandbox) -> Result<(), Failure> {
    let values = "external.enabled=true,external.allowInsecure=true";
    let mut release = Release::install(sandbox, values)?;
    release.highwater(CREATE_TOPIC)?;
    let mut load = Load::start(sandbox, &sandbox.new_container("client"), "highwater:9092")?;

    release.upgrade(NEW_SETTING)?;
    let created = release.highwater("topic create defaults")?;
    if !created.contains("5 partitions, 3 replicas") {
        return Err(format!("the new setting has no effect: {created}"));
    }
    for (ordinal, how) in [
        (1, Termination::MachineFailure),
        (0, Termination::VolumeLoss),
    ] {
        load.wait_for_progress()?;
        release.replace(ordinal, how)?;
    }
    release.highwater(WAIT_UNTIL_HEALTHY)?;
    delete_pod_while_another_is_down(sandbox, &mut release, &mut load)?;

    let (outside, node) = (outside_container(sandbox)?, sandbox.host_address());
    load.verify(|| sandbox.highwater(&outside, &format!("-b {node}:31090 {READ_TOPIC}")))
}

/// Checks that the preStop hook keeps pod 2 running until pod 0 has returned.
fn delete_pod_while_another_is_down(
    sandbox: &Sandbox,
    release: &mut Release<'_>,
    load: &mut Load,
) -> Result<(), Failure> {
    release.stop(0, Termination::Graceful)?;
    let mut hook = release.pods[2].start_pre_stop_hook(sandbox)?;
    let check = sandbox.highwater(&release.pods[2].container, "cluster can-stop 2 --wait 10");
    expect_failure(check, "exit 1")?;
    load.wait_for_progress()?;
    if !hook.is_alive() {
        return Err(format!("the hook did not wait: {}", hook.log_text()));
    }
    release.restart(0)?;
    match hook.wait(TIMEOUT) {
        Some(0) => Ok(()),
        _ => Err(format!("the hook failed: {}", hook.log_text())),
    }
}

/// Serves an external client with TLS and SASL while the certificate is renewed and pods change.
pub(super) fn secure_external_access(sandbox: &Sandbox) -> Result<(), Failure> {
    let authority = Authority::create(sandbox)?;
    authority.issue(sandbox, 2100)?;
    secrets::set_password(sandbox, "p$a{s}s; =word")?;
    let values = "tls.secretName=node-tls,sasl.secretName=node-sasl,rack.enabled=true,\
                  config.listener\\.name\\.internal\\.ssl\\.client\\.auth=required,\
                  external.enabled=true,external.host=broker-{id}.example.test";
    let mut release = Release::install(sandbox, values)?;
    release.highwater(CREATE_TOPIC)?;
    let add_user = ["highwater", "user", "add", "shop"];
    let add_user = sandbox.command(&release.pods[0].container, &add_user);
    add_user.stdin("secret\n").output()?.require_success()?;
    release.highwater("acl add shop --producer topic:orders")?;

    let client = authenticated_container(sandbox)?;
    let bootstrap = "broker-0.example.test:31090,broker-1.example.test:31091";
    let as_shop = format!("-b {bootstrap} --command-config /client/shop.properties");
    until(TIMEOUT, "the user can connect", || {
        let produced = sandbox.highwater(&client, &format!("{as_shop} produce orders"));
        produced.map(Some)
    })?;
    let forbidden = sandbox.highwater(&client, &format!("{as_shop} topic create other"));
    expect_failure(forbidden, "exit 3")?;
    let load = Load::start(sandbox, &client, bootstrap)?;

    renew_certificate(sandbox, &release, &authority)?;
    release.upgrade("replicas=4")?;
    release.upgrade(NEW_SETTING)?;
    for (id, rack) in [(0, "zone-0"), (1, "zone-1"), (2, "zone-2"), (3, "zone-0")] {
        let broker = describe_broker(&release, id)?;
        if broker["rack"] != rack {
            return Err(format!("expected the rack {rack}: {broker}"));
        }
    }
    load.verify(|| release.highwater(READ_TOPIC))
}

/// Adds a broker-only pod, lets the balancer fill it, then drains and removes it.
pub(super) fn scale_out_and_in(sandbox: &Sandbox) -> Result<(), Failure> {
    let values = "config.highwater\\.balancer\\.interval\\.ms=500,\
                  config.highwater\\.balancer\\.settle\\.ms=500";
    let mut release = Release::install(sandbox, values)?;
    release.highwater(CREATE_TOPIC)?;
    let load = Load::start(sandbox, &sandbox.new_container("client"), "highwater:9092")?;
    let addresses = |release: &Release<'_>| -> Vec<IpAddr> {
        let pods = release.pods.iter();
        pods.map(|pod| pod.container.address).collect()
    };
    let original = addresses(&release);

    release.upgrade("replicas=4")?;
    until(TIMEOUT, "broker 3 has its share of 24 replicas", || {
        let broker = describe_broker(&release, 3)?;
        match broker["replicas"].as_u64() {
            Some(5..=7) => Ok(Some(())),
            _ => Err(broker.to_string()),
        }
    })?;
    release.highwater("cluster drain 3 --wait")?;
    release.upgrade("replicas=3")?;
    release.highwater("cluster unregister 3")?;
    release.highwater(WAIT_UNTIL_HEALTHY)?;
    if addresses(&release) != original {
        return Err("scaling has restarted other pods".to_owned());
    }
    load.verify(|| release.highwater(READ_TOPIC))
}

/// Checks that a pod explains the mistakes that Helm cannot detect, and that a single pod works.
pub(super) fn reject_unusable_pods(sandbox: &Sandbox) -> Result<(), Failure> {
    let install = |values| Release::install(sandbox, &format!("replicas=1,voters=1,{values}"));
    let without_label = install("rack.enabled=true,rack.label=row");
    expect_failure(without_label, "this pod has no label row")?;
    for password in ["", "secret\n", "a\" b=\"c"] {
        secrets::set_password(sandbox, password)?;
        drop(std::fs::remove_file(sandbox.dir.join("highwater-0.log")));
        let release = install("sasl.secretName=node-sasl");
        expect_failure(release, "the password in sasl.secretName")?;
    }
    secrets::set_password(sandbox, "secret")?;
    let release = install("sasl.secretName=node-sasl")?;
    release.highwater(CREATE_TOPIC).map(drop)
}

fn expect_failure<T>(result: Result<T, Failure>, expected: &str) -> Result<(), Failure> {
    match result {
        Err(reason) if reason.contains(expected) => Ok(()),
        Err(reason) => Err(format!("expected {expected:?}, but got: {reason}")),
        Ok(_) => Err(format!("expected {expected:?}, but there was no error")),
    }
}

fn describe_broker(release: &Release<'_>, id: i32) -> Result<Value, Failure> {
    let cluster = parse_json(&release.highwater("-o json cluster describe")?)?;
    let broker = elements(&cluster["brokers"]).find(|broker| broker["broker"] == id);
    let broker = broker.ok_or_else(|| format!("there is no broker {id}: {cluster}"))?;
    Ok(broker.clone())
}

/// Updates the Secret, and waits until all listeners use the new certificate.
fn renew_certificate(
    sandbox: &Sandbox,
    release: &Release<'_>,
    authority: &Authority,
) -> Result<(), Failure> {
    let remaining_days = || {
        let mut days = Vec::new();
        for pod in &release.pods {
            let metrics = pod.get("metrics", "/metrics")?;
            let lines = metrics.lines();
            let lines = lines.filter(|it| it.starts_with("highwater_certificate_remaining_days"));
            days.extend(lines.filter_map(|it| it.rsplit(' ').next()?.parse::<u64>().ok()));
        }
        Ok::<_, Failure>(days)
    };
    let before = remaining_days()?.into_iter().max();
    authority.issue(sandbox, 2200)?;
    release.refresh_volumes()?;
    until(TIMEOUT, "all listeners have the new certificate", || {
        Ok((remaining_days()?.into_iter().min() > before).then_some(()))
    })
}

/// Returns a container that resolves the brokers' external names, but not the cluster's names.
fn outside_container(sandbox: &Sandbox) -> Result<Container, Failure> {
    let node = sandbox.host_address();
    let hosts = [0, 1, 2, 3].map(|id| format!("{node} broker-{id}.example.test\n"));
    let etc = sandbox.dir.join("outside");
    write_file(&etc.join("hosts"), &hosts.concat())?;
    write_file(&etc.join("nsswitch.conf"), "hosts: files\n")?;
    let mut container = sandbox.new_container("outside");
    container.mounts.push((etc, "/etc".to_owned()));
    Ok(container)
}

/// Returns an outside container with the credentials of the user `shop`.
fn authenticated_container(sandbox: &Sandbox) -> Result<Container, Failure> {
    let mut container = outside_container(sandbox)?;
    let settings = "security.protocol=SASL_SSL\n\
                    ssl.truststore.type=PEM\n\
                    ssl.truststore.location=/client/ca.crt\n\
                    sasl.mechanism=SCRAM-SHA-512\n\
                    sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule \
                    required username=\"shop\" password=\"secret\";\n";
    let file = sandbox.dir.join("shop.properties");
    write_file(&file, settings)?;
    let authority = secrets::path(sandbox, "node-tls", "ca.crt");
    container.mounts.extend([
        (file, "/client/shop.properties".to_owned()),
        (authority, "/client/ca.crt".to_owned()),
    ]);
    let variables = [
        ("CLIENT_TRUSTS", "/client/ca.crt"),
        ("CLIENT_MECHANISM", "SCRAM-SHA-512"),
        ("CLIENT_USER", "shop"),
        ("CLIENT_PASSWORD", "secret"),
    ];
    let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));
    container.variables.extend(variables);
    Ok(container)
}
