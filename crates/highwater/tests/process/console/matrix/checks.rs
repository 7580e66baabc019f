//! Assertions that hold for the responses of all routes.

use crate::console::harness::{Browser, Request, Response, wait_for};

/// Text that adds an element or an attribute named `injected` wherever it is not escaped.
pub(super) const MARKUP: &str = "<injected>\" injected '></textarea><injected>";
/// The prefix of all names and data that the restricted user must not see.
pub(super) const HIDDEN: &str = "hidden-";
pub(super) const URL_ATTRIBUTES: [&str; 5] = ["href", "src", "action", "data-live", "data-stream"];

/// Sends a request, and checks the response's security headers and escaping.
pub(super) fn send(request: Request<'_>) -> Response {
    let response = request.send();
    assert_ne!(response.status, 500, "{response}");
    check_headers(&response);
    if response.has_type("text/html") {
        check_html(&response);
    }
    response
}

/// Sends a GET request until no section is waiting for the brokers or for a free stream.
pub(super) fn load(browser: &Browser, target: &str) -> Response {
    wait_for(target, || {
        let response = send(browser.request("GET", target));
        let is_waiting = response.status == 429 || response.is_loading();
        (!is_waiting).then_some(response)
    })
}

fn check_headers(response: &Response) {
    let header = |name| response.header(name).unwrap_or_default();
    let policy = header("content-security-policy");
    for directive in [
        "default-src 'none'",
        "script-src 'self';",
        "form-action 'self'",
        "base-uri 'none'",
        "frame-ancestors 'none'",
    ] {
        assert!(
            policy.contains(directive) && !policy.contains("unsafe"),
            "{response}"
        );
    }
    assert_eq!(header("x-content-type-options"), "nosniff", "{response}");
    assert_eq!(header("referrer-policy"), "same-origin", "{response}");
    assert_eq!(header("access-control-allow-origin"), "", "{response}");
    assert_eq!(header("www-authenticate"), "", "{response}");
    assert!(is_relative(header("location")), "{response}");
    let has_any_type = |types: &[&str]| types.iter().any(|it| response.has_type(it));
    if !has_any_type(&["text/css", "text/javascript", "image/svg+xml"]) {
        assert_eq!(header("cache-control"), "no-store", "{response}");
    }
    if response.request.contains(" /api/")
        && !has_any_type(&["application/json", "text/event-stream"])
    {
        assert!(
            header("content-disposition").starts_with("attachment"),
            "{response}"
        );
    }
}

fn check_html(response: &Response) {
    for tag in response.tags() {
        let is_inline = ["script", "style"].contains(&tag.name.as_str()) && !tag.text.is_empty();
        assert!(
            tag.name != "injected" && !is_inline,
            "{tag:?} in {response}"
        );
        for (name, value) in &tag.attributes {
            let is_unsafe = name == "injected"
                || name == "style"
                || name.starts_with("on")
                || URL_ATTRIBUTES.contains(&name.as_str()) && !is_relative(value);
            assert!(!is_unsafe, "{tag:?} in {response}");
        }
    }
}

/// Returns whether a URL is encoded and stays within the console, under any path prefix.
fn is_relative(url: &str) -> bool {
    !url.starts_with('/') && !url.contains(['<', '"']) && !super::path_of(url).contains(':')
}

/// Asserts that a response has no confidential text, except for names from the request's own URL.
#[track_caller]
pub(super) fn assert_no_leak(response: &Response) {
    let requested = response
        .request
        .split(['=', '&'])
        .filter(|it| it.starts_with(HIDDEN));
    let body = requested.fold(response.body.clone(), |body, name| body.replace(name, ""));
    if let Some(start) = body.find(HIDDEN) {
        panic!("\"{:.60}\" leaked: {response}", &body[start..]);
    }
}

/// Asserts that the response demands a login and reveals nothing about the cluster.
#[track_caller]
pub(super) fn assert_unauthenticated(response: Response) {
    match response.header("location") {
        Some(location) => assert!(location.starts_with("login?") && response.body.is_empty()),
        None => assert_no_leak(&response.assert_status(401).assert_text("not signed in")),
    }
}
