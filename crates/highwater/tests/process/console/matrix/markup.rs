//! Markup in stored data, query parameters, form fields and JSON properties.
//!
//! The inputs are discovered from links, forms and the OpenAPI description, so new ones are covered
//! automatically. [`send`] and [`load`] check every response.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde_json::{Value, json};

use super::cases::{CHANGES, ChangeCase, READS};
use super::checks::{MARKUP, URL_ATTRIBUTES, assert_no_leak, load, send};
use super::fixture::{Fixture, STORED_MARKUP};
use super::path_of;
use crate::console::harness::{Browser, Form, Response, encode, encode_pairs};

/// Number of links to follow that differ only in their parameter values. Links that contain markup
/// are counted separately.
const SIMILAR_LINKS_MAX: usize = 5;

/// Returns markup that is also a script URL and a `TYPE:NAME` principal.
fn payload() -> String {
    format!("javascript:{MARKUP}")
}

fn parameters(target: &str) -> BTreeMap<&str, &str> {
    let (_, query) = target.split_once('?').unwrap_or_default();
    query
        .split('&')
        .filter_map(|it| it.split_once('='))
        .collect()
}

fn with_payload(target: &str, name: &str) -> String {
    let payload = encode(&payload());
    let mut parameters = parameters(target);
    parameters.insert(name, &payload);
    let pairs: Vec<_> = parameters
        .iter()
        .map(|(name, value)| format!("{name}={value}"))
        .collect();
    format!("{}?{}", path_of(target), pairs.join("&"))
}

fn input_names(page: &Response) -> BTreeSet<String> {
    let tags = page.tags().into_iter().filter(|it| it.name != "meta");
    tags.filter_map(|it| it.attribute("name").map(str::to_owned))
        .collect()
}

fn links(page: &Response) -> Vec<String> {
    let attributes = page.tags().into_iter().flat_map(|tag| tag.attributes);
    let urls = attributes.filter(|(name, _)| name != "action" && URL_ATTRIBUTES.contains(&&**name));
    let urls = urls.filter_map(|(_, url)| url.split('#').next().map(str::to_owned));
    let forms = page.forms().into_iter().filter(|form| !form.is_post);
    urls.chain(forms.map(|it| format!("{}?{}", it.action, encode_pairs(&it.fields))))
        .collect()
}

/// Visits the pages that are reachable from the cases.
fn crawl(browser: &Browser, mut visit: impl FnMut(&str, &Response)) {
    let cases = READS
        .iter()
        .map(|it| it.0)
        .chain(CHANGES.iter().map(|it| it.form));
    let mut queue: VecDeque<_> = cases.chain(["login"]).map(str::to_owned).collect();
    let mut visited = BTreeMap::<_, BTreeSet<String>>::new();
    while let Some(target) = queue.pop_front() {
        let names: String = parameters(&target).into_keys().collect();
        let shape = (
            path_of(&target).to_owned(),
            names,
            target.contains("injected"),
        );
        let similar = visited.entry(shape).or_default();
        if target.starts_with("api/")
            || similar.len() >= SIMILAR_LINKS_MAX
            || !similar.insert(target.clone())
        {
            continue;
        }
        let page = load(browser, &target);
        visit(&target, &page);
        if page.has_type("text/html") {
            queue.extend(links(&page));
        }
    }
}

