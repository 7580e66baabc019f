//! `highwater group describe`: shows a group's members and its lag on each partition.

use std::collections::BTreeMap;

use client::lag::{GroupLag, Unavailable};
use client::{ClientError, Cluster, GroupMember, GroupState, GroupType, PartitionName};
use serde_json::Value;
use views::group::{GroupDescription, LagFigures, UNKNOWN};

use super::report::{Content, Report, escape_controls};
use crate::cli::humanize;
use crate::cli::output::{self, Output};

/// The table width above which topics become headings instead of a column.
const WIDTH_MAX: usize = 120;

/// The index in [`GroupState::members`] of each partition's current and future owner.
struct Owners<'a> {
    current: BTreeMap<&'a PartitionName, usize>,
    target: BTreeMap<&'a PartitionName, usize>,
}

struct Description<'a> {
    view: GroupDescription,
    group: &'a GroupState,
    lag: &'a GroupLag,
    owners: Owners<'a>,
}

pub(super) fn build_report(
    name: &str,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<Report, ClientError> {
    let group = cluster.describe_group(name)?;
    let lag = cluster.group_lag(name, &group)?;
    let description = Description::new(name, &group, &lag);
    let content = match output.is_json() {
        true => Content::Json(description.to_json()),
        false => Content::Text(description.to_text()),
    };
    Ok(Report {
        content,
        warnings: Vec::new(),
        omissions: Vec::new(),
    })
}

/// Returns the line that introduces a group in `describe` and `explain`.
pub(super) fn format_heading(name: &str, group: &GroupState) -> String {
    let members = match group.are_members_hidden {
        true => "members unknown".to_owned(),
        false => humanize::count(group.members.len(), "member"),
    };
    let mut parts = vec![
        group.state.clone(),
        members,
        format!("type {}", group.group_type.name()),
    ];
    if !group.assignor.is_empty() {
        parts.push(format!("assignor {}", group.assignor));
    }
    if let (Some(epoch), Some(assignment_epoch)) = (group.group_epoch, group.assignment_epoch) {
        parts.push(format!(
            "epoch {epoch}, assignment epoch {assignment_epoch}"
        ));
    }
    parts.push(format!("coordinator {}", group.coordinator));
    escape_controls(&format!("group {name}: {}", parts.join(", ")))
}

impl<'a> Description<'a> {
    fn new(name: &str, group: &'a GroupState, lag: &'a GroupLag) -> Self {
        let mut owners = Owners {
            current: BTreeMap::new(),
            target: BTreeMap::new(),
        };
        for (index, member) in group.members.iter().enumerate() {
            let with_index = |partition| (partition, index);
            owners
                .current
                .extend(member.assigned.iter().map(with_index));
            owners
                .target
                .extend(member.target.iter().flatten().map(with_index));
        }
        Self {
            view: GroupDescription::new(name, group, lag),
            group,
            lag,
            owners,
        }
    }

    fn to_json(&self) -> Value {
        views::to_json(&self.view)
    }

    fn to_text(&self) -> String {
        let figures = self.view.figures;
        let heading = format_heading(&self.view.group, self.group);
        let mut sections = vec![format!(
            "{heading}\n{}{}\n",
            figures.describe(),
            figures.describe_catch_up()
        )];
        if !self.lag.partitions.is_empty() {
            sections.push(self.format_partitions(figures.has_lost_records()));
        }
        if !self.group.members.is_empty() {
            sections.push(self.format_members());
        }
        let notes = &self.view.notes;
        if !notes.is_empty() {
            sections.push(
                notes
                    .iter()
                    .map(|note| escape_controls(note) + "\n")
                    .collect(),
            );
        }
        sections.join("\n")
    }

    fn format_partitions(&self, shows_lost: bool) -> String {
        let mut columns = vec!["topic", "partition", "committed", "end"];
        columns.extend(LagFigures::columns(shows_lost));
        columns.push("member");
        let rows = self.lag.partitions.iter().map(|lag| {
            let end = lag.status().map(|status| status.high_watermark.0);
            let mut row: Vec<Value> = vec![
                escape_controls(&lag.name.topic).into(),
                lag.name.index.into(),
                match lag.log {
                    Err(Unavailable::Denied) => UNKNOWN.into(),
                    _ => lag.committed.into(),
                },
                end.map_or(UNKNOWN.into(), Value::from),
            ];
            row.extend(LagFigures::of_partition(lag).cells(shows_lost));
            row.push(self.format_owner(&lag.name).into());
            row
        });
        let rows: Vec<Vec<Value>> = rows.collect();
        let table = output::format_table(&columns, &rows);
        if table.lines().all(|line| line.chars().count() <= WIDTH_MAX) {
            return table;
        }
        let tables = rows.chunk_by(|a, b| a[0] == b[0]).map(|rows| {
            let topic = rows[0][0].as_str().unwrap_or_default();
            let rows: Vec<Vec<Value>> = rows.iter().map(|row| row[1..].to_vec()).collect();
            format!(
                "topic {topic}\n{}",
                output::format_table(&columns[1..], &rows)
            )
        });
        tables.collect::<Vec<_>>().join("\n")
    }

    /// Refers to members by their number in the table of members, because their IDs are too long.
    fn format_owner(&self, partition: &PartitionName) -> String {
        if self.group.are_members_hidden {
            return UNKNOWN.to_owned();
        }
        let current = self.owners.current.get(partition);
        let label = current.map_or("-".to_owned(), |index| format!("#{}", index + 1));
        match self.owners.target.get(partition) {
            Some(target) if Some(target) != current => format!("{label} -> #{}", target + 1),
            _ => label,
        }
    }

    fn format_members(&self) -> String {
        let members = &self.group.members;
        let is_consumer_group = self.group.group_type == GroupType::Consumer;
        let has_classic_member = members
            .iter()
            .any(|it| it.member_type == Some(GroupType::Classic));
        let columns = [
            ("member", true),
            ("client id", true),
            (
                "instance id",
                members.iter().any(|member| member.instance_id.is_some()),
            ),
            ("host", true),
            ("type", is_consumer_group && has_classic_member),
            ("epoch", self.group.group_type != GroupType::Classic),
            ("assigned", true),
            (
                "target",
                is_consumer_group || self.group.group_type == GroupType::Streams,
            ),
            ("id", true),
        ];
        let rows = members.iter().zip(1..).map(|(member, number): (_, usize)| {
            let cells: [Value; 9] = [
                format!("#{number}").into(),
                escape_controls(&member.client_id).into(),
                member.instance_id.as_deref().map(escape_controls).into(),
                escape_controls(member.host.trim_start_matches('/')).into(),
                member.member_type.map_or(UNKNOWN, GroupType::name).into(),
                member.epoch.into(),
                member.assigned.len().into(),
                member.target.as_ref().map(Vec::len).into(),
                escape_controls(&abbreviate_member_id(member)).into(),
            ];
            let cells = cells.into_iter().zip(columns);
            cells
                .filter_map(|(cell, (_, is_shown))| is_shown.then_some(cell))
                .collect()
        });
        let shown = columns
            .iter()
            .filter_map(|&(name, is_shown)| is_shown.then_some(name));
        output::format_table(&shown.collect::<Vec<_>>(), &rows.collect::<Vec<_>>())
    }
}

/// Omits the client ID or instance ID with which the ID of a classic member begins.
fn abbreviate_member_id(member: &GroupMember) -> String {
    let prefix = format!(
        "{}-",
        member.instance_id.as_ref().unwrap_or(&member.client_id)
    );
    match member.id.strip_prefix(&prefix) {
        Some(suffix) => format!("...-{suffix}"),
        None => member.id.clone(),
    }
}

#[cfg(test)]
mod tests {
    use client::lag::PartitionLag;
    use serde_json::json;

    use super::*;

    /// Describes a group whose only partition is offline and moves to the second member.
    fn describe_moving_partition<T>(topic: &str, present: fn(&Description) -> T) -> T {
        let name = PartitionName {
            topic: topic.to_owned(),
            index: 0,
        };
        let member = |id: &str, assigned: &[PartitionName], target: &[PartitionName]| GroupMember {
            id: id.to_owned(),
            client_id: "app\x1b[2J".to_owned(),
            assigned: assigned.to_vec(),
            target: Some(target.to_vec()),
            ..GroupMember::default()
        };
        let moving = [name.clone()];
        let group = GroupState {
            group_type: GroupType::Consumer,
            members: vec![member("a", &moving, &[]), member("b", &[], &moving)],
            ..GroupState::default()
        };
        let partitions = vec![PartitionLag {
            name,
            committed: Some(7),
            log: Err(Unavailable::Offline),
            activity: None,
            unread_for: None,
        }];
        present(&Description::new(
            "billing",
            &group,
            &GroupLag {
                partitions,
                has_hidden_topics: false,
            },
        ))
    }

    #[test]
    fn text_shows_the_target_and_explains_unknown_lag() {
        let text = describe_moving_partition("orders", |description| description.to_text());
        assert!(
            text.contains("#1 -> #2") && text.contains("lag unknown"),
            "{text}"
        );
        assert!(
            text.contains("the partition has no leader") && !text.contains('\x1b'),
            "{text}"
        );
    }

    #[test]
    fn long_topic_name_does_not_widen_the_table() {
        let text = describe_moving_partition(&"t".repeat(60), |description| description.to_text());
        assert!(text.lines().all(|line| line.len() <= WIDTH_MAX), "{text}");
    }

    #[test]
    fn json_has_both_assignments_and_a_numeric_total() {
        let json = describe_moving_partition("orders", |description| description.to_json());
        assert_eq!(json["members"][0]["assigned"], json!({"orders": [0]}));
        assert_eq!(json["members"][1]["target"], json!({"orders": [0]}));
        assert_eq!(json["offsets"][0]["member"], "a");
        assert_eq!(
            (&json["lag"], &json["lag_is_partial"]),
            (&json!(0), &json!(true))
        );
        assert_eq!(json["offsets"][0]["lag"], Value::Null);
    }

    #[test]
    fn hidden_members_are_an_empty_array_in_json() {
        let group = GroupState {
            are_members_hidden: true,
            ..GroupState::default()
        };
        let json = Description::new("billing", &group, &GroupLag::default()).to_json();
        assert_eq!(json["members"], json!([]));
        assert_eq!(json["members_are_hidden"], true);
    }
}
