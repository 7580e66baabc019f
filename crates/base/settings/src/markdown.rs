//! Generates `docs/CONFIG.md` from the settings table.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use crate::setting::{Check, Scope, Setting, Treatment, UpdateMode};
use crate::table::{REMOVED, broker_settings, group_settings, sections, topic_settings};

const INTRODUCTION: &str = "# Settings

Generated from the table in `crates/base/settings` by `cargo xtask fix`.

Highwater reads Kafka's `server.properties`. The supported settings come first, followed by those \
                            that are rejected or ignored. In the Update column, *dynamic* means \
                            that a setting can be changed without a restart, for one broker or \
                            for all of them.

## Defaults that differ from Kafka's

| Setting | Highwater | Kafka |
|---|---|---|
";

const REJECTED_HEADER: &str = "
## Not supported

A node does not start if one of these settings differs from its default, which is shown after the \
                       name.

| Settings | Reason |
|---|---|
";

const IGNORED_HEADER: &str = "
## Ignored

These settings accept any valid value but have no effect. A node logs one warning for each that \
                       differs from its default, which is shown after the name.

| Settings | Reason |
|---|---|
";

const REMOVED_INTRODUCTION: &str = "
## Removed by Kafka

These settings come from earlier Kafka versions. Like all unknown keys, they are ignored with a \
                                    warning.

";

/// Renders all settings as Markdown.
pub fn markdown() -> String {
    let mut out = INTRODUCTION.to_owned();
    for setting in broker_settings().filter(|setting| setting.kafka_default.is_some()) {
        let highwater_default = setting.default.unwrap_or_default();
        let kafka_default = setting.kafka_default.unwrap_or_default();
        let _ = writeln!(
            out,
            "| `{}` | {highwater_default} | {kafka_default} |",
            setting.name
        );
    }
    append_overrides(&mut out, "Topics", "topic", topic_settings());
    append_overrides(&mut out, "Groups", "group", group_settings());
    for (title, settings) in sections() {
        let mut settings = settings.iter().filter(|it| has_own_row(it)).peekable();
        if settings.peek().is_none() {
            continue;
        }
        let _ = write!(out, "\n## {title}\n\n");
        out.push_str(
            "| Setting | Type | Default | Valid values | Description | Update \
             |\n|---|---|---|---|---|---|\n",
        );
        for setting in settings {
            let change = match setting.update {
                UpdateMode::ReadOnly => "restart",
                UpdateMode::PerBroker => "dynamic, per broker",
                UpdateMode::ClusterWide => "dynamic",
                UpdateMode::ClusterOnly => "dynamic, for all brokers",
                UpdateMode::DynamicOnly => "only dynamic, for all brokers",
            };
            append_row(&mut out, setting, change);
        }
    }
    append_unsupported(&mut out);
    out
}

/// Appends the section for the settings that one kind of resource can override.
fn append_overrides<'a>(
    out: &mut String,
    title: &str,
    resource: &str,
    settings: impl Iterator<Item = &'a Setting>,
) {
    let _ = write!(
        out,
        "\n## {title}\n\nIf a {resource} does not override a setting, the broker setting in the \
         last column applies.\n\n| Setting | Type | Default | Valid values | Description | Broker \
         setting |\n|---|---|---|---|---|---|\n"
    );
    for setting in settings.filter(|setting| has_own_row(setting)) {
        let synonyms = setting.synonyms.iter();
        let names: Vec<String> = synonyms.map(|(name, _)| format!("`{name}`")).collect();
        append_row(out, setting, &names.join(", "));
    }
}

/// Returns whether the setting is public and supported, and so gets its own row.
fn has_own_row(setting: &Setting) -> bool {
    !setting.internal && setting.treatment == Treatment::Supported
}

