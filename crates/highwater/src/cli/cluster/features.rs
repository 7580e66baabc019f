//! `highwater cluster features`: shows, raises and lowers the cluster's feature levels.

use std::collections::{BTreeMap, BTreeSet};

use client::{ChangeMode, Cluster, ClusterFeatures, FeatureDirection, ListedGroup};
use metadata::{
    GROUP_VERSION, KRAFT_VERSION, NodeFeatures, NodeRole, SHARE_VERSION, STREAMS_VERSION,
};
use serde_json::{Value, json};

use crate::cli::arguments::{FeatureUpdateCommand, FeaturesCommand};
use crate::cli::config::change_mode;
use crate::cli::confirm::{self, Prompt};
use crate::cli::output::{self, Output};
use crate::cli::{Failure, failure, humanize};

/// Target levels by feature name.
type Levels = BTreeMap<String, i16>;

/// The features that enable a group protocol, each with the group type that ListGroups reports.
const GROUP_PROTOCOL_FEATURES: [(&str, &str); 3] = [
    (GROUP_VERSION, "consumer"),
    (SHARE_VERSION, "share"),
    (STREAMS_VERSION, "streams"),
];
/// Maximum number of groups that an error message names.
const NAMED_GROUPS_MAX: usize = 5;

pub(super) fn run(
    command: &FeaturesCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let features = cluster.describe_features()?;
    let (direction, changes, dry_run, yes) = match &command.update {
        None if output.is_json() => return output.print_json(&features_as_json(&features)),
        None => return output::print_text(&features_as_table(&features)),
        Some(FeatureUpdateCommand::Upgrade {
            levels,
            all,
            yes,
            dry_run,
        }) => {
            let changes = match all {
                true => {
                    for reason in blocked_upgrades(&features) {
                        output::print_warning(&reason.to_string());
                    }
                    available_upgrades(&features)
                }
                false => plan_changes(&features, levels, FeatureDirection::Upgrade)?,
            };
            (FeatureDirection::Upgrade, changes, *dry_run, *yes)
        }
        Some(FeatureUpdateCommand::Downgrade {
            levels,
            force,
            yes,
            dry_run,
        }) => {
            let changes = plan_changes(&features, levels, FeatureDirection::Downgrade)?;
            if !force {
                check_protocols_unused(cluster, &changes)?;
            }
            (FeatureDirection::Downgrade, changes, *dry_run, *yes)
        }
    };
    let mode = change_mode(dry_run);
    if !changes.is_empty() {
        if !dry_run {
            confirm::ask(cluster, yes, |_| {
                Ok(build_prompt(&features, &changes, direction))
            })?;
        }
        cluster.update_features(&changes, direction, mode)?;
    }
    print_changes(&features, &changes, mode, output)
}

/// Returns `None` for an upgrade that can be reverted.
fn build_prompt(
    features: &ClusterFeatures,
    changes: &Levels,
    direction: FeatureDirection,
) -> Option<Prompt> {
    let question = match direction {
        FeatureDirection::Downgrade => "Clients that need the current levels will fail. Downgrade?",
        FeatureDirection::Upgrade if changes.contains_key(metadata::METADATA_VERSION) => {
            "An upgrade of metadata.version usually cannot be reverted. Upgrade?"
        }
        FeatureDirection::Upgrade if changes.contains_key(KRAFT_VERSION) => {
            "A dynamic quorum cannot become static again, or run earlier releases. Upgrade?"
        }
        FeatureDirection::Upgrade => return None,
    };
    let changes = changes.iter();
    let lines = changes.map(|(name, level)| format!("{name}: {} to {level}", features.level(name)));
    Some(Prompt::new(question).details(lines))
}

/// Returns the features that are enabled, or that at least one node could enable.
fn feature_names(features: &ClusterFeatures) -> BTreeSet<&str> {
    let supported = features.nodes.iter().flat_map(|node| &node.supported);
    let supported = supported.filter(|(_, range)| range.max > 0);
    let finalized = features.finalized.keys().map(String::as_str);
    finalized
        .chain(supported.map(|(name, _)| &**name))
        .collect()
}

