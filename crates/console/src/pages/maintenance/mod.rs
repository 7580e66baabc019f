//! The page that shows whether nodes can stop, and what the balancer is doing.

mod balancer;
mod stop_check;

use std::time::Duration;

use maud::html;

use crate::context::Context;
use crate::error::Error;
use crate::routes::{NoQuery, Routes};
use crate::ui::{self, Page, Section};

const REFRESH: Duration = Duration::from_secs(3);

pub(super) fn register(routes: &mut Routes) {
    routes.page("maintenance", page);
    routes.api(
        "cluster/can-stop",
        "Check whether nodes can stop together",
        stop_check::api,
    );
    routes.api(
        "cluster/balancer",
        "Get the balancer's status",
        balancer::api,
    );
}

fn page(context: &Context, NoQuery {}: NoQuery) -> Result<Page, Error> {
    let (stop_check, command) = stop_check::card(context)?;
    let command = command.unwrap_or_else(|| ui::command("cluster balance --status", &[], &[]));
    let body = html! { (stop_check) (balancer::card(context)) };
    Ok(Page::new(Section::Maintenance, "Maintenance", body)
        .command(command)
        .refresh(REFRESH))
}