/// Appends the rejected, ignored and removed settings, grouped by reason.
fn append_unsupported(out: &mut String) {
    let all = || {
        let all = broker_settings()
            .chain(topic_settings())
            .chain(group_settings());
        all.filter(|setting| !setting.internal)
    };
    let rejected = all().filter_map(|setting| match setting.treatment {
        Treatment::Rejected(reason) => Some((reason, setting)),
        Treatment::Supported | Treatment::Ignored(_) => None,
    });
    out.push_str(REJECTED_HEADER);
    append_by_reason(out, rejected);
    let ignored = all().filter_map(|setting| match setting.treatment {
        Treatment::Ignored(reason) => Some((reason, setting)),
        Treatment::Supported | Treatment::Rejected(_) => None,
    });
    out.push_str(IGNORED_HEADER);
    append_by_reason(out, ignored);
    out.push_str(REMOVED_INTRODUCTION);
    let mut removed: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (key, reason) in REMOVED {
        removed.entry(reason).or_default().push(format!("`{key}`"));
    }
    for (reason, keys) in removed {
        let _ = writeln!(out, "- {}. {reason}.", keys.join(", "));
    }
}

fn append_by_reason<'a>(out: &mut String, settings: impl Iterator<Item = (&'a str, &'a Setting)>) {
    let mut reasons: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (reason, setting) in settings {
        let default = setting.default.filter(|default| !default.is_empty());
        let default =
            default.map_or_else(String::new, |default| format!(" {}", abbreviate(default)));
        let scope = match setting.scope {
            Scope::Broker => "",
            Scope::Topic => " (topic)",
            Scope::Group => " (group)",
        };
        let entry = format!("`{}`{scope}{default}", setting.name);
        reasons.entry(reason).or_default().push(entry);
    }
    for (reason, keys) in reasons {
        let _ = writeln!(out, "| {} | {reason} |", keys.join(", "));
    }
}

fn append_row(out: &mut String, setting: &Setting, last_column: &str) {
    let default = setting.default.map_or_else(String::new, format_default);
    let kind = setting.kind.name().to_ascii_lowercase();
    let _ = writeln!(
        out,
        "| `{}` | {kind} | {default} | {} | {} | {last_column} |",
        setting.name,
        format_valid_values(setting.check),
        setting.doc
    );
}

fn format_valid_values(check: Check) -> String {
    match check {
        Check::Any => String::new(),
        Check::AtLeast(min) => format!("≥ {min}"),
        Check::Between(min, max) => format!("{min} to {max}"),
        Check::GzipLevel => "1 to 9, -1".to_owned(),
        Check::LimitOrNone => "not 0".to_owned(),
        Check::NotEmpty => "not empty".to_owned(),
        Check::OneOf(words) => words.join(", "),
        Check::EachOf(words) => format!("any of {}", words.join(", ")),
        Check::HostLimits => "host:limit, …".to_owned(),
        Check::BrokerIds => "broker ID, …".to_owned(),
        Check::BalancerRequest => "balance, repair:broker ID, …".to_owned(),
        Check::TopicNames => "topic, …".to_owned(),
        Check::RestoreSource => "topic:topic ID:leader epoch".to_owned(),
        Check::Throttled => "`*`, partition:broker, …".to_owned(),
    }
}

fn format_default(default: &str) -> String {
    match abbreviate(default) {
        "" => "(empty)".to_owned(),
        same if same == default => format!("`{default}`"),
        shorter => shorter.to_owned(),
    }
}

/// Abbreviates very large default values.
fn abbreviate(default: &str) -> &str {
    match default {
        "9223372036854775807" => "2^63−1",
        "2147483647" => "2^31−1",
        "1.7976931348623157E308" => "1.8E308",
        _ => default,
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_setting_is_listed_once() {
        let text = super::markdown();
        for setting in crate::broker_settings().filter(|setting| !setting.internal) {
            let is_shown = super::has_own_row(setting);
            let kind = setting.kind.name().to_lowercase();
            let row = format!("| `{}` | {kind} | ", setting.name);
            assert_eq!(text.contains(&row), is_shown, "{row}");
            let entries = ["| ", ", "].map(|before| format!("{before}`{}`", setting.name));
            let after = text.split("## Not supported").nth(1).expect("a list");
            let listed = entries.iter().any(|entry| after.contains(entry));
            assert_eq!(listed, !is_shown, "{}", setting.name);
        }
    }
}
