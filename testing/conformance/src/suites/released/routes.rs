//! The HTTP routes of a release: probes, console pages, and the API with all of its fields.

use std::collections::BTreeSet;

use serde_json::Value;

use super::data::{cli, create_topic};
use crate::Failure;
use crate::clients::http;
use crate::harness::brokers::{BrokerKind, free_address};
use crate::harness::cluster::{Cluster, Layout};

const METRICS_PATHS: [&str; 4] = ["/metrics", "/livez", "/readyz", "/can-stop"];
/// The pages that users can bookmark.
const CONSOLE_PATHS: [&str; 11] = [
    "/",
    "/broker?broker=0",
    "/group?group=a",
    "/groups",
    "/maintenance",
    "/partition?topic=a&partition=0",
    "/records?topic=a",
    "/security",
    "/timeline",
    "/topic?topic=a",
    "/topics",
];

/// Returns one line for each route, and for each type or value of an API parameter or field.
pub(super) fn list(kind: &BrokerKind) -> Result<BTreeSet<String>, Failure> {
    let (metrics, console) = (free_address()?, free_address()?);
    let layout = Layout::combined(1)
        .with_setting(&format!("highwater.metrics.listener={metrics}"))
        .with_setting(&format!("highwater.console.listener={console}"));
    let cluster = Cluster::start(kind, &layout)?;
    create_topic(&cluster, "a", &[])?;
    cli(&cluster, &["consume", "a", "-g", "a", "-e"], String::new())?;
    let description = http::send("GET", console, "/api/v1/openapi.json", "")?;
    let description = serde_json::from_str(&description).map_err(|it| format!("OpenAPI: {it}"))?;
    let mut lines = describe_api(&description);
    for (address, paths) in [(metrics, &METRICS_PATHS[..]), (console, &CONSOLE_PATHS)] {
        for path in paths {
            match http::send("GET", address, path, "") {
                // Probes respond with 503 if the result is negative.
                Err(error) if !error.contains(&format!("{path}: 503 ")) => return Err(error),
                _ => lines.insert(format!("GET {path}")),
            };
        }
    }
    Ok(lines)
}

fn describe_api(document: &Value) -> BTreeSet<String> {
    let mut api = ApiListing {
        document,
        references: Vec::new(),
        lines: BTreeSet::new(),
    };
    for (path, operations) in fields(&document["paths"]) {
        for (method, operation) in fields(operations) {
            let route = format!("{} /api/v1{path}", method.to_uppercase());
            for parameter in elements(&operation["parameters"]) {
                let name = parameter["name"].as_str().unwrap_or_default();
                api.add_schema(&format!("{route} query.{name}"), &parameter["schema"]);
            }
            for (name, body) in [
                ("request", &operation["requestBody"]),
                ("response", &operation["responses"]["200"]),
                ("error", &operation["responses"]["default"]),
            ] {
                for (media_type, content) in fields(&body["content"]) {
                    api.lines.insert(format!("{route} {name} {media_type}"));
                    api.add_schema(&format!("{route} {name}"), &content["schema"]);
                }
            }
        }
    }
    api.lines
}

/// Flattens an OpenAPI document. Schema names are omitted, because requests do not depend on them.
struct ApiListing<'a> {
    document: &'a Value,
    /// The references that are being expanded, to detect recursive types.
    references: Vec<&'a str>,
    lines: BTreeSet<String>,
}

impl<'a> ApiListing<'a> {
    fn add_schema(&mut self, path: &str, schema: &'a Value) {
        if let Some(reference) = schema["$ref"].as_str()
            && !self.references.contains(&reference)
            && let Some(target) = self.document.pointer(reference.trim_start_matches('#'))
        {
            self.references.push(reference);
            self.add_schema(path, target);
            self.references.pop();
        }
        for name in elements(&schema["type"]).iter().filter_map(Value::as_str) {
            self.lines.insert(format!("{path} {name}"));
        }
        for value in ["enum", "const"]
            .iter()
            .flat_map(|it| elements(&schema[it]))
        {
            self.lines.insert(format!("{path} = {value}"));
        }
        for (name, field) in
            fields(&schema["properties"]).chain(fields(&schema["patternProperties"]))
        {
            self.add_schema(&format!("{path}.{name}"), field);
        }
        for (keyword, suffix) in [
            ("allOf", ""),
            ("anyOf", ""),
            ("oneOf", ""),
            ("items", "[]"),
            ("additionalProperties", ".*"),
        ] {
            for part in elements(&schema[keyword]) {
                self.add_schema(&format!("{path}{suffix}"), part);
            }
        }
    }
}

fn fields(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

/// Returns the elements of an array, or a single value as one element.
fn elements(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(items) => items,
        single => std::slice::from_ref(single),
    }
}
