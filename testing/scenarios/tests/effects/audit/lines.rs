//! Captures the audit lines and log lines of the simulated nodes on the current thread.

use std::cell::RefCell;
use std::fmt::Debug;
use std::sync::Once;

use serde_json::Value;
use tracing::field::Field;
use tracing::{Event, Subscriber};
use tracing_subscriber::filter::filter_fn;
use tracing_subscriber::layer::{Context, Layer, SubscriberExt as _};
use tracing_subscriber::util::SubscriberInitExt as _;

#[derive(Default, Debug)]
pub(super) struct CapturedLines {
    pub(super) audit: Vec<Value>,
    /// Denials and changes in the node's log.
    pub(super) log: Vec<String>,
}

thread_local! {
    static LINES: RefCell<CapturedLines> = RefCell::default();
}

struct CaptureLayer;

impl<S: Subscriber> Layer<S> for CaptureLayer {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let mut message = String::new();
        event.record(&mut |field: &Field, value: &dyn Debug| {
            if field.name() == "message" {
                message = format!("{value:?}");
            }
        });
        LINES.with_borrow_mut(|lines| match event.metadata().target() {
            "audit" => lines
                .audit
                .push(serde_json::from_str(&message).expect("valid JSON")),
            _ => lines.log.push(message),
        });
    }
}

/// Returns the lines since the last call. The first call starts the capture.
pub(super) fn take_captured() -> CapturedLines {
    // Use a global subscriber: a scoped one misses call sites first reached on another thread.
    static INSTALL: Once = Once::new();
    INSTALL.call_once(|| {
        let filter = filter_fn(|event| ["audit", "authorizer", "admin"].contains(&event.target()));
        tracing_subscriber::registry()
            .with(CaptureLayer.with_filter(filter))
            .init();
        tracing::callsite::rebuild_interest_cache();
    });
    LINES.take()
}

pub(super) fn field<'a>(line: &'a Value, name: &str) -> &'a str {
    line[name]
        .as_str()
        .unwrap_or_else(|| panic!("no {name} in {line}"))
}

/// Summarizes a line as its action or denied operation, its resource, and its details in
/// alphabetical order.
pub(super) fn summarize(line: &Value) -> String {
    let resource = field(line, "resource");
    if line["event"] == "denied" {
        return format!("denied {} {resource}", field(line, "operation"));
    }
    let common = [
        "event",
        "principal",
        "host",
        "request",
        "action",
        "resource",
        "resources",
    ];
    let generated = ["topic_id", "token_id", "expiry_ms"];
    let mut names: Vec<_> = line.as_object().expect("an object").keys().collect();
    names.retain(|name| !common.iter().chain(&generated).any(|other| other == name));
    names.sort();
    let details = names
        .iter()
        .map(|name| format!(" {name}={}", field(line, name)));
    format!(
        "{} {resource}{}",
        field(line, "action"),
        details.collect::<String>()
    )
}
