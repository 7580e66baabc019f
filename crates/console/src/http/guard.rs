//! Defences against other sites: DNS rebinding, cross-site requests, framing and injected content.

use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderValue, StatusCode};

use crate::config::{Config, is_loopback};
use crate::error::Error;

const RESPONSE_HEADERS: [(&str, &str); 6] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; \
         connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
    ),
    ("x-content-type-options", "nosniff"),
    ("x-frame-options", "DENY"),
    ("cross-origin-resource-policy", "same-origin"),
    ("referrer-policy", "same-origin"),
    ("cache-control", "no-store"),
];
const URL_REMEDY: &str = "If the console is behind a proxy or has another name, set \
                          highwater.console.url to the URL that browsers use.";

/// Returns the value of a header. A value that is not ASCII is returned as empty, not as missing.
pub(crate) fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers
        .get(name)
        .map(|value| value.to_str().unwrap_or_default())
}

/// Rejects a request that is addressed to an unknown host or that another site has sent. Links from
/// other sites are allowed.
pub(super) fn check_request(config: &Config, headers: &HeaderMap) -> Result<(), Error> {
    let host = header(headers, "host").unwrap_or_default();
    if !is_own_host(config, host) {
        let message = format!("the console is not served under the name \"{host:.100}\"");
        return Err(Error::new(
            StatusCode::MISDIRECTED_REQUEST,
            message,
            URL_REMEDY,
        ));
    }
    if let Some(origin) = header(headers, "origin")
        && !origin.eq_ignore_ascii_case(&format!("{}://{host}", config.scheme()))
        && config.url.as_ref().is_none_or(|url| url.origin != origin)
    {
        let message = format!("requests from the origin \"{origin:.100}\" are not allowed");
        return Err(Error::forbidden(message, URL_REMEDY));
    }
    if matches!(
        header(headers, "sec-fetch-site"),
        Some("cross-site" | "same-site")
    ) && header(headers, "sec-fetch-dest") != Some("document")
    {
        return Err(Error::forbidden(
            "other sites cannot embed the console",
            "Open it in its own tab.",
        ));
    }
    Ok(())
}

fn is_own_host(config: &Config, header: &str) -> bool {
    let Ok(authority) = header.parse::<Authority>() else {
        return false;
    };
    let host = authority.host().trim_matches(['[', ']']);
    let mut names = config
        .hosts
        .iter()
        .chain(config.url.as_ref().map(|url| &url.host));
    let is_named = names.any(|name| name.trim_matches(['[', ']']).eq_ignore_ascii_case(host));
    !header.contains('@') && (is_loopback(host) || is_named)
}

/// Requires the `Origin` header, whose value [`check_request`] has checked.
pub(super) fn check_form(headers: &HeaderMap) -> Result<(), Error> {
    if !headers.contains_key("origin") {
        return Err(Error::forbidden(
            "the form was submitted without an Origin header",
            "Programs should use /api/v1.",
        ));
    }
    check_content_type(headers, "application/x-www-form-urlencoded")
}

pub(super) fn check_content_type(headers: &HeaderMap, expected: &str) -> Result<(), Error> {
    let value = header(headers, "content-type").unwrap_or_default();
    let media_type = value.split(';').next().unwrap_or_default().trim();
    if media_type.eq_ignore_ascii_case(expected) {
        return Ok(());
    }
    Err(Error::new(
        StatusCode::UNSUPPORTED_MEDIA_TYPE,
        format!("the content type \"{media_type:.100}\" is not supported"),
        format!("Send Content-Type: {expected}."),
    ))
}

pub(super) fn add_response_headers(headers: &mut HeaderMap) {
    for (name, value) in RESPONSE_HEADERS {
        headers
            .entry(name)
            .or_insert(HeaderValue::from_static(value));
    }
}
