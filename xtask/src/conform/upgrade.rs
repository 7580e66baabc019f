//! `cargo xtask conformance upgrade`: clusters of an earlier release that are upgraded while they run.

use std::cell::LazyCell;

use conformance::harness::brokers::highwater;
use conformance::harness::cluster::Layout;
use conformance::suites::checks::Clients;
use conformance::suites::released::RELEASES;
use conformance::suites::upgrade;

use crate::steps::Steps;

const USAGE: &str = "usage: cargo xtask conformance upgrade [--from COMMIT | --from BINARY] \
                     [combined | separate | zookeeper | transactions …]";

type NewLayout = fn() -> Layout;

/// Which clusters are upgraded.
const LAYOUTS: [(&str, NewLayout); 3] = [
    ("combined", || Layout::combined(3)),
    ("separate", || Layout::separate(3, 3)),
    ("zookeeper", || Layout::in_zookeeper(3, 1)),
];

/// The check of transactions, which needs one cluster.
const TRANSACTIONS: &str = "transactions";

/// Builds each earlier release, and upgrades a cluster of each layout.
pub(super) fn run(arguments: &[String]) -> Result<(), String> {
    let (releases, names) = match arguments {
        [option, commit, names @ ..] if option == "--from" => (vec![commit.as_str()], names),
        names => (RELEASES.to_vec(), names),
    };
    let is_known =
        |name: &String| name == TRANSACTIONS || LAYOUTS.iter().any(|(known, _)| known == name);
    if !names.iter().all(is_known) {
        return Err(USAGE.to_owned());
    }
    let today = highwater()?;
    // The check of transactions needs none.
    let clients = LazyCell::new(Clients::find);
    let mut steps = Steps::new();
    let is_wanted = |name: &str| names.is_empty() || names.iter().any(|wanted| wanted == name);
    for release in releases {
        let earlier = upgrade::binary_of(release)?;
        if is_wanted(TRANSACTIONS) {
            println!("from {release}, {TRANSACTIONS}:");
            steps.extend(upgrade::transactions::run(&earlier, &today)?);
        }
        for (name, layout) in LAYOUTS {
            if is_wanted(name) {
                println!("from {release}, {name}:");
                steps.extend(upgrade::run(&earlier, &today, &layout(), &clients)?);
            }
        }
    }
    steps.result()
}