#[test]
fn markup_in_stored_data_and_page_parameters_is_text() {
    let fixture = Fixture::start();
    let before = fixture.observe_all();
    let (mut shown, mut tested) = (String::new(), BTreeSet::new());
    crawl(&fixture.admin, |target, page| {
        shown.push_str(&page.text());
        let mut names = input_names(page);
        names.extend(
            parameters(target)
                .into_keys()
                .chain(["notice", "page"])
                .map(str::to_owned),
        );
        let tab = parameters(target).get("tab").map(|&it| it.to_owned());
        for name in names {
            if tested.insert((path_of(target).to_owned(), tab.clone(), name.clone())) {
                load(&fixture.admin, &with_payload(target, &name));
            }
        }
    });
    let mut missing = STORED_MARKUP.to_vec();
    missing.retain(|label| !shown.contains(&format!("{label}<injected>")));
    assert!(
        missing.is_empty(),
        "no page shows the markup in {missing:?}"
    );
    crawl(&fixture.restricted, |_, page| assert_no_leak(page));
    assert_eq!(fixture.observe_all(), before);

    let user = format!("user{MARKUP}");
    load(&fixture.cluster.sign_in(&user), "topics").assert_text(&user);
    load(&fixture.anonymous, &encode(MARKUP)).assert_status(404);
    let mut tail = load(&fixture.admin, "records-tail?topic=public");
    tail.read_until("event: status");
    fixture.produce_markup();
    tail.read_until("json&lt;injected&gt;");
    assert!(!tail.body.contains("<injected"), "{tail}");
}

#[test]
fn markup_in_form_fields_and_api_requests_is_text() {
    let fixture = Fixture::start();
    let Fixture {
        anonymous, admin, ..
    } = &fixture;
    let before = fixture.observe_all();
    let description = admin.api("openapi.json");
    for (target, _) in READS.iter().filter(|it| it.0.starts_with("api/")) {
        let parameters = operations(&description, target)["get"]["parameters"].as_array();
        for parameter in parameters.into_iter().flatten() {
            load(
                admin,
                &with_payload(target, parameter["name"].as_str().unwrap()),
            );
        }
    }
    let login = load(anonymous, "login");
    submit_variants(anonymous, &login.form("login"), input_names(&login));
    for change in CHANGES {
        let form = fixture.fill_form(change);
        submit_variants(admin, &form, input_names(&load(admin, change.form)));
        let preview = send(admin.form_request(&form));
        let back = preview.apply_form().with(&[("_step", "edit")]);
        submit_variants(admin, &back, input_names(&preview));
        post_variants(admin, change, &description);
    }
    assert_eq!(fixture.observe_all(), before);

    // The confirmation and the message after a change repeat the name.
    let group = format!("group{MARKUP}");
    let target = format!("delete-group?group={}", encode(&group));
    let preview = send(admin.form_request(&load(admin, &target).form(&target)));
    let confirm =
        |typed| send(admin.form_request(&preview.apply_form().with(&[("_confirmation", typed)])));
    confirm(MARKUP).assert_status(400);
    let applied = confirm("confirm").assert_status(303);
    load(admin, applied.header("location").unwrap()).assert_text(&group);
}

/// Submits the form with markup in one field at a time, so that the other fields stay valid.
fn submit_variants(browser: &Browser, form: &Form, names: BTreeSet<String>) {
    for name in names {
        for value in [payload(), format!("topic:{MARKUP}={MARKUP}")] {
            let response = send(browser.form_request(&form.clone().with(&[(&name, &value)])));
            assert!(response.status < 500, "{name}: {response}");
        }
    }
}

fn operations<'a>(description: &'a Value, target: &str) -> &'a Value {
    let path = path_of(target).trim_start_matches("api/v1");
    description["paths"].get(path).expect(path)
}

fn post_variants(browser: &Browser, change: &ChangeCase, description: &Value) {
    let content = &operations(description, change.api)["post"]["requestBody"]["content"];
    let reference = content["application/json"]["schema"]["$ref"].as_str();
    let schema = reference.and_then(|it| description.pointer(it.strip_prefix('#')?));
    let properties = schema.and_then(|it| it["properties"].as_object());
    for name in properties.expect(change.api).keys() {
        for value in [json!(payload()), json!([MARKUP]), json!({ MARKUP: MARKUP })] {
            let mut body: Value = serde_json::from_str(change.body).expect("JSON");
            body[name] = value;
            let request = browser.request("POST", &format!("{}?dry_run=true", change.api));
            let response = send(request.json(&body));
            assert!(
                response.status < 500 && !response.json().is_null(),
                "{name}: {response}"
            );
        }
    }
}