/// Returns the features that `--all` applies to. Raising `kraft.version` changes how the quorum is
/// configured, so it must be requested by name.
fn upgradable_features(features: &ClusterFeatures) -> impl Iterator<Item = &str> {
    let names = feature_names(features).into_iter();
    names.filter(|name| *name != KRAFT_VERSION)
}

/// Returns the highest level that all nodes support, for each feature that is below that level.
fn available_upgrades(features: &ClusterFeatures) -> Levels {
    let upgrades = upgradable_features(features).filter_map(|name| {
        let maximums = features.nodes.iter().map(|node| node.range(name).max);
        let highest = maximums.min()?;
        (highest > features.level(name)).then(|| (name.to_owned(), highest))
    });
    upgrades.collect()
}

/// Explains, for each level that only some nodes support, which nodes prevent the upgrade.
fn blocked_upgrades(features: &ClusterFeatures) -> Vec<Failure> {
    let reasons = upgradable_features(features).filter_map(|name| {
        let maximums = features.nodes.iter().map(|node| node.range(name).max);
        check_nodes_support(features, name, maximums.max()?).err()
    });
    reasons.collect()
}

/// Formats one row for each feature and supported range, followed by the available upgrades.
fn features_as_table(features: &ClusterFeatures) -> String {
    let mut rows = Vec::new();
    for name in feature_names(features) {
        let mut nodes_by_range: BTreeMap<_, Vec<&NodeFeatures>> = BTreeMap::new();
        for node in &features.nodes {
            let range = node.range(name);
            let nodes = nodes_by_range.entry((range.min, range.max)).or_default();
            nodes.push(node);
        }
        for ((min, max), nodes) in nodes_by_range {
            rows.push(vec![
                name.into(),
                features.level(name).into(),
                format!("{min}-{max}").into(),
                ids_with_role(&nodes, NodeRole::Broker).into(),
                ids_with_role(&nodes, NodeRole::Controller).into(),
            ]);
        }
    }
    let columns = ["feature", "level", "supported", "brokers", "controllers"];
    let mut text = output::format_table(&columns, &rows);
    let upgrades = available_upgrades(features).into_iter();
    let upgrades: String = upgrades
        .map(|(name, level)| format!(" {name}={level}"))
        .collect();
    if !upgrades.is_empty() {
        text.push_str(&format!(
            "\nThe listed nodes support: `highwater cluster features upgrade{upgrades}`\n"
        ));
    }
    text
}

fn ids_with_role(nodes: &[&NodeFeatures], role: NodeRole) -> Vec<i32> {
    let nodes = nodes.iter().filter(|node| node.role == role);
    nodes.map(|node| node.id.0).collect()
}

fn features_as_json(features: &ClusterFeatures) -> Value {
    let entries = feature_names(features).into_iter().map(|name| {
        let nodes = features.nodes.iter().map(|node| {
            let range = node.range(name);
            json!({
                "id": node.id.0,
                "role": node.role.to_string(),
                "min_level": range.min,
                "max_level": range.max,
            })
        });
        json!({"feature": name, "level": features.level(name), "nodes": nodes.collect::<Value>()})
    });
    entries.collect()
}

/// Validates the requested levels, and returns those that differ from the finalized ones.
fn plan_changes(
    features: &ClusterFeatures,
    requested: &[(String, i16)],
    direction: FeatureDirection,
) -> Result<Levels, Failure> {
    let mut changes = Levels::new();
    for (name, level) in requested {
        if changes.insert(name.clone(), *level).is_some() {
            return Err(Failure::usage(format!("{name} is given more than once")));
        }
        check_feature_is_known(features, name)?;
        let current = features.level(name);
        let opposite_command = match direction {
            FeatureDirection::Upgrade if *level < current => Some("downgrade"),
            FeatureDirection::Downgrade if *level > current => Some("upgrade"),
            _ => None,
        };
        if let Some(command) = opposite_command {
            return Err(Failure::new(
                failure::REJECTED,
                format!("{name} is at level {current}"),
                format!("Use `highwater cluster features {command} {name}={level}`."),
            ));
        }
        if *level != current {
            check_nodes_support(features, name, *level)?;
        }
    }
    changes.retain(|name, level| features.level(name) != *level);
    Ok(changes)
}

