//! `highwater cluster balance` and `highwater cluster drain`.
//!
//! The commands only change cluster-wide settings; the controller makes the moves. They first run
//! the controller's planner locally, to reject a request that cannot be met.

mod preview;
mod status;
mod wait;

use balancer_core::{Obstacle, Status};
use client::{ChangeMode, Cluster, ConfigChange, Resource};
use serde_json::json;
use settings::{BalancerConfig, BalancerMode, BalancerRequest};
use types::BrokerId;
use views::cluster::balancer::{
    describe_empty_broker, draining_brokers, no_balancer_error, override_config, read_status,
};

use self::preview::{Preview, Scope};
use self::wait::Goal;
use super::kept_records::{wait_for_confirmations, warn_about_kept_records};
use crate::cli::arguments::{BalanceCommand, Confirmation, DrainCommand};
use crate::cli::confirm::{self, Prompt};
use crate::cli::failure::{FAILED, REJECTED};
use crate::cli::output::{self, Output};
use crate::cli::{Failure, humanize};

const STATUS_HINT: &str = "`highwater cluster balance --status` shows the progress.";

pub(super) fn balance(
    command: &BalanceCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    if command.status {
        return status::print(&read_status(cluster)?, output);
    }
    if command.cancel {
        return cancel_request(cluster, output);
    }
    let scope = match command.repair_now {
        true => Scope::Repair,
        false => Scope::Balance,
    };
    if command.dry_run {
        return Preview::compute(cluster, scope, &command.without)?.print(output);
    }
    check_enabled(&read_status(cluster)?)?;
    let preview = Preview::compute(cluster, scope, &[])?;
    let request = match command.repair_now {
        true => BalancerRequest::Repair(preview.repaired_brokers.clone()),
        false => BalancerRequest::Balance,
    };
    let verb = request.name();
    let result = |done: bool| json!({"request": verb, "done": done, "plan": preview.as_json()});
    if command.repair_now && preview.repaired_brokers.is_empty() {
        return output.print_result("nothing to repair", &result(true));
    }
    if preview.plan.is_finished() {
        let summary = format!("cannot {verb} the cluster");
        fail_on_obstacles(REJECTED, &summary, preview.permanent_obstacles())?;
        if !preview.is_paused() {
            return output.print_result(&format!("nothing to {verb}"), &result(true));
        }
    }
    let change = ConfigChange::Set(BalancerConfig::REQUEST.to_owned(), request.to_string());
    apply_change(cluster, change)?;
    if !command.wait {
        for obstacle in preview.permanent_obstacles() {
            output::print_warning(&obstacle.to_string());
        }
        let text = format!("{verb} requested: {}\n{STATUS_HINT}", preview.summarize());
        return output.print_result(&text, &result(false));
    }
    let status = wait::wait_for(Goal::Request, cluster)?;
    let summary = format!("the {verb} request ended with obstacles");
    fail_on_obstacles(FAILED, &summary, status.unmet_request.iter())?;
    // The status does not show that a request was cancelled, or how it ended before a failover.
    let after = Preview::compute(cluster, scope, &[])?;
    fail_on_obstacles(FAILED, &summary, after.permanent_obstacles())?;
    let text = match (after.count_copying_moves(), request) {
        (0, BalancerRequest::Balance) => "the cluster is balanced".to_owned(),
        (0, BalancerRequest::Repair(_)) => "all lost replicas are replaced".to_owned(),
        (count, _) => return Err(unfinished_request_error(verb, count)),
    };
    output.print_result(&text, &result(true))
}

fn unfinished_request_error(verb: &str, moves: usize) -> Failure {
    let moves = humanize::count(moves, "move");
    Failure::new(
        FAILED,
        format!("the {verb} request ended with {moves} left"),
        "It was cancelled, or the partitions were reassigned manually in the last six hours. \
         `highwater cluster balance --dry-run` shows the moves.",
    )
}

