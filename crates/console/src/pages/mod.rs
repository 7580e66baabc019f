//! The pages and API routes, with one module for each area of the console.

mod cluster;
mod groups;
mod maintenance;
mod permissions;
mod records;
mod security;
mod timeline;
mod topics;

use crate::routes::Routes;

/// The parts of the stylesheet, in cascade order.
pub(crate) const STYLESHEETS: &[&str] = &[
    include_str!("../../assets/layout.css"),
    include_str!("../../assets/components.css"),
    include_str!("../../assets/cluster.css"),
    include_str!("../../assets/records.css"),
    include_str!("../../assets/timeline.css"),
];

pub(crate) fn register(routes: &mut Routes) {
    cluster::register(routes);
    maintenance::register(routes);
    topics::register(routes);
    groups::register(routes);
    security::register(routes);
    records::register(routes);
    timeline::register(routes);
}
