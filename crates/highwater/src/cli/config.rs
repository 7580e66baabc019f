//! `highwater config` and `highwater topic config`.

use client::{ChangeMode, Cluster, ConfigChange, Resource};
use views::configs::{self, DescribeOptions};

use super::Failure;
use super::arguments::{ConfigCommand, parse_setting};
use super::failure::USAGE;
use super::output::{self, Output};
use super::usage::hide_value;

pub(crate) fn run(
    command: &ConfigCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        ConfigCommand::Check(command) => super::server::check::run(command, Some(cluster), output),
        ConfigCommand::Describe {
            whose,
            all,
            explain,
        } => {
            let (resource, rest) = parse_resource(whose)?;
            if let Some(word) = rest.first() {
                return Err(Failure::usage(format!("unexpected {}", hide_value(word))));
            }
            let detail = DescribeOptions {
                include_defaults: *all,
                documentation: *explain,
            };
            describe(&resource, detail, cluster, output)
        }
        ConfigCommand::Set {
            whose_and_what,
            dry_run,
        } => {
            let (resource, rest) = parse_resource(whose_and_what)?;
            let changes = parse_assignments(rest)?;
            self::alter_settings(&resource, &changes, change_mode(*dry_run), cluster, output)
        }
        ConfigCommand::Delete {
            whose_and_what,
            dry_run,
        } => {
            let (resource, rest) = parse_resource(whose_and_what)?;
            reject_values(rest, &resource, cluster)?;
            let changes: Vec<_> = rest.iter().cloned().map(ConfigChange::Delete).collect();
            self::alter_settings(&resource, &changes, change_mode(*dry_run), cluster, output)
        }
    }
}

fn parse_assignments(arguments: &[String]) -> Result<Vec<ConfigChange>, Failure> {
    let mut changes = Vec::new();
    let mut may_continue_secret = false;
    for (argument, number) in arguments.iter().zip(1..) {
        // The rest of a password that was split at a space can contain an equals sign.
        let setting = parse_setting(argument).ok();
        let setting = setting.filter(|(key, _)| !may_continue_secret || is_setting_name(key));
        let Some((key, value)) = setting else {
            // The argument is not quoted, because it may be part of a password.
            return Err(Failure::new(
                USAGE,
                format!("setting {number} of {} is not KEY=VALUE", arguments.len()),
                "Pass each setting as a separate argument, with no spaces around =. Quote a value \
                 that contains spaces.",
            ));
        };
        may_continue_secret = value.is_empty() || settings::may_hold_secret(&key, &value);
        changes.push(ConfigChange::Set(key, value));
    }
    Ok(changes)
}

fn is_setting_name(key: &str) -> bool {
    key.contains('.')
        || settings::broker_setting(key).is_some()
        || settings::topic_setting(key).is_some()
}

/// Fails if a key is followed by a value, which may be a password, unless it is stored like that.
fn reject_values(
    keys: &[String],
    resource: &Resource,
    cluster: &mut Cluster,
) -> Result<(), Failure> {
    for argument in keys {
        if let Some((key, _)) = argument.split_once(['=', ':']) {
            let stored = cluster.describe_configs(resource)?;
            if !stored.iter().any(|it| it.name == *argument) {
                return Err(Failure::usage(format!("expected {key} without a value")));
            }
        }
    }
    Ok(())
}

/// Parses the leading words that name a resource, and returns the remaining arguments.
fn parse_resource(words: &[String]) -> Result<(Resource, &[String]), Failure> {
    let words: (&str, &[String]) = match words {
        [kind, rest @ ..] => (kind.as_str(), rest),
        [] => ("", &[]),
    };
    match words {
        ("brokers", rest) => Ok((Resource::AllBrokers, rest)),
        ("topic", [name, rest @ ..]) if !name.contains('=') => {
            Ok((Resource::Topic(name.clone()), rest))
        }
        ("group", [id, rest @ ..]) => Ok((Resource::Group(id.clone()), rest)),
        ("broker", [id, rest @ ..]) => {
            let id = id
                .parse()
                .map_err(|_| Failure::usage(format!("invalid broker ID: {}", hide_value(id))))?;
            Ok((Resource::Broker(id), rest))
        }
        _ => Err(Failure::usage(
            "expected topic NAME, group ID, broker ID or brokers",
        )),
    }
}

pub(crate) fn describe(
    resource: &Resource,
    detail: DescribeOptions,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let list = configs::describe(cluster, resource, detail)?;
    if output.is_json() {
        return output.print_view(&list);
    }
    let mut columns = vec!["key", "value", "source", "change"];
    if detail.documentation {
        columns.push("what it does");
    }
    let mut text = output::format_table(&columns, &output::views_to_rows(&columns, &list.settings));
    text.extend(list.notes.iter().map(|note| format!("{note}\n")));
    let hidden = list.omitted_defaults;
    if hidden > 0 {
        text.push_str(&format!(
            "{hidden} more settings have their default value; --all shows them\n"
        ));
    }
    output::print_text(&text)
}

pub(crate) fn change_mode(dry_run: bool) -> ChangeMode {
    if dry_run {
        ChangeMode::ValidateOnly
    } else {
        ChangeMode::Apply
    }
}

pub(crate) fn alter_settings(
    resource: &Resource,
    changes: &[ConfigChange],
    mode: ChangeMode,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let result = configs::alter(cluster, resource, changes, mode)?;
    if let Some(warning) = &result.warning {
        output::print_warning(warning);
    }
    let unknown = changes
        .iter()
        .filter_map(|change| match (resource, change) {
            (Resource::Topic(_) | Resource::Group(_), _) => None,
            (_, ConfigChange::Set(key, _)) => settings::find_broker_setting(key)
                .is_none()
                .then_some(key.as_str()),
            _ => None,
        });
    let unknown: Vec<&str> = unknown.collect();
    let note = match unknown.is_empty() {
        true => String::new(),
        false => format!(
            "; Highwater has no setting {}: it is stored and has no effect",
            unknown.join(", ")
        ),
    };
    let verb = if result.dry_run {
        "would be changed"
    } else {
        "changed"
    };
    output.print_result(
        &format!("{verb}: {}{note}", result.changed.join(", ")),
        &views::to_json(&result),
    )
}
