//! Tests every route as an anonymous, a restricted and an administrative user, and with markup in
//! every input. A new route needs an entry in `cases`.

mod cases;
mod changes;
mod checks;
mod fixture;
mod markup;
mod reads;

use std::collections::BTreeSet;

use cases::{CHANGES, PUBLIC_ROUTES, READS};

/// Returns a target without its query and its leading `./`.
fn path_of(target: &str) -> &str {
    target
        .split('?')
        .next()
        .unwrap_or_default()
        .trim_start_matches("./")
}

#[test]
fn every_route_has_a_case() {
    let route =
        |method, target: &str, is_public| (method, format!("/{}", path_of(target)), is_public);
    let mut covered = BTreeSet::from(PUBLIC_ROUTES.map(|(method, path)| route(method, path, true)));
    covered.extend(READS.iter().map(|(target, _)| route("GET", target, false)));
    for change in CHANGES {
        covered.extend(["GET", "POST"].map(|method| route(method, change.form, false)));
        covered.insert(route("POST", change.api, false));
    }
    let routes = console::routes().into_iter();
    let routes = routes
        .map(|it| (it.method, it.path, it.is_public))
        .collect();
    let mismatches: Vec<_> = covered.symmetric_difference(&routes).collect();
    assert!(
        mismatches.is_empty(),
        "update matrix/cases.rs for {mismatches:?}"
    );
}
