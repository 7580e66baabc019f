//! Test clusters, and an HTTP client that submits forms like a browser without scripts.

mod browser;
mod cluster;
mod html;
mod http;

use std::time::{Duration, Instant};

pub(crate) use browser::{Browser, client_tls};
pub(crate) use cluster::{AUTHORIZER, Process, TestCluster, password};
pub(crate) use html::{Form, Tag};
pub(crate) use http::{Request, Response, encode, encode_pairs};

/// A route that requires authentication but no permissions.
pub(crate) const OPENAPI: &str = "api/v1/openapi.json";
/// Time after which a test is considered hung.
const TIMEOUT: Duration = Duration::from_secs(90);

/// Calls `poll` until it returns a value.
#[track_caller]
pub(crate) fn wait_for<T>(description: &str, mut poll: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        if let Some(value) = poll() {
            return value;
        }
        assert!(Instant::now() < deadline, "timed out: {description}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

#[track_caller]
pub(crate) fn wait_until(description: &str, mut condition: impl FnMut() -> bool) {
    wait_for(description, || condition().then_some(()));
}

/// Splits a command line at its spaces.
pub(crate) fn words(command: &str) -> Vec<&str> {
    command.split(' ').collect()
}

/// Reloads a page until it contains all of `texts`.
#[track_caller]
pub(crate) fn wait_for_page(browser: &Browser, target: &str, texts: &[&str]) -> Response {
    wait_for(&format!("{target:.100} shows {texts:?}"), || {
        Some(browser.get(target)).filter(|page| texts.iter().all(|it| page.text().contains(it)))
    })
}

#[track_caller]
pub(crate) fn wait_for_text(browser: &Browser, target: &str, text: &str) -> Response {
    wait_for_page(browser, target, &[text])
}
