//! The routes that make changes. Each change is first attempted in every way that must fail. The
//! administrator then applies it, which proves that the request was valid and its effect visible.

use super::cases::{CHANGES, ChangeCase};
use super::checks::{assert_no_leak, assert_unauthenticated, load, send};
use super::fixture::Fixture;
use crate::console::harness::{Browser, Form, Process, Request, encode_pairs, wait_until};

/// Starts `highwater console --read-only` with the administrator's credentials, and signs in.
fn start_read_only(fixture: &Fixture) -> (Process, Browser) {
    let arguments = ["console", "--port=0", "--read-only", "-o", "json"];
    let mut process = Process::spawn(&mut fixture.cluster.command(&arguments));
    let details = process.read_json();
    let browser = Browser::new(details["console"].as_str().expect("a URL"));
    browser
        .get(details["link"].as_str().expect("a link"))
        .assert_status(303);
    load(&browser, "topics").assert_text("hidden-topic");
    (process, browser)
}

/// Returns `form` with the CSRF token of the session in `browser`.
fn with_token_of(browser: &Browser, form: &Form) -> Form {
    let logout = load(browser, "topics").form("logout");
    form.clone()
        .with(&[("_token", logout.field("_token").expect("a token"))])
}

fn assert_cross_site_variants_fail(request: &Request<'_>) {
    for (header, value, status) in [
        ("host", "other.example", 421),
        ("origin", "http://other.example", 403),
        ("origin", "null", 403),
        ("content-type", "text/plain; application/json", 415),
        ("content-type", "multipart/form-data", 415),
    ] {
        send(request.clone().header(header, value)).assert_status(status);
    }
    send(request.clone().without_header("content-type")).assert_status(415);
}

#[test]
fn only_confirmed_form_of_administrator_changes_cluster() {
    let fixture = Fixture::start();
    let Fixture {
        anonymous,
        restricted,
        admin,
        ..
    } = &fixture;
    let (_process, read_only) = start_read_only(&fixture);
    for change in CHANGES {
        let before = fixture.observe(change);
        let filled = fixture.fill_form(change);
        let unconfirmed = send(admin.form_request(&filled))
            .assert_status(200)
            .apply_form();
        let confirmed = unconfirmed
            .clone()
            .with(&[("_confirmation", change.confirmation)]);
        let submit_as =
            |browser: &Browser, form| send(browser.form_request(&with_token_of(browser, form)));

        assert_unauthenticated(load(anonymous, change.form));
        assert_unauthenticated(send(anonymous.form_request(&confirmed)));
        // Kafka cannot validate every change in advance, so the preview may succeed.
        for response in [
            load(restricted, change.form),
            submit_as(restricted, &filled),
        ] {
            assert!([200, 403].contains(&response.status), "{response}");
            assert_no_leak(&response);
        }
        assert_no_leak(&submit_as(restricted, &confirmed).assert_status(403));
        load(&read_only, change.form).assert_status(403);
        submit_as(&read_only, &confirmed)
            .assert_status(403)
            .assert_text("read-only");

        let request = admin.form_request(&confirmed);
        assert_cross_site_variants_fail(&request);
        send(request.clone().without_header("origin")).assert_status(403);
        for forged in [
            confirmed.clone().without("_token"),
            with_token_of(restricted, &confirmed),
        ] {
            send(admin.form_request(&forged)).assert_status(403);
        }
        let separator = if change.form.contains('?') { '&' } else { '?' };
        let as_link = format!(
            "{}{separator}{}",
            change.form,
            encode_pairs(&confirmed.fields)
        );
        load(admin, &as_link).assert_status(200);
        if !change.confirmation.is_empty() {
            send(admin.form_request(&unconfirmed)).assert_status(400);
        }
        assert_eq!(fixture.observe(change), before, "{}", change.form);

        send(request).assert_status(303);
        wait_until(change.form, || fixture.observe(change) != before);
    }
}

fn api_request<'a>(browser: &'a Browser, change: &ChangeCase, query: &str) -> Request<'a> {
    let request = browser.request("POST", &format!("{}{query}", change.api));
    request
        .without_header("origin")
        .body("application/json", change.body)
}

#[test]
fn only_api_request_of_administrator_changes_cluster() {
    let fixture = Fixture::start();
    let Fixture {
        cluster,
        anonymous,
        restricted,
        admin,
        ..
    } = &fixture;
    let (_process, read_only) = start_read_only(&fixture);
    let program = |user| cluster.browser().with_basic(user, &cluster.password(user));
    for change in CHANGES {
        let before = fixture.observe(change);
        assert_unauthenticated(send(api_request(anonymous, change, "")));
        for browser in [restricted, &program("restricted")] {
            assert_no_leak(&send(api_request(browser, change, "?dry_run=true")));
            let denial = send(api_request(browser, change, "")).assert_status(403);
            assert_no_leak(&denial.assert_text("_AUTHORIZATION_FAILED"));
        }
        send(api_request(&read_only, change, ""))
            .assert_status(403)
            .assert_text("read-only");
        assert_cross_site_variants_fail(&api_request(admin, change, ""));
        send(api_request(admin, change, "?dry_run=true")).assert_status(200);
        assert_eq!(fixture.observe(change), before, "{}", change.api);

        send(api_request(&program("admin"), change, "")).assert_status(200);
        wait_until(change.api, || fixture.observe(change) != before);
    }
}