fn check_feature_is_known(features: &ClusterFeatures, name: &str) -> Result<(), Failure> {
    let names = feature_names(features);
    if names.contains(name) || metadata::supported_features().any(|(known, _)| known == name) {
        return Ok(());
    }
    let names: Vec<&str> = names.into_iter().collect();
    Err(Failure::new(
        failure::USAGE,
        format!("unknown feature {name:?}"),
        format!("The cluster's features are {}.", names.join(", ")),
    ))
}

/// Fails with a message that names every node that does not support `level`. The controller makes
/// the same check, but names only the first.
fn check_nodes_support(features: &ClusterFeatures, name: &str, level: i16) -> Result<(), Failure> {
    let nodes = features.nodes.iter();
    let unsupported: Vec<String> = nodes
        .filter(|node| !node.range(name).contains(level))
        .map(|node| {
            let range = node.range(name);
            format!("{} {} ({}-{})", node.role, node.id, range.min, range.max)
        })
        .collect();
    if unsupported.is_empty() {
        return Ok(());
    }
    let remedy = match unsupported.len() == features.nodes.len() {
        true => "`highwater cluster features` shows the supported levels.",
        false => {
            "Upgrade these nodes first. If a broker has been removed permanently, run `highwater \
             cluster unregister ID`."
        }
    };
    let unsupported = unsupported.join(", ");
    let message = format!("{name}={level} is not supported by {unsupported}");
    Err(Failure::new(failure::REJECTED, message, remedy))
}

/// Fails if `changes` disables the protocol of a group that has members.
fn check_protocols_unused(cluster: &mut Cluster, changes: &Levels) -> Result<(), Failure> {
    let disabled = GROUP_PROTOCOL_FEATURES.into_iter();
    let disabled = disabled.filter(|(feature, _)| changes.get(*feature) == Some(&0));
    let group_types: Vec<&str> = disabled.map(|(_, group_type)| group_type).collect();
    if group_types.is_empty() {
        return Ok(());
    }
    let groups = cluster.list_groups().map_err(|error| {
        let message = format!("cannot check which protocols the groups use: {error}");
        Failure::new(
            failure::FAILED,
            message,
            "Retry, or use --force to skip the check.",
        )
    })?;
    protocols_in_use_error(&groups, &group_types).map_or(Ok(()), Err)
}

fn protocols_in_use_error(groups: &[ListedGroup], group_types: &[&str]) -> Option<Failure> {
    let is_affected = |group: &&ListedGroup| {
        let has_members = !["Empty", "Dead"].contains(&group.state.as_str());
        has_members && group_types.contains(&group.kind.to_ascii_lowercase().as_str())
    };
    let affected = groups.iter().filter(is_affected);
    let mut names: Vec<String> = affected.map(|group| format!("{:?}", group.name)).collect();
    if names.is_empty() {
        return None;
    }
    let count = humanize::count(names.len(), "group");
    if names.len() > NAMED_GROUPS_MAX {
        names.truncate(NAMED_GROUPS_MAX);
        names.push("...".to_owned());
    }
    Some(Failure::new(
        failure::REJECTED,
        format!(
            "the downgrade disables the protocol of {count} with members: {}",
            names.join(", ")
        ),
        "Stop these clients or restart them with group.protocol=classic. If a group is still \
         listed although all its members are classic, stop them all once. With --force, the \
         clients fail with a fatal error.",
    ))
}

