//! `cargo xtask conformance upgrade`: rolling upgrades from earlier releases.

use std::cell::LazyCell;

use crate::clients::Clients;
use crate::harness::brokers::highwater;
use crate::harness::cluster::Layout;
use crate::steps::Steps;
use crate::suites::released::RELEASES;
use crate::suites::upgrade;

type LayoutFactory = fn() -> Layout;

const LAYOUTS: [(&str, LayoutFactory); 3] = [
    ("combined", || Layout::combined(3)),
    ("separate", || Layout::separate(3, 3)),
    ("zookeeper", || Layout::in_zookeeper(3, 1)),
];

/// Names of the checks that run with a single layout.
const TRANSACTIONS_CHECK: &str = "transactions";
const SMALL_LOGS_CHECK: &str = "small-logs";

#[derive(Debug, clap::Args)]
pub(super) struct Options {
    /// Commit or binary to upgrade from [default: every earlier release]
    #[arg(long)]
    from: Option<String>,
    /// Checks to run [default: all]
    #[arg(value_parser = [
        "combined", "separate", "zookeeper", TRANSACTIONS_CHECK, SMALL_LOGS_CHECK
    ])]
    checks: Vec<String>,
}

/// Builds each earlier release, and upgrades a cluster of each layout.
pub(super) fn run(options: &Options) -> Result<(), String> {
    let releases = options
        .from
        .as_deref()
        .map_or(RELEASES.to_vec(), |from| vec![from]);
    let current = highwater()?;
    // Lazy because only the rolling upgrades need third-party clients.
    let clients = LazyCell::new(Clients::find);
    let mut steps = Steps::default();
    let is_selected = |name: &str| super::is_selected(&options.checks, name);
    for release in releases {
        let earlier = upgrade::binary_of(release)?;
        if is_selected(TRANSACTIONS_CHECK) {
            println!("from {release}, {TRANSACTIONS_CHECK}:");
            steps.extend(upgrade::transactions::run(&earlier, &current)?);
        }
        if is_selected(SMALL_LOGS_CHECK) {
            println!("from {release}, {SMALL_LOGS_CHECK}:");
            steps.extend(vec![upgrade::small_logs::run(&earlier, &current)]);
        }
        for (name, layout) in LAYOUTS {
            if is_selected(name) {
                println!("from {release}, {name}:");
                steps.extend(upgrade::run(&earlier, &current, &layout(), &clients)?);
            }
        }
    }
    steps.result()
}
