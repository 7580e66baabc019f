//! Lints and renders the Helm chart, and checks that it rejects invalid values.

use std::path::Path;

use crate::harness::process::{Output, Run};
use crate::report::Outcome;
use crate::{Failure, root, tools};

const CHART: &str = "packaging/helm/highwater";

/// Valid arguments of `--set`, each with text that the manifests must contain.
const VALID_VALUES: [(&str, &str); 11] = [
    ("replicas=3", "controller.quorum.auto.join.enable=true\n"),
    ("replicas=3", "highwater.balancer.mode=full\n"),
    (
        "replicas=3",
        concat!("\"example:", env!("CARGO_PKG_VERSION"), "\""),
    ),
    ("replicas=1,voters=1", "default.replication.factor=1\n"),
    ("replicas=3", "registration.timeout.ms=2147483647\n"),
    ("stopWaitSeconds=50", "terminationGracePeriodSeconds: 200\n"),
    ("tls.secretName=a,sasl.secretName=b", "CONTROLLER:SASL_SSL"),
    (
        "rack.enabled=true,podMonitor.enabled=true,antiAffinity=preferred",
        "metadata.labels['topology.kubernetes.io/zone']",
    ),
    (
        "external.enabled=true,external.allowInsecure=true,replicas=4",
        "nodePort: 31093\n",
    ),
    (
        "external.enabled=true,external.allowInsecure=true,external.type=LoadBalancer,\
         external.host=b{id}.test,external.annotations.name=b{id}.test",
        "\"name\": \"b2.test\"\n",
    ),
    ("config.name=CN=a\\\\b", "name=CN=a\\\\b\n"),
];

/// Invalid arguments of `--set`, each with text that the error must contain.
const INVALID_VALUES: [(&str, &str); 12] = [
    ("image.repository=", "image.repository is required"),
    ("voters=2", "voters"),
    ("replica=4", "replica"),
    ("storage.size=100", "size"),
    ("replicas=2", "must be at least voters"),
    ("config.listeners=x", "the chart manages it"),
    (
        "sasl.secretName=a,config.authorizer\\.class\\.name=",
        "the chart manages it",
    ),
    (
        "config.ssl\\.key\\.password=x",
        "Add KAFKA_SSL_KEY_PASSWORD to extraEnv",
    ),
    (
        "external.enabled=true,tls.secretName=a",
        "requires tls.secretName and sasl.secretName",
    ),
    (
        "external.enabled=true,tls.secretName=a,sasl.secretName=b",
        "external.host is required with TLS",
    ),
    (
        "external.enabled=true,external.allowInsecure=true,external.type=LoadBalancer",
        "must contain {id}",
    ),
    (
        "external.enabled=true,external.allowInsecure=true,external.firstNodePort=32766",
        "node port 32768",
    ),
];

/// Runs all checks. They need neither root nor a Kubernetes cluster.
#[must_use]
pub fn check() -> Vec<Outcome> {
    let helm = match tools::helm() {
        Ok(helm) => helm,
        Err(missing) => return vec![Outcome::skipped("chart", missing)],
    };
    vec![
        Outcome::of("chart: valid values", check_valid_values(&helm)),
        Outcome::of("chart: invalid values", check_invalid_values(&helm)),
        Outcome::of("chart: restarts", check_restarts(&helm)),
        Outcome::of("chart: immutable values", check_immutable_values(&helm)),
        Outcome::of("chart: release names", check_release_names(&helm)),
        match tools::shellcheck() {
            Ok(shellcheck) => Outcome::of("chart: scripts", check_scripts(&shellcheck)),
            Err(missing) => Outcome::skipped("chart: scripts", missing),
        },
    ]
}

fn check_scripts(shellcheck: &Path) -> Result<(), Failure> {
    let files = std::fs::read_dir(root().join(CHART).join("files"));
    let files = files.map_err(|error| error.to_string())?;
    let run = Run::new(shellcheck).args(["--format", "gcc"]);
    let output = run.args(files.flatten().map(|it| it.path())).output()?;
    match output.is_success() {
        true => Ok(()),
        false => Err(output.combined_text()),
    }
}

fn run_helm(helm: &Path, command: &[&str], values: &str) -> Result<Output, Failure> {
    Run::new(helm)
        .args(command)
        .args([root().join(CHART)])
        .args(["--set", "image.repository=example", "--set", values])
        .output()
}

pub(super) fn render(helm: &Path, values: &str) -> Result<Output, Failure> {
    run_helm(helm, &["template", "highwater"], values)
}

fn check_valid_values(helm: &Path) -> Result<(), Failure> {
    for (values, expected) in VALID_VALUES {
        let with_values = |reason| format!("{values}: {reason}");
        let lint = run_helm(helm, &["lint", "--strict"], values)?;
        lint.require_success().map_err(with_values)?;
        let manifests = render(helm, values)?.require_success();
        if !manifests.map_err(with_values)?.text().contains(expected) {
            return Err(format!("{values}: the manifests lack {expected:?}"));
        }
    }
    Ok(())
}

fn check_invalid_values(helm: &Path) -> Result<(), Failure> {
    for (values, expected) in INVALID_VALUES {
        let output = render(helm, values)?;
        if output.is_success() || !output.combined_text().contains(expected) {
            let actual = output.failure_message();
            return Err(format!("{values}: expected {expected:?}, got {actual}"));
        }
    }
    Ok(())
}

/// Kubernetes restarts all pods when their template changes. A new setting must change it, and
/// scaling out must not.
fn check_restarts(helm: &Path) -> Result<(), Failure> {
    let pod_template = |values: &str| {
        let values = format!("external.enabled=true,external.allowInsecure=true,{values}");
        let manifests = render(helm, &values)?.require_success()?.text();
        let (_, rest) = manifests
            .split_once("\n  template:\n")
            .ok_or("the manifests have no pod template")?;
        Ok::<_, Failure>(rest.split("\n---").next().unwrap_or(rest).to_owned())
    };
    let original = pod_template("replicas=3")?;
    if pod_template("replicas=5")? != original
        || pod_template("voters=1,replicas=1")? != pod_template("voters=1,replicas=3")?
    {
        return Err("scaling out restarts the existing pods".to_owned());
    }
    if pod_template("config.num\\.partitions=6")? == original {
        return Err("a new setting does not restart the pods".to_owned());
    }
    Ok(())
}

/// Kubernetes rejects an upgrade that changes the selector of the StatefulSet.
fn check_immutable_values(helm: &Path) -> Result<(), Failure> {
    let selector = |values: &str| {
        let manifests = render(helm, values)?.require_success()?.text();
        let before_template = manifests.split_once("\n  template:\n");
        let parts = before_template.and_then(|(text, _)| text.rsplit_once("\n  selector:\n"));
        Ok::<_, Failure>(parts.ok_or("the StatefulSet has no selector")?.1.to_owned())
    };
    let original = selector("replicas=3")?;
    for values in ["voters=1", "tls.secretName=a", "sasl.secretName=b"] {
        if selector(values)? == original {
            return Err(format!("an upgrade can add or remove {values}"));
        }
    }
    Ok(())
}

fn check_release_names(helm: &Path) -> Result<(), Failure> {
    for name in ["1kafka", "a.b"] {
        let output = run_helm(helm, &["template", name], "replicas=3")?;
        if !output.combined_text().contains("not a valid Service name") {
            return Err(format!("the release name {name} is not rejected"));
        }
    }
    Ok(())
}
