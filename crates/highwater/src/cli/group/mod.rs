//! `highwater group`: lists, describes and deletes consumer groups, and resets their offsets.

mod reset_offsets;

use std::collections::BTreeMap;

use client::{Cluster, GroupMember, GroupOffset, GroupState};
use serde_json::{Value, json};

use super::Failure;
use super::arguments::GroupCommand;
use super::output::{self, Output};

pub(crate) fn run(
    command: &GroupCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        GroupCommand::List => {
            let groups = cluster.list_groups()?;
            let rows = groups.into_iter().map(|group| -> Vec<Value> {
                vec![
                    group.name.into(),
                    group.state.into(),
                    group.kind.into(),
                    group.coordinator.into(),
                ]
            });
            output.print_rows(&["group", "state", "type", "coordinator"], rows.collect())
        }
        GroupCommand::Describe { name } => describe(name, cluster, output),
        GroupCommand::Delete { names } => delete(names, cluster, output),
        GroupCommand::ResetOffsets {
            name,
            topic,
            partition,
            to,
            dry_run,
        } => reset_offsets::run(name, topic, partition, to, *dry_run, cluster, output),
    }
}

fn describe(name: &str, cluster: &mut Cluster, output: &Output) -> Result<(), Failure> {
    let group = cluster.describe_group(name)?;
    let offsets = cluster.group_offsets(name)?;
    let columns = ["topic", "partition", "committed", "end", "lag", "member"];
    let row = |group_offset: &GroupOffset| -> Vec<Value> {
        vec![
            group_offset.topic.as_str().into(),
            group_offset.partition.into(),
            group_offset.committed.into(),
            group_offset.end.map_or(Value::Null, Value::from),
            group_offset.end.map_or(Value::Null, |end| {
                (end - group_offset.committed).max(0).into()
            }),
            assigned_member(&group, group_offset)
                .map_or(Value::Null, |member| member.id.as_str().into()),
        ]
    };
    let rows: Vec<Vec<Value>> = offsets.iter().map(row).collect();
    let lag: i64 = offsets
        .iter()
        .filter_map(|group_offset| Some((group_offset.end? - group_offset.committed).max(0)))
        .sum();
    if output.is_json() {
        let members = group.members.iter().map(|member| {
            let assigned: BTreeMap<&str, &[i32]> = member
                .assigned
                .iter()
                .map(|(topic, all)| (topic.as_str(), &all[..]))
                .collect();
            json!({
                "id": member.id,
                "client_id": member.client_id,
                "host": member.host,
                "assigned": assigned,
            })
        });
        return output.print_json(&json!({
            "group": name,
            "state": group.state,
            "protocol": group.protocol,
            "coordinator": group.coordinator,
            "members": members.collect::<Vec<_>>(),
            "offsets": output::rows_to_objects(&columns, rows),
            "lag": lag,
        }));
    }
    let members = group.members.len();
    let mut text = format!(
        "group {name}: {}, {members} members, lag {lag}, coordinator {}\n",
        group.state, group.coordinator
    );
    text.push_str(&output::format_table(&columns, &rows));
    if members > 0 {
        let rows: Vec<Vec<Value>> = group.members.iter().map(member_row).collect();
        text.push('\n');
        text.push_str(&output::format_table(
            &["member", "client id", "host", "assigned"],
            &rows,
        ));
    }
    output::print_text(&text)
}

fn member_row(member: &GroupMember) -> Vec<Value> {
    let partitions = |(topic, all): &(String, Vec<i32>)| -> Vec<Value> {
        all.iter()
            .map(|index| Value::from(format!("{topic}-{index}")))
            .collect()
    };
    vec![
        member.id.as_str().into(),
        member.client_id.as_str().into(),
        member.host.as_str().into(),
        member
            .assigned
            .iter()
            .flat_map(partitions)
            .collect::<Vec<_>>()
            .into(),
    ]
}

fn assigned_member<'g>(
    group: &'g GroupState,
    group_offset: &GroupOffset,
) -> Option<&'g GroupMember> {
    group.members.iter().find(|member| {
        let mut topics = member.assigned.iter();
        topics.any(|(topic, all)| {
            *topic == group_offset.topic && all.contains(&group_offset.partition)
        })
    })
}

fn delete(names: &[String], cluster: &mut Cluster, output: &Output) -> Result<(), Failure> {
    let mut failures = Vec::new();
    let mut deleted = Vec::new();
    for name in names {
        match cluster.delete_group(name) {
            Ok(()) => deleted.push(name.as_str()),
            Err(error) => failures.push(error.into()),
        }
    }
    if !deleted.is_empty() {
        output.print_result(
            &format!("deleted {}", deleted.join(", ")),
            &json!({"deleted": deleted}),
        )?;
    }
    Failure::combine(deleted.len(), failures)
}
