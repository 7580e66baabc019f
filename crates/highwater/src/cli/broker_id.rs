//! The id of a broker in ZooKeeper mode whose file has none: its log directories know it, or ZooKeeper generates it.

use std::time::Duration;

use settings::{BrokerConfig, Properties};

use super::Failure;
use super::failure::FAILED;
use super::zookeeper_client::Ensemble;
use crate::server::wiring;

/// How long an ensemble may take to answer, which may be starting at the same time.
const LIMIT: Duration = Duration::from_secs(60);

/// The settings of a broker in ZooKeeper mode whose file has no id, as if it had one. None for every other file, and for one
/// with other errors, which are reported when it is read again.
fn without_id(properties: &Properties) -> Option<BrokerConfig> {
    let text = |key: &str| properties.get(key).map_or("", str::trim);
    let is_missing = text("node.id").is_empty() && ["", "-1"].contains(&text("broker.id"));
    if !is_missing || text("zookeeper.connect").is_empty() {
        return None;
    }
    let mut complete = properties.clone();
    complete.set("node.id", "0");
    let config = BrokerConfig::from_properties(&complete, &wiring::host_name());
    config.ok().map(|(config, _)| config)
}

/// Adds the id that the log directories have.
pub(super) fn add_known(properties: &mut Properties) {
    if let Some(id) = without_id(properties).as_ref().and_then(wiring::known_node) {
        properties.set("node.id", id);
    }
}

/// Adds an id if ZooKeeper would generate one; says whether it would. The id is none that a broker gets.
pub(super) fn assume(properties: &mut Properties) -> bool {
    add_known(properties);
    let config = without_id(properties).and_then(|config| config.zookeeper);
    let is_generated = config.is_some_and(|zookeeper| zookeeper.generates_ids);
    if is_generated {
        properties.set("node.id", i32::MAX.to_string());
    }
    is_generated
}

/// Adds a new id from ZooKeeper if neither the file nor the log directories have one.
pub(super) fn generate(properties: &mut Properties) -> Result<(), Failure> {
    add_known(properties);
    let Some(config) = without_id(properties) else {
        return Ok(());
    };
    let ensemble = config.zookeeper.as_ref();
    let Some(zookeeper) = ensemble.filter(|ensemble| ensemble.generates_ids) else {
        return Ok(());
    };
    let generated = Ensemble::connect(zookeeper, LIMIT).and_then(|mut ensemble| {
        let generated = ensemble.generate_broker_id();
        ensemble.close();
        generated
    });
    let id = generated.map_err(|why| {
        let message = format!("broker.id is missing, and ZooKeeper generates none: {why}");
        let remedy =
            "Set broker.id to a number that no other broker has, or check zookeeper.connect.";
        Failure::new(FAILED, message, remedy)
    })?;
    let id = zookeeper.reserved_id_max.saturating_add(id);
    tracing::info!(
        "ZooKeeper has generated the id {id} for this broker; its log directories keep it"
    );
    properties.set("node.id", id.to_string());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_directories_know_an_id_that_the_file_does_not_have() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().display();
        let content = "version=0\nbroker.id=1003\ncluster.id=abc\n";
        std::fs::write(folder.path().join("meta.properties"), content).expect("written");
        let id = |more: &str| {
            let text = format!("log.dirs={path}\n{more}");
            let mut properties = Properties::parse(&text).expect("properties");
            add_known(&mut properties);
            properties.get("node.id").map(str::to_owned)
        };
        assert_eq!(id("zookeeper.connect=zk\n").as_deref(), Some("1003"));
        assert_eq!(
            id("zookeeper.connect=zk\nbroker.id=-1\n").as_deref(),
            Some("1003")
        );
        // The file has the last word, and without ZooKeeper nothing changes.
        assert_eq!(id("zookeeper.connect=zk\nbroker.id=4\n"), None);
        assert_eq!(id("broker.id=-1\n"), None);
    }
}