fn print_changes(
    before: &ClusterFeatures,
    changes: &Levels,
    mode: ChangeMode,
    output: &Output,
) -> Result<(), Failure> {
    let dry_run = mode == ChangeMode::ValidateOnly;
    let verb = if dry_run { "would change" } else { "changed" };
    let (mut lines, mut entries) = (Vec::new(), Vec::new());
    for (name, level) in changes {
        let previous = before.level(name);
        lines.push(format!("{verb} {name} from {previous} to {level}"));
        entries.push(json!({"feature": name, "previous_level": previous, "level": level}));
    }
    if lines.is_empty() {
        lines.push("no feature level needs to change".to_owned());
    }
    output.print_result(
        &lines.join("\n"),
        &json!({"changes": entries, "dry_run": dry_run}),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a cluster during a rolling upgrade: node 2 does not support `group.version` yet.
    fn mixed_cluster() -> ClusterFeatures {
        let nodes = [
            "broker 1 group.version=0-1 kraft.version=0-1 transaction.version=0-2",
            "broker 2 kraft.version=0-1 share.version=0-0 transaction.version=0-2",
            "controller 2 kraft.version=0-1 transaction.version=0-2",
        ];
        ClusterFeatures {
            finalized: [("transaction.version".to_owned(), 1)].into(),
            nodes: nodes.into_iter().filter_map(NodeFeatures::decode).collect(),
        }
    }

    fn plan(requested: &[(&str, i16)], direction: FeatureDirection) -> Result<Levels, String> {
        let requested = requested.iter();
        let requested: Vec<_> = requested
            .map(|(name, level)| ((*name).to_owned(), *level))
            .collect();
        let planned = plan_changes(&mixed_cluster(), &requested, direction);
        planned.map_err(|failure| format!("{failure}. {}", failure.remedy()))
    }

    #[test]
    fn table_groups_nodes_by_supported_range() {
        assert_eq!(
            features_as_table(&mixed_cluster()),
            "FEATURE              LEVEL  SUPPORTED  BROKERS  CONTROLLERS\n\
             group.version        0      0-0        2        2\n\
             group.version        0      0-1        1        -\n\
             kraft.version        0      0-1        1,2      2\n\
             transaction.version  1      0-2        1,2      2\n\
             \n\
             The listed nodes support: `highwater cluster features upgrade \
             transaction.version=2`\n"
        );
    }

    #[test]
    fn json_lists_the_range_of_every_node() {
        let json = features_as_json(&mixed_cluster());
        assert_eq!(json[0]["feature"], GROUP_VERSION);
        assert_eq!(json[0]["level"], 0);
        assert_eq!(
            json[0]["nodes"][2],
            json!({"id": 2, "role": "controller", "min_level": 0, "max_level": 0})
        );
    }

    #[test]
    fn invalid_requests_are_explained() {
        let cases: [(&[(&str, i16)], &str); 5] = [
            (
                &[(GROUP_VERSION, 1)],
                "not supported by broker 2 (0-0), controller 2 (0-0). Upgrade these nodes",
            ),
            (&[("transaction.version", 3)], "shows the supported levels"),
            (
                &[("transaction.version", 0)],
                "features downgrade transaction.version=0",
            ),
            (&[("group.versoin", 1)], "unknown feature \"group.versoin\""),
            (&[(GROUP_VERSION, 0), (GROUP_VERSION, 0)], "more than once"),
        ];
        for (requested, expected) in cases {
            let message = plan(requested, FeatureDirection::Upgrade).expect_err(expected);
            assert!(message.contains(expected), "{message}");
        }
    }

    #[test]
    fn upgrade_of_all_features_reports_the_blocked_ones() {
        let reasons = blocked_upgrades(&mixed_cluster());
        assert_eq!(
            reasons.iter().map(Failure::to_string).collect::<Vec<_>>(),
            ["group.version=1 is not supported by broker 2 (0-0), controller 2 (0-0)"]
        );
    }

    #[test]
    fn unchanged_levels_are_left_out_of_the_request() {
        let requested = [("streams.version", 0), ("transaction.version", 0)];
        let expected = [("transaction.version".to_owned(), 0)].into();
        assert_eq!(plan(&requested, FeatureDirection::Downgrade), Ok(expected));
    }

    #[test]
    fn only_groups_with_members_of_the_disabled_protocol_block_a_downgrade() {
        let group = |name: &str, state: &str, kind: &str| ListedGroup {
            name: name.to_owned(),
            state: state.to_owned(),
            kind: kind.to_owned(),
            coordinator: 1,
        };
        let mut groups = vec![
            group("idle", "Empty", "consumer"),
            group("old", "Stable", "classic"),
        ];
        assert!(protocols_in_use_error(&groups, &["consumer"]).is_none());
        groups.push(group("billing", "Reconciling", "Consumer"));
        let failure = protocols_in_use_error(&groups, &["consumer"]).expect("billing has members");
        assert_eq!(
            failure.to_string(),
            "the downgrade disables the protocol of 1 group with members: \"billing\""
        );
    }
}
