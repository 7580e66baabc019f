//! Loads and polls pages as the console's script does, at the intervals in their markup.

use std::thread;
use std::time::{Duration, Instant};

use conformance::Failure;

use super::STEP_TIMEOUT;
use super::server::{Session, between};

/// The attribute of a section that is still loading or has failed.
const PROBLEM: &str = "data-problem=";
/// The placeholder for a group's diagnosis.
const MEASURING: &str = "Measuring the group";

/// A page, or a part of one, that updates itself.
#[derive(PartialEq, Debug)]
pub(super) struct Region {
    pub(super) path: String,
    /// The pause between a response and the next request.
    pub(super) interval: Duration,
}

impl Region {
    /// Reloads the region until `is_done` accepts its markup.
    pub(super) fn poll_until(
        &self,
        session: &mut Session,
        is_done: impl Fn(&str) -> bool,
    ) -> Result<(), Failure> {
        let deadline = Instant::now() + STEP_TIMEOUT;
        loop {
            let markup = session.get(&self.path)?;
            if is_done(&markup) {
                return Ok(());
            }
            if Instant::now() > deadline {
                return Err(format!("timed out while polling /{}: {markup}", self.path));
            }
            thread::sleep(self.interval);
        }
    }
}

pub(super) struct Page {
    pub(super) markup: String,
    pub(super) regions: Vec<Region>,
}

/// Loads a page and its live regions, until no section is loading or shows an error.
pub(super) fn load(session: &mut Session, path: &str) -> Result<Page, Failure> {
    let deadline = Instant::now() + STEP_TIMEOUT;
    loop {
        let markup = session.get(path)?;
        let regions = find_regions(path, &markup);
        let Some((_, problem)) = markup.split_once(PROBLEM) else {
            for region in regions.iter().filter(|it| it.path != path) {
                region.poll_until(session, |it| {
                    !it.contains(PROBLEM) && !it.contains(MEASURING)
                })?;
            }
            return Ok(Page { markup, regions });
        };
        match regions.first() {
            Some(page) if Instant::now() < deadline => thread::sleep(page.interval),
            _ => return Err(format!("/{path} is incomplete: {problem:.300}")),
        }
    }
}

fn find_regions(page: &str, markup: &str) -> Vec<Region> {
    let region = |tag| {
        let interval = between(tag, "data-interval=\"", "\"")?.parse().ok()?;
        let path = between(tag, "data-live=\"", "\"").unwrap_or(page);
        Some(Region {
            path: path.replace("&amp;", "&"),
            interval: Duration::from_millis(interval),
        })
    };
    markup.split('<').filter_map(region).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_and_live_regions_have_their_own_intervals() {
        let markup = r#"<main data-interval="900"><p data-live="map?a&amp;b" data-interval="200">"#;
        let expected = [("page", 900), ("map?a&b", 200)].map(|(path, interval)| Region {
            path: path.to_owned(),
            interval: Duration::from_millis(interval),
        });
        assert_eq!(find_regions("page", markup), expected);
    }
}
