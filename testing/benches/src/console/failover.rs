//! Measures the time from `kill -9` until the map shows new leaders and the timeline the cause.

use std::thread;
use std::time::{Duration, Instant};

use conformance::Failure;
use conformance::harness::cluster::Cluster;

use super::server::{Console, Session, between};
use super::viewer::{self, Page};
use super::workload::{PROBE_TOPIC, restore_leaders};
use super::{Options, join, print_goal};

const MAP_MS_MAX: f64 = 1000.0;
const TIMELINE_MS_MAX: f64 = 2000.0;
/// How long the pages are open before the kill.
const VIEWING_TIME: Duration = Duration::from_secs(2);
/// Added in each round, so that the kills fall at different points between two polls.
const VIEWING_TIME_STEP: Duration = Duration::from_millis(135);

pub(super) fn run(cluster: &mut Cluster, options: &Options) -> Result<(), Failure> {
    let mut console = Console::start(cluster)?;
    for (role, is_controller) in [("a broker", false), ("the active controller", true)] {
        let (mut map, mut timeline) = (Vec::new(), Vec::new());
        for round in 0..options.rounds {
            let (controller, mut candidates) = (cluster.active_controller()?, cluster.brokers());
            candidates.retain(|id| (*id == controller) == is_controller);
            let broker = candidates[round % candidates.len()];
            let delay = VIEWING_TIME + VIEWING_TIME_STEP * (round % 6) as u32;
            let [map_ms, timeline_ms] = measure(cluster, &mut console.session, broker, delay)?;
            map.push(map_ms);
            timeline.push(timeline_ms);
            cluster.node(broker)?.start()?;
            cluster.wait_until_formed()?;
            restore_leaders(cluster, options)?;
        }
        print_goal(&format!("map after killing {role}"), &map, MAP_MS_MAX, "ms");
        print_goal(
            &format!("timeline after killing {role}"),
            &timeline,
            TIMELINE_MS_MAX,
            "ms",
        );
    }
    Ok(())
}

/// Kills `broker` after `delay`, and returns the times of the map and the timeline in milliseconds.
fn measure(
    cluster: &mut Cluster,
    session: &mut Session,
    broker: i32,
    delay: Duration,
) -> Result<[f64; 2], Failure> {
    let start_page = viewer::load(session, &format!("?topic={PROBE_TOPIC}"))?;
    let map = start_page
        .regions
        .iter()
        .find(|it| it.path.starts_with("cluster-map"));
    let map = map.ok_or("the start page has no live map")?;
    map.poll_until(session, |it| has_leader(it, broker))?;
    let Page { markup, regions } = viewer::load(session, "timeline")?;
    let timeline = regions
        .first()
        .ok_or("the timeline does not update itself")?;
    let previous = latest_fencing(&markup, broker);
    let has_failed_over =
        |it: &str| it.contains("data-leader=") && !has_leader(it, broker) && !has_leader(it, -1);
    let has_cause = |it: &str| latest_fencing(it, broker).is_some_and(|id| Some(id) != previous);
    let (node, session) = (cluster.node(broker)?, &*session);
    let now = |()| Instant::now();
    thread::scope(|scope| {
        let map = scope.spawn(|| {
            map.poll_until(&mut session.fork(), has_failed_over)
                .map(now)
        });
        let timeline = scope.spawn(|| timeline.poll_until(&mut session.fork(), has_cause).map(now));
        thread::sleep(delay);
        let killed_at = Instant::now();
        node.kill();
        let shown_at = [join(map)?, join(timeline)?];
        if shown_at.iter().any(|time| *time < killed_at) {
            return Err(format!("broker {broker} failed before it was killed"));
        }
        Ok(shown_at.map(|time| (time - killed_at).as_secs_f64() * 1000.0))
    })
}

fn has_leader(map: &str, broker: i32) -> bool {
    map.contains(&format!("data-leader=\"{broker}\""))
}

/// Returns the ID of the newest entry that reports that `broker` was fenced.
fn latest_fencing(timeline: &str, broker: i32) -> Option<&str> {
    let (before, _) = timeline.split_once(&format!("Broker {broker} was fenced"))?;
    between(before.rsplit_once("<li class=\"event ")?.1, "id=\"", "\"")
}
