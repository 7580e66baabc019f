//! Building blocks of all request handlers: the request context, authorization, client quotas and
//! error codes.

pub(crate) mod access;
pub(crate) mod endpoints;
pub(crate) mod error_map;
pub(crate) mod parts;
pub(crate) mod quotas;
pub(crate) mod request;
mod throttled_consumers;
