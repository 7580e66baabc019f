//! Revocation checks in clients and servers.

use std::sync::Arc;

use crate::handshake::{NOW, Pair, chain, client, file, identity, server};
use tls::rustls::HandshakeKind;
use tls::{EnabledProtocols, RevocationLists};

const NO_LIST: &str = "has no revocation list";
const REVOKED: &str = "revokes it";

fn concatenated_files(names: &[&str]) -> Vec<u8> {
    names
        .iter()
        .flat_map(|name| file(&format!("{name}.crl")))
        .collect()
}

fn parse_lists(names: &[&str]) -> Arc<RevocationLists> {
    Arc::new(RevocationLists::parse(&concatenated_files(names)).expect("revocation lists"))
}

/// Checks the outcome for `peer` both as a client and as a server.
fn assert_outcome(peer: &str, trusted: &[&str], names: &[&str], expected: Result<(), &str>) {
    let trusted: Vec<_> = trusted.iter().map(|name| chain(name).remove(0)).collect();
    let mut checking_server = server(identity("plain"), trusted.clone());
    checking_server.revocation_lists = Some(parse_lists(names));
    let mut checking_client = client(identity("plain"), trusted);
    checking_client.revocation_lists = Some(parse_lists(names));
    for pair in [
        Pair::new(client(identity(peer), chain("root")), checking_server),
        Pair::new(checking_client, server(identity(peer), chain("root"))),
    ] {
        match (pair.connect("host"), expected) {
            (Ok(_), Ok(())) => {}
            (Err(message), Err(reason)) if message.contains(reason) => {}
            (outcome, _) => panic!("{peer} with {names:?}: {outcome:?}, expected {expected:?}"),
        }
    }
}

#[test]
fn listed_certificates_are_rejected() {
    for peer in ["plain", "v1", "long-serial"] {
        assert_outcome(peer, &["root"], &["root"], Ok(()));
        for names in [
            &["root-revokes"][..],
            &["root-revokes-der", "root-revokes-der"],
            &["other-root", "root", "root-revokes"],
        ] {
            assert_outcome(peer, &["root"], names, Err(REVOKED));
            assert_outcome("policy", &["root"], names, Ok(()));
        }
    }
}

#[test]
fn peer_signed_by_revoked_intermediate_ca_is_rejected() {
    for trusted in [&["root"][..], &["root", "intermediate"], &["intermediate"]] {
        assert_outcome(
            "by-intermediate",
            trusted,
            &["root", "intermediate"],
            Ok(()),
        );
        assert_outcome(
            "by-intermediate",
            trusted,
            &["root-revokes", "intermediate"],
            Err(REVOKED),
        );
    }
}

#[test]
fn peer_is_rejected_if_issuer_of_trusted_certificate_is_revoked() {
    for trusted in [
        &["root", "intermediate", "issuing"][..],
        &["issuing"],
        &["by-issuing"],
    ] {
        for (root, expected) in [("root", Ok(())), ("root-revokes", Err(REVOKED))] {
            let lists = [root, "intermediate", "issuing"];
            assert_outcome("by-issuing", trusted, &lists, expected);
        }
    }
}

#[test]
fn peer_cannot_hide_a_revoked_ca_by_omitting_its_chain() {
    let mut peer = identity("by-issuing");
    peer.chain.truncate(1);
    let mut server = server(identity("plain"), chain("issuing"));
    server.revocation_lists = Some(parse_lists(&["root-revokes", "intermediate", "issuing"]));
    let pair = Pair::new(client(peer, chain("root")), server);
    let message = pair.connect("host").expect_err(REVOKED);
    assert!(message.contains(REVOKED), "{message}");
}

#[test]
fn directly_trusted_end_entity_can_be_revoked() {
    assert_outcome("not-ca", &["not-ca"], &["root"], Ok(()));
    assert_outcome("plain", &["plain"], &["root-revokes"], Err(REVOKED));
}

#[test]
fn every_ca_in_path_needs_its_own_revocation_list() {
    assert_outcome("by-intermediate", &["root"], &["root"], Err(NO_LIST));
    assert_outcome(
        "by-intermediate",
        &["root"],
        &["intermediate"],
        Err(NO_LIST),
    );
    assert_outcome("plain", &["root"], &["other-root"], Err(NO_LIST));
}

#[test]
fn expired_list_rejects_the_certificates_of_its_ca() {
    assert_outcome("plain", &["root"], &["root-expired"], Err("expired on"));
    assert_outcome("plain", &["root"], &["root-expired", "root"], Ok(()));
    assert_eq!(
        parse_lists(&["root-expired", "intermediate"]).expired_issuers(NOW),
        ["\"CN=root\""]
    );
    assert!(
        parse_lists(&["root-expired", "root"])
            .expired_issuers(NOW)
            .is_empty()
    );
}

#[test]
fn partial_crl_applies_only_to_certificates_in_its_scope() {
    assert_outcome("in-part-1", &["root"], &["root-part-1"], Ok(()));
    assert_outcome("in-part-2", &["root"], &["root-part-1"], Err(NO_LIST));
    assert_outcome("plain", &["root"], &["root-only-cas"], Err(NO_LIST));
    assert_outcome(
        "by-intermediate",
        &["root"],
        &["root-only-cas", "intermediate"],
        Ok(()),
    );
}

#[test]
fn invalid_revocation_list_file_is_rejected() {
    let truncated = |names| {
        let mut bytes = concatenated_files(names);
        bytes.truncate(bytes.len() - 40);
        bytes
    };
    for (bytes, reason) in [
        (Vec::new(), "contains no"),
        (file("root.crt"), "contains no"),
        (b"<html>Not Found</html>".to_vec(), "corrupt"),
        (truncated(&["root", "root-revokes"]), "has no end"),
        (
            truncated(&["root-revokes-der", "root-revokes-der"]),
            "corrupt",
        ),
        (concatenated_files(&["root", "root-delta"]), "delta"),
    ] {
        let message = RevocationLists::parse(&bytes).expect_err(reason);
        assert!(message.contains(reason), "{message}");
    }
}

#[test]
fn session_cannot_be_resumed_after_server_configuration_changes() {
    for tls_1_3 in [true, false] {
        let pair = |trusted: &str, revocation_lists| {
            let mut server = server(identity("policy"), chain(trusted));
            server.revocation_lists = revocation_lists;
            server.offered = EnabledProtocols {
                tls_1_3,
                ..EnabledProtocols::default()
            };
            Pair::new(client(identity("plain"), chain("root")), server)
        };
        for (next, reason) in [
            (pair("root", Some(parse_lists(&["root-revokes"]))), REVOKED),
            (pair("v1-root", None), "issuer is unknown"),
        ] {
            let mut pair = pair("root", None);
            assert_eq!(pair.connect("host"), Ok(HandshakeKind::Full));
            assert_eq!(pair.connect("host"), Ok(HandshakeKind::Resumed));
            pair.server = next.server;
            let message = pair.connect("host").expect_err(reason);
            assert!(message.contains(reason), "{message}");
        }
    }
}

#[test]
fn sessions_are_not_resumed_while_revocation_is_checked() {
    for on_server in [true, false] {
        let mut client = client(identity("plain"), chain("root"));
        let mut server = server(identity("plain"), chain("root"));
        match on_server {
            true => server.revocation_lists = Some(parse_lists(&["root"])),
            false => client.revocation_lists = Some(parse_lists(&["root"])),
        }
        let pair = Pair::new(client, server);
        for _ in 0..2 {
            assert_eq!(pair.connect("host"), Ok(HandshakeKind::Full));
        }
    }
}
