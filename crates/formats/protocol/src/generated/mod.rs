//! All messages and records, and the table of API keys.

pub(crate) mod api_key;
mod every;
pub mod messages;
pub mod records;
