//! Tests the container image without a container engine, by running the `Containerfile` steps in a
//! Debian system.

use std::path::{Path, PathBuf};

use crate::harness::cluster::until;
use crate::{Failure, root};

use super::system::System;
use super::{COUNT_COMMAND, PRODUCE_COMMAND, Packages, START_TIMEOUT, expect_output};

const CLUSTER_ID: &str = "4L6g3nShT-eMCtK--X86sw";

/// Typical environment variables for Kafka's image, including some that apply only to Java.
const KAFKA_ENV_VARS: [(&str, &str); 11] = [
    ("CLUSTER_ID", CLUSTER_ID),
    ("KAFKA_NODE_ID", "5"),
    ("KAFKA_PROCESS_ROLES", "broker,controller"),
    ("KAFKA_CONTROLLER_QUORUM_VOTERS", "5@broker:29093"),
    ("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER"),
    (
        "KAFKA_LISTENERS",
        "CONTROLLER://:29093,HOST://:9092,INTERNAL://:19092",
    ),
    (
        "KAFKA_ADVERTISED_LISTENERS",
        "HOST://localhost:9092,INTERNAL://broker:19092",
    ),
    (
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP",
        "CONTROLLER:PLAINTEXT,HOST:PLAINTEXT,INTERNAL:PLAINTEXT",
    ),
    ("KAFKA_INTER_BROKER_LISTENER_NAME", "INTERNAL"),
    ("KAFKA_HEAP_OPTS", "-Xmx1G -Xms1G"),
    ("KAFKA_LOG4J_LOGGERS", "kafka.controller=DEBUG"),
];

/// Checks that the image starts a single-node cluster without any settings.
pub(super) fn default_settings(packages: &Packages) -> Result<(), Failure> {
    let image = Image::build(&packages.dir, "container")?;
    image.start(&[])?;
    image.system.shell(PRODUCE_COMMAND)?;
    expect_output(&image.system, COUNT_COMMAND, "1000")?;
    image.system.shell("ls -d /var/lib/highwater/orders-*")?;
    image.stop()
}

/// Checks that the environment variables of Kafka's image have the same effect.
pub(super) fn kafka_image_settings(packages: &Packages) -> Result<(), Failure> {
    let image = Image::build(&packages.dir, "broker")?;
    image.system.shell("echo 127.0.0.1 broker >> /etc/hosts")?;
    image.start(&KAFKA_ENV_VARS)?;
    let described = image.system.shell("highwater -o json cluster describe")?;
    for expected in [CLUSTER_ID, "localhost:9092"] {
        if !described.contains(expected) {
            return Err(format!("the cluster has no {expected}: {described}"));
        }
    }
    image
        .system
        .shell("highwater -b broker:19092 topic create orders")?;
    image.stop()
}

/// A built image: the resulting system, and its user and command.
struct Image {
    system: System,
    user: String,
    command: Vec<String>,
}

impl Image {
    fn build(context: &Path, host: &str) -> Result<Self, Failure> {
        let file = root().join("Containerfile");
        let text = std::fs::read_to_string(&file).map_err(|error| error.to_string())?;
        let mut image = Self {
            system: System::boot(host, None)?,
            user: String::new(),
            command: Vec::new(),
        };
        for step in text.replace("\\\n", " ").lines() {
            image.apply_instruction(step, context)?;
        }
        Ok(image)
    }

    fn apply_instruction(&mut self, step: &str, context: &Path) -> Result<(), Failure> {
        let (instruction, rest) = step.split_once(' ').unwrap_or((step, ""));
        match instruction {
            "" | "#" | "EXPOSE" | "VOLUME" => {}
            "FROM" if rest.contains("/debian:") => {}
            "COPY" => {
                let (files, dir) = rest.rsplit_once(' ').ok_or("COPY needs a destination")?;
                self.system.shell(&format!("mkdir -p {dir}"))?;
                for pattern in files.split(' ') {
                    let from = self.system.upload(&resolve_pattern(context, pattern)?)?;
                    self.system.shell(&format!("mv {from} {dir}"))?;
                }
            }
            "RUN" => drop(self.system.shell(rest)?),
            "USER" => rest.clone_into(&mut self.user),
            "CMD" => {
                self.command = serde_json::from_str(rest).map_err(|error| error.to_string())?;
            }
            _ => return Err(format!("the Containerfile has an unknown step: {step}")),
        }
        Ok(())
    }

    /// Starts the image's command and waits until it serves clients.
    fn start(&self, variables: &[(&str, &str)]) -> Result<(), Failure> {
        let user = format!("--uid={}", self.user);
        let mut run = vec!["systemd-run", "--unit=image", &user];
        let variables: Vec<String> = variables
            .iter()
            .map(|(name, value)| format!("--setenv={name}={value}"))
            .collect();
        run.extend(variables.iter().map(String::as_str));
        run.extend(self.command.iter().map(String::as_str));
        self.system.run(&run).output()?.require_success()?;
        let served = until(START_TIMEOUT, "the image serves clients", || {
            self.system.shell("highwater topic list").map(Some)
        });
        served.map(drop).map_err(|reason| {
            let log = self.system.shell("journalctl --unit image");
            format!("{reason}: {}", log.unwrap_or_default())
        })
    }

    fn stop(&self) -> Result<(), Failure> {
        self.system.shell("systemctl stop image")?;
        let log = self.system.shell("journalctl --unit image")?;
        match log.contains("Deactivated successfully") {
            true => Ok(()),
            false => Err(format!("the node did not shut down cleanly: {log}")),
        }
    }
}

/// Resolves a pattern such as `highwater-*/highwater`, which must match exactly one directory.
fn resolve_pattern(context: &Path, pattern: &str) -> Result<PathBuf, Failure> {
    let (dir, name) = pattern
        .split_once('/')
        .ok_or("a pattern without a directory")?;
    let start = dir.trim_end_matches('*');
    let listed = std::fs::read_dir(context).map_err(|error| error.to_string())?;
    let mut matches = listed.flatten().filter(|entry| {
        entry.file_name().to_string_lossy().starts_with(start) && entry.path().is_dir()
    });
    match (matches.next(), matches.next()) {
        (Some(only), None) => Ok(only.path().join(name)),
        _ => Err(format!(
            "expected exactly one directory in {} to match {dir}",
            context.display()
        )),
    }
}
