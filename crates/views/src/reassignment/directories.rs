//! The `log_dirs` of a reassignment plan, which choose the log directory of each replica.

use std::collections::BTreeMap;
use std::path::Path;

use client::PartitionName;
use serde_json::Value;

/// The requested log directories, by broker ID.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RequestedDirectories(BTreeMap<i32, BTreeMap<PartitionName, String>>);

impl RequestedDirectories {
    /// Adds the `log_dirs` of a plan entry, which has one path or `any` for each of `replicas`.
    pub(super) fn add(
        &mut self,
        partition: &PartitionName,
        replicas: &[i32],
        entry: &Value,
    ) -> Result<(), String> {
        let Some(paths) = entry.get("log_dirs").and_then(Value::as_array) else {
            return Ok(());
        };
        if paths.len() != replicas.len() && paths.iter().any(|path| path != "any") {
            return Err(format!(
                "has {} log_dirs for {} replicas",
                paths.len(),
                replicas.len()
            ));
        }
        for (broker, path) in replicas
            .iter()
            .zip(paths)
            .filter(|(_, path)| *path != "any")
        {
            let path = path.as_str().filter(|path| Path::new(path).is_absolute());
            let path = path.ok_or("has log_dirs that are neither absolute paths nor \"any\"")?;
            self.0
                .entry(*broker)
                .or_default()
                .insert(partition.clone(), path.to_owned());
        }
        Ok(())
    }

    pub fn count(&self) -> usize {
        self.0.values().map(BTreeMap::len).sum()
    }

    pub fn by_broker(&self) -> &BTreeMap<i32, BTreeMap<PartitionName, String>> {
        &self.0
    }
}
