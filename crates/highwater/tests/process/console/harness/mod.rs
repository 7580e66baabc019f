//! Test clusters, and an HTTP client that submits forms like a browser without scripts.

mod browser;
mod cluster;
mod html;
mod http;

pub(crate) use crate::polling::{TIMEOUT, wait_for, wait_until};

pub(crate) use browser::{Browser, client_tls};
pub(crate) use cluster::{AUTHORIZER, Process, TestCluster, password};
pub(crate) use html::{Form, Tag};
pub(crate) use http::{Request, Response, encode, encode_pairs};

/// A route that requires authentication but no permissions.
pub(crate) const OPENAPI: &str = "api/v1/openapi.json";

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
