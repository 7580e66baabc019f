//! Consumer groups: their lag and its cause, offset resets and deletion.

mod delete;
mod detail;
mod diagnosis;
mod figures;
mod list;
mod reference;
mod reset;

use crate::routes::Routes;

pub(super) fn register(routes: &mut Routes) {
    routes.page("groups", list::page);
    routes.page("group", detail::page);
    routes.fragment("group-diagnosis", diagnosis::fragment);
    routes.api("groups", "List groups and their lag", list::api);
    routes.api("groups/describe", "Describe a group", detail::api);
    routes.api(
        "groups/explain",
        "Find the cause of a group's lag, which may take up to 15 seconds",
        diagnosis::api,
    );
    routes.change::<reset::ResetOffsets>();
    routes.change::<delete::DeleteGroup>();
}