fn cancel_request(cluster: &mut Cluster, output: &Output) -> Result<(), Failure> {
    let status = read_status(cluster)?;
    apply_change(
        cluster,
        ConfigChange::Delete(BalancerConfig::REQUEST.to_owned()),
    )?;
    let mut text = match &status.request {
        Some(request) => format!("cancelled the {request} request; started moves still finish"),
        None => "no request is pending".to_owned(),
    };
    let mode = BalancerMode::from_name(&status.mode);
    if matches!(mode, Some(BalancerMode::Repair | BalancerMode::Full)) {
        text.push_str(&format!(
            "\nIn mode {}, the balancer also moves replicas without a request. To stop that, run \
             `highwater config set brokers highwater.balancer.mode=advise`.",
            status.mode
        ));
    }
    output.print_result(&text, &json!({"cancelled": status.request}))
}

pub(super) fn drain(
    command: &DrainCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let broker = command.broker;
    let Confirmation { dry_run, yes } = command.confirmation;
    if command.cancel {
        return cancel_drain(broker, cluster, output);
    }
    if !dry_run {
        check_enabled(&read_status(cluster)?)?;
    }
    let preview = Preview::compute(cluster, Scope::Drain, &[broker])?;
    let blockers = preview.plan.drain_blockers(BrokerId(broker));
    fail_on_obstacles(REJECTED, &format!("cannot drain broker {broker}"), blockers)?;
    if dry_run {
        return preview.print(output);
    }
    confirm::ask(cluster, yes, |cluster| {
        let is_new = !draining_brokers(cluster)?.contains(&broker);
        let prompt = Prompt::new(format!("Drain broker {broker}?")).detail(preview.summarize());
        Ok(is_new.then_some(prompt))
    })?;
    let key = BalancerConfig::DRAIN_BROKERS.to_owned();
    apply_change(cluster, ConfigChange::Append(key, broker.to_string()))?;
    let text = if command.wait {
        let drains = wait::wait_for(Goal::Drain(broker), cluster)?.drains;
        wait_for_confirmations(cluster, broker);
        let drain = drains.iter().find(|it| it.broker == broker);
        describe_empty_broker(drain.expect("the wait ends when the status lists the drain"))
    } else {
        for obstacle in preview.permanent_obstacles() {
            output::print_warning(&obstacle.to_string());
        }
        format!(
            "draining broker {broker}: {}\nDo not stop it before it is empty. `highwater cluster \
             drain {broker} --wait` waits for that.",
            preview.summarize()
        )
    };
    warn_about_kept_records(cluster, broker);
    let value = json!({"broker": broker, "done": command.wait, "plan": preview.as_json()});
    output.print_result(&text, &value)
}

fn cancel_drain(broker: i32, cluster: &mut Cluster, output: &Output) -> Result<(), Failure> {
    read_status(cluster)?;
    let was_draining = draining_brokers(cluster)?.contains(&broker);
    let key = BalancerConfig::DRAIN_BROKERS.to_owned();
    apply_change(cluster, ConfigChange::Subtract(key, broker.to_string()))?;
    let text = match was_draining {
        true => format!(
            "broker {broker} is no longer draining; unfinished moves off it may be cancelled\n\
             While it is running, `highwater cluster balance` moves replicas back to it."
        ),
        false => format!("broker {broker} is not draining"),
    };
    output.print_result(&text, &json!({"broker": broker, "cancelled": was_draining}))
}

fn apply_change(cluster: &mut Cluster, change: ConfigChange) -> Result<(), Failure> {
    Ok(cluster.alter_configs(&Resource::AllBrokers, &[change], ChangeMode::Apply)?)
}

fn check_enabled(status: &Status) -> Result<(), Failure> {
    match BalancerMode::from_name(&status.mode) {
        Some(BalancerMode::Off) => Err(Failure::new(
            REJECTED,
            "the balancer is off",
            "Enable it with `highwater config set brokers highwater.balancer.mode=advise`.",
        )),
        _ => Ok(()),
    }
}

/// Fails with a list of the obstacles and their remedies, if there are any.
fn fail_on_obstacles<'a>(
    code: u8,
    summary: &str,
    obstacles: impl Iterator<Item = &'a Obstacle>,
) -> Result<(), Failure> {
    let lines: Vec<String> = obstacles.map(ToString::to_string).collect();
    match lines.is_empty() {
        true => Ok(()),
        false => Err(Failure::new(code, summary, lines.join("\n       "))),
    }
}
