//! Evaluates the queries of `packaging/grafana-dashboard.json`.

use serde_json::Value;

use super::{OBSERVATION_TIMEOUT, STRIMZI, Server};
use crate::Failure;
use crate::harness::cluster::until;

const DASHBOARD: &str = include_str!("../../../../../../packaging/grafana-dashboard.json");

/// Waits until the query of every panel returns data.
pub(super) fn wait_for_panel_data(server: &Server<'_>) -> Result<(), Failure> {
    let dashboard: Value = serde_json::from_str(DASHBOARD).map_err(|error| error.to_string())?;
    for panel in dashboard["panels"].as_array().ok_or("there is no panel")? {
        let query = panel["targets"][0]["expr"].as_str();
        let query = query.ok_or("a panel has no query")?;
        let query = query.replace("$job", STRIMZI);
        let query = query.replace("$__rate_interval", "1m");
        until(OBSERVATION_TIMEOUT, &format!("{query} has data"), || {
            let result = server.tool.query(&server.address, &query, None)?;
            Ok(result.contains("=>").then_some(()))
        })?;
    }
    Ok(())
}
