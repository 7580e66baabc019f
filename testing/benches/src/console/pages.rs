//! Measures the time until each page is complete, on a new console and on a second load.

use std::time::Instant;

use conformance::Failure;
use conformance::harness::cluster::Cluster;

use super::server::Console;
use super::{elapsed_ms, print_goal, viewer};
use crate::statistics::format_summary;

const LOAD_MS_MAX: f64 = 500.0;
const PAGES: &[&str] = &[
    "",
    "?topic=topic-0",
    "partition?topic=topic-0&partition=0",
    "broker?broker=0",
    "topics",
    "topic?topic=topic-0",
    "records?topic=topic-0",
    "records?topic=topic-0&search=absent",
    "groups",
    "groups?topic=topic-0",
    "group?group=group-0",
    "timeline",
    "maintenance",
    "maintenance?nodes=0",
    "security",
    "security?tab=users",
    "security?tab=quotas",
    "security?tab=certificates",
    "create-topic",
    "reassign?topic=topic-0",
    "reset-offsets?group=group-0",
];

pub(super) fn run(cluster: &Cluster, rounds: usize) -> Result<(), Failure> {
    for path in PAGES {
        let (mut first, mut warm, mut bytes) = (Vec::new(), Vec::new(), 0);
        for _ in 0..rounds {
            let mut console = Console::start(cluster)?;
            for times in [&mut first, &mut warm] {
                let start = Instant::now();
                bytes = viewer::load(&mut console.session, path)?.markup.len();
                times.push(elapsed_ms(start));
            }
        }
        print_goal(&format!("first load of /{path}"), &first, LOAD_MS_MAX, "ms");
        println!(
            "  warm: {} ms, {} kB",
            format_summary(&warm, 1),
            bytes / 1000
        );
    }
    Ok(())
}
