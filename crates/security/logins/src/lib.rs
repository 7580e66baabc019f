//! Who may come in: the logins of a node's connections by SASL.
//!
//! A [`Guard`] stands before a broker or a controller. What comes from somebody who has not logged in ends there, but for the
//! question which versions the node has. The node behind it never hears of a login: it learns who sends each request.

mod exchange;
mod failures;
mod guard;
mod logins;
mod node_user;
mod provisional;
mod registered;
mod report;

pub use guard::{Guard, Knows};
pub use node_user::reject_node_user_deletion;
pub use report::LoginReport;

#[cfg(test)]
mod tests;
