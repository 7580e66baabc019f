//! Checks that a proposed dynamic change keeps the connections between nodes working.
//!
//! As in Kafka, the other nodes are assumed to have the same stores as this node currently has.
//! Unlike Kafka, a node can run with stores that reject its own certificate, so only failures that
//! the change introduces are reported.

use std::time::Duration;

use settings::{AllowedChanges, TlsConfig};
use tls::Role;
use tls::rustls::pki_types::UnixTime;

use super::LoadedStores;
use super::rules::{enabled_protocols, node_roles};
use super::stores::Stores;

/// Checks that the new TLS configuration does not break connections between nodes.
pub(super) fn check_change(
    current: &LoadedStores,
    config: &TlsConfig,
    new: &Stores,
) -> Result<(), String> {
    let old = &current.stores;
    let now = UnixTime::now();
    // Verify an expired certificate as of its expiry time, so that the result depends only on
    // whether the trust store accepts it.
    let expiry = old.certificate().and_then(tls::expires_at);
    let last_valid = expiry.map_or(now, |it| {
        now.min(UnixTime::since_unix_epoch(Duration::from_secs(it)))
    });
    // A change that repairs broken connections need not be compatible with the old settings.
    let mut is_repair = current.is_closed || last_valid < now;
    let mut working_roles = Vec::new();
    for role in verified_roles(current, config, last_valid) {
        match (
            verify(old, old, role, last_valid),
            verify(new, new, role, now),
        ) {
            (Ok(()), Ok(())) => working_roles.push(role),
            (Err(_), Ok(())) => is_repair = true,
            (Err(before), Err(after)) if before == after => {}
            (_, Err(reason)) => {
                return Err(format!(
                    "nodes with the new settings would reject this node's certificate: {reason}"
                ));
            }
        }
    }
    if is_repair {
        return Ok(());
    }
    for role in working_roles {
        verify(old, new, role, now).map_err(|reason| {
            format!("nodes with the current settings would reject the new certificate: {reason}")
        })?;
        verify(new, old, role, now).map_err(|reason| {
            format!(
                "the new settings would reject nodes with a certificate like the current one: \
                 {reason}"
            )
        })?;
    }
    if !enabled_protocols(&current.config).overlaps(&enabled_protocols(config)) {
        return Err(
            "the current and the new settings have no TLS version and cipher suite in common, so \
             nodes could not connect to each other. Enable the new ones on all nodes first"
                .to_owned(),
        );
    }
    check_names(old, new, config.allowed_changes)
}

/// Returns the TLS roles (client, server) in which other nodes verify this node's certificate.
fn verified_roles(current: &LoadedStores, config: &TlsConfig, time: UnixTime) -> Vec<Role> {
    if config.uses.accepts {
        let (old, new) = (node_roles(&current.config), node_roles(config));
        return std::cmp::max_by_key(old, new, |roles| roles.len()).to_vec();
    }
    // It is unknown whether the controllers request a client certificate. If the certificate only
    // allows `serverAuth`, verify it as a server certificate, which still tests the trust store.
    let is_accepted = |role: &Role| verify(&current.stores, &current.stores, *role, time).is_ok();
    vec![
        [Role::Client, Role::Server]
            .into_iter()
            .find(is_accepted)
            .unwrap_or(Role::Client),
    ]
}

/// Checks that a node with the `verifier` stores accepts the certificate in the `peer` stores, if
/// there is one.
fn verify(verifier: &Stores, peer: &Stores, role: Role, time: UnixTime) -> Result<(), String> {
    peer.identity.as_ref().map_or(Ok(()), |identity| {
        tls::check_trusted(
            identity,
            verifier.trusted.clone(),
            verifier.revocation_lists.clone(),
            role,
            time,
        )
    })
}

/// Rejects a changed subject or a removed alternative name, unless `allowed` permits it. The
/// subject is the node's principal, and other nodes verify its host against the alternative names.
fn check_names(old: &Stores, new: &Stores, allowed: AllowedChanges) -> Result<(), String> {
    let Some(old) = old.certificate() else {
        return Ok(());
    };
    let [old_subject, new_subject] =
        [Some(old), new.certificate()].map(|it| it.and_then(tls::subject).unwrap_or_default());
    if !allowed.subject && !old_subject.eq_ignore_ascii_case(&new_subject) {
        return Err(format!(
            "the subject of the certificate would change from \"{}\" to \"{}\". Keep the subject, \
             or set ssl.allow.dn.changes=true in the broker's properties file",
            old_subject.escape_debug(),
            new_subject.escape_debug()
        ));
    }
    let new_names = new
        .certificate()
        .map(tls::alternative_names)
        .unwrap_or_default();
    let missing = tls::alternative_names(old)
        .into_iter()
        .find(|name| !new_names.contains(name));
    match missing {
        Some(name) if !allowed.alternative_names => Err(format!(
            "the new certificate lacks the subject alternative name {name}. Keep all names, or \
             set ssl.allow.san.changes=true in the broker's properties file"
        )),
        _ => Ok(()),
    }
}
