//! Dynamic TLS and SASL settings, and the handlers for ACLs, SCRAM credentials, delegation tokens
//! and client quotas. Requests are authorized in [`crate::api::access`].

pub(crate) mod alter_user_scram_credentials;
pub(crate) mod delegation_tokens;
pub(crate) mod describe_acls;
pub(crate) mod describe_client_quotas;
pub(crate) mod describe_user_scram_credentials;
pub(crate) mod listeners;
