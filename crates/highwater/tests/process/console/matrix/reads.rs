//! The routes that only read, for each user.

use super::cases::{PUBLIC_ROUTES, READS};
use super::checks::{HIDDEN, assert_no_leak, assert_unauthenticated, load, send};
use super::fixture::Fixture;
use crate::console::harness::OPENAPI;

#[test]
fn reads_show_only_permitted_data_and_change_nothing() {
    let fixture = Fixture::start();
    let Fixture {
        anonymous,
        restricted,
        admin,
        ..
    } = &fixture;
    let before = fixture.observe_all();
    let (mut shown_to_admin, mut mismatches) = (String::new(), Vec::new());
    for &(target, status) in READS {
        // The administrator is first, so that a cache shared between users would leak.
        let permitted = load(admin, target);
        shown_to_admin.push_str(&permitted.body);
        let mut responses = vec![(permitted, 200), (load(restricted, target), status)];
        assert_no_leak(&responses[1].0);
        if target.contains(HIDDEN) {
            // The status must not reveal whether a resource exists, and reading must not create it.
            let missing = target.replace(HIDDEN, "missing-");
            responses.push((load(restricted, &missing), status));
            load(admin, &missing);
        }
        responses.retain(|(response, status)| response.status != *status);
        mismatches.extend(
            responses
                .iter()
                .map(|(it, status)| format!("expected {status}: {it}")),
        );
        assert_unauthenticated(load(anonymous, target));
        let request = admin.request("GET", target);
        send(request.clone().header("host", "other.example")).assert_status(421);
        send(request.header("origin", "http://other.example")).assert_status(403);
    }
    assert!(mismatches.is_empty(), "{mismatches:#?}");
    for name in ["topic", "record", "group", "principal", "user", "quota"] {
        assert!(
            shown_to_admin.contains(&format!("{HIDDEN}{name}")),
            "{name}"
        );
    }
    assert!(!shown_to_admin.contains(&fixture.cluster.password("admin")));
    assert_eq!(fixture.observe_all(), before);
    check_denied_streams(&fixture);
    check_public_routes(&fixture);
}

/// A live tail requires READ, even if no record arrives.
fn check_denied_streams(fixture: &Fixture) {
    for path in ["records-tail", "api/v1/records/tail"] {
        let tail = load(&fixture.restricted, &format!("{path}?topic=listed"));
        assert_no_leak(&tail.assert_status(403));
    }
}

fn check_public_routes(fixture: &Fixture) {
    let logout = load(&fixture.admin, "topics").form("logout");
    for browser in [&fixture.anonymous, &fixture.restricted, &fixture.admin] {
        for (_, path) in PUBLIC_ROUTES.iter().filter(|(method, _)| *method == "GET") {
            assert_no_leak(&load(browser, path).assert_status(200));
        }
        assert_no_leak(&browser.sign_in("admin", "wrong").assert_status(401));
    }
    send(fixture.anonymous.form_request(&logout)).assert_status(303);
    for browser in [&fixture.restricted, &fixture.admin] {
        send(browser.form_request(&load(browser, "topics").form("logout"))).assert_status(303);
        assert_unauthenticated(load(browser, OPENAPI));
    }
}
