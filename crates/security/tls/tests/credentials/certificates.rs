//! Certificate validation in clients and servers, and the reasons reported for rejections.

use std::sync::Arc;

use crate::handshake::{Pair, chain, client, file, identity, server};
use tls::rustls::crypto::ring::sign::any_supported_type;
use tls::rustls::pki_types::CertificateDer;
use tls::rustls::sign::{CertifiedKey, SingleCertAndKey};
use tls::{EnabledProtocols, Identity, StoreError, client_config, server_config};

/// The advice for a certificate whose signer is not in the trust store.
const ADD_SIGNER: &str = "Add the certificate that signs it";

/// Returns two pairs. In the first, the client presents `peer` to a server that trusts `trusted`.
/// In the second, the roles are reversed.
fn pairs_in_both_roles(
    peer: &Identity,
    trusted: &[CertificateDer<'static>],
    tls_1_3: bool,
) -> [Pair; 2] {
    let pair = |mut client: tls::ClientTls, server| {
        client.offered = EnabledProtocols {
            tls_1_3,
            ..EnabledProtocols::default()
        };
        Pair::new(client, server)
    };
    [
        pair(
            client(peer.clone(), chain("root")),
            server(identity("plain"), trusted.to_vec()),
        ),
        pair(
            client(identity("plain"), trusted.to_vec()),
            server(peer.clone(), chain("root")),
        ),
    ]
}

fn assert_accepted(peer: &Identity, trusted: &[CertificateDer<'static>]) {
    for tls_1_3 in [true, false] {
        for pair in pairs_in_both_roles(peer, trusted, tls_1_3) {
            let name = tls::subject(&peer.chain[0]).expect("a subject");
            assert_eq!(pair.connect("host").map(drop), Ok(()), "{name}");
        }
    }
}

/// Returns why servers and clients reject a peer that presents `presented` and signs with
/// `shared.key`, which need not match it.
fn rejection_messages(
    presented: &[CertificateDer<'static>],
    trusted: &[CertificateDer<'static>],
) -> Vec<String> {
    let plain = identity("plain");
    let key = any_supported_type(&plain.key).expect("a key");
    let key = CertifiedKey::new(presented.to_vec(), key);
    let resolver = Arc::new(SingleCertAndKey::from(key));
    let mut reasons = Vec::new();
    for tls_1_3 in [true, false] {
        let [mut as_client, mut as_server] = pairs_in_both_roles(&plain, trusted, tls_1_3);
        as_client.client.client_auth_cert_resolver = resolver.clone();
        as_server.server.cert_resolver = resolver.clone();
        for pair in [as_client, as_server] {
            reasons.push(pair.connect("host").expect_err("a rejection"));
        }
    }
    reasons
}

fn assert_rejected(name: &str, trusted: &[CertificateDer<'static>], reason: &str) {
    for message in rejection_messages(&chain(name), trusted) {
        assert!(message.contains(reason), "{name}: {message}");
        assert_eq!(
            message.contains(ADD_SIGNER),
            reason == ADD_SIGNER,
            "{message}"
        );
    }
}

#[test]
fn trusted_end_entity_authenticates_only_itself() {
    let signers = [
        "not-ca",
        "no-constraints",
        "no-cert-sign",
        "v1",
        "v1-named-root",
    ];
    for signer in signers {
        let signed = format!("by-{signer}");
        assert_rejected(&signed, &chain(signer), "is not a CA");
        for message in rejection_messages(&chain(&signed)[..1], &chain(signer)) {
            assert!(message.contains("is not a CA"), "{message}");
        }
    }
    let jks = tls::trusted(&file("no-constraints.jks"), None).expect("a trust store");
    assert_rejected("by-no-constraints", &jks, "is not a CA");
    for name in ["not-ca", "v1", "plain", "sha1"] {
        assert_accepted(&identity(name), &chain(name)[..1]);
    }
    assert_rejected("expired", &chain("expired"), "has expired");
}

#[test]
fn certificate_signed_by_end_entity_is_rejected() {
    for name in ["by-v1", "by-no-cert-sign", "by-v1-named-root"] {
        assert_rejected(name, &chain("root"), "is not a CA");
    }
}

#[test]
fn self_signed_version_1_root_is_a_ca() {
    assert_accepted(&identity("by-v1-root"), &chain("v1-root"));
}

#[test]
fn certificates_that_java_accepts_are_accepted() {
    for name in [
        "plain",
        "v1",
        "intermediate",
        "by-intermediate",
        "inside",
        "any-purpose",
        "policy",
        "by-policy-ca",
        "long-serial",
        "p256-sha512",
        "p384",
        "p384-sha512",
        "p521",
        "by-p521",
        "p521-sha384",
        "p521-sha512",
        "rsa",
        "by-rsa",
        "pss",
    ] {
        assert_accepted(&identity(name), &chain("root"));
    }
}

#[test]
fn ec_key_from_keytool_is_usable() {
    let identity = tls::identity(&file("keytool.p12"), Some("secret"), None).expect("a key store");
    assert_accepted(&identity, &identity.chain);
}

#[test]
fn rejection_reports_actual_cause() {
    for (name, reason) in [
        ("expired", "has expired"),
        ("sha1", "SHA-1"),
        ("pss-long-salt", "salt"),
        ("rsa1024", "1024 bits"),
        ("by-rsa1024", "1024 bits"),
        ("dsa", "DSA"),
        ("secp256k1", "P-256, P-384 or P-521"),
        ("unknown-extension", "critical extension 1.2.3.4"),
        ("by-too-deep", "path length"),
        ("outside", "name constraints"),
        ("by-other-root", "different key"),
        ("by-v1-root", ADD_SIGNER),
        ("not-ca", ADD_SIGNER),
    ] {
        assert_rejected(name, &chain("root"), reason);
    }
    assert_rejected("by-rsa1024", &chain("rsa1024"), "1024 bits");
}

#[test]
fn extended_key_usage_must_allow_the_role() {
    for (name, rejected, usage) in [
        ("server-only", 0, "clientAuth"),
        ("client-only", 1, "serverAuth"),
    ] {
        let pairs = pairs_in_both_roles(&identity(name), &chain("root"), true);
        let message = pairs[rejected].connect("host").expect_err(name);
        assert!(
            message.contains(usage) && !message.contains(ADD_SIGNER),
            "{message}"
        );
        assert_eq!(pairs[1 - rejected].connect("host").map(drop), Ok(()));
    }
}

#[test]
fn key_usage_must_allow_signatures() {
    assert_accepted(&identity("signs"), &chain("root"));
    assert_rejected("does-not-sign", &chain("root"), "digitalSignature");
    // Java does not check the usage of a certificate that is itself trusted.
    assert_accepted(&identity("does-not-sign"), &chain("does-not-sign")[..1]);
}

#[test]
fn oversized_subject_list_does_not_break_handshake() {
    let trusted = vec![chain("root").remove(0); 4_000];
    assert_accepted(&identity("plain"), &trusted);
}

#[test]
fn openssl_trust_attributes_are_not_reported_as_corruption() {
    use base64ct::{Base64, Encoding as _};
    let read = |attributes: &[u8]| {
        let body = Base64::encode_string(&[&chain("root")[0], attributes].concat());
        let label = "TRUSTED CERTIFICATE";
        let pem = format!("-----BEGIN {label}-----\n{body}\n-----END {label}-----\n");
        tls::trusted(pem.as_bytes(), None)
    };
    assert_eq!(read(&[]), Ok(chain("root")));
    // The bytes that `openssl x509 -addreject clientAuth` appends.
    let rejects_clients = [0x30, 12, 0xa0, 10, 6, 8, 0x2b, 6, 1, 5, 5, 7, 3, 2];
    let message = read(&rejects_clients).expect_err("an error").to_string();
    assert!(message.contains("trust attributes"), "{message}");
}

#[test]
fn certificate_without_its_private_key_is_rejected() {
    for name in ["v1", "intermediate", "p521"] {
        for trusted in ["root", name] {
            assert_rejected(name, &chain(trusted), "private key");
        }
    }
}

/// Also covers fields that are not passed to `webpki`, such as the basic constraints of an
/// end-entity certificate.
#[test]
fn modifying_any_byte_invalidates_certificate() {
    let mut pair = Pair::new(
        client(identity("plain"), chain("root")),
        server(identity("plain"), chain("root")),
    );
    pair.client.resumption = tls::rustls::client::Resumption::disabled();
    for name in ["v1", "intermediate", "policy"] {
        let Identity { key, chain } = identity(name);
        let key = any_supported_type(&key).expect("a key");
        for index in 0..chain[0].len() {
            let mut modified = chain[0].to_vec();
            modified[index] ^= 1;
            let presented = vec![modified.into(), chain[0].clone()];
            let key = CertifiedKey::new(presented, Arc::clone(&key));
            pair.client.client_auth_cert_resolver = Arc::new(SingleCertAndKey::from(key));
            assert!(pair.connect("host").is_err(), "{name}, byte {index}");
        }
    }
}

#[test]
fn overlong_chain_is_rejected() {
    let presented = vec![chain("plain").remove(0); 11];
    for message in rejection_messages(&presented, &chain("root")) {
        assert!(
            message.contains("11 certificates, and the limit is 10"),
            "{message}"
        );
    }
}

#[test]
fn common_name_is_used_as_host_name_if_there_are_no_dns_names() {
    for (name, host, is_accepted) in [
        ("v1", "v1", true),
        ("v1", "other", false),
        ("ip-only", "ip-only", true),
        ("ip-only", "127.0.0.1", true),
        ("ip-only", "127.0.0.2", false),
        ("inside", "a.example.com", true),
        ("inside", "inside", false),
    ] {
        let mut client = client(identity("plain"), chain("root"));
        client.verifies_host = true;
        let pair = Pair::new(client, server(identity(name), chain("root")));
        match pair.connect(host) {
            Ok(_) => assert!(is_accepted, "{name} for {host}"),
            Err(message) => assert!(
                !is_accepted && message.contains("does not name"),
                "{message}"
            ),
        }
    }
}

#[test]
fn unusable_own_key_is_reported_with_the_reason() {
    let mismatched = |key: &str, certificate: &str| Identity {
        key: identity(key).key,
        chain: chain(certificate),
    };
    for (identity, reason) in [
        (identity("rsa1024"), "1024 bits"),
        (identity("dsa"), "DSA"),
        (identity("secp256k1"), "P-256, P-384 or P-521"),
        (mismatched("plain", "v1"), "does not belong"),
        (mismatched("p521", "plain"), "does not belong"),
    ] {
        let as_server = server_config(server(identity.clone(), chain("root"))).err();
        let as_client = client_config(client(identity, chain("root"))).err();
        for message in [as_server, as_client] {
            let message = message.expect(reason);
            assert!(message.contains(reason), "{message}");
        }
    }
}

#[test]
fn pem_key_encrypted_with_pkcs12_3des_is_read() {
    let store = [file("shared-3des.key"), file("plain.crt")].concat();
    let read = |password| tls::identity(&store, None, password).map(|identity| identity.key);
    assert_eq!(read(Some("secret")), Ok(identity("plain").key));
    assert_eq!(read(Some("wrong")), Err(StoreError::PasswordWrong));
    assert_eq!(read(None), Err(StoreError::PasswordMissing));
}

#[test]
fn unsupported_key_encryption_is_not_reported_as_corruption() {
    for key in ["shared-2des.key", "shared-traditional.key"] {
        let store = [file(key), file("plain.crt")].concat();
        let error = tls::identity(&store, None, Some("secret")).expect_err(key);
        let message = error.to_string();
        assert!(message.contains("openssl pkcs8 -topk8"), "{message}");
        assert!(!matches!(error, StoreError::Corrupt(_)), "{message}");
    }
}

#[test]
fn own_certificate_check_rejects_only_what_every_peer_would_reject() {
    use tls::Role::{Client, Server};
    for (name, trusted, role, reason) in [
        ("plain", "root", Client, None),
        ("plain", "v1-root", Server, None),
        ("by-other-root", "root", Server, None),
        ("server-only", "root", Server, None),
        ("server-only", "server-only", Client, None),
        ("server-only", "root", Client, Some("clientAuth")),
        ("client-only", "v1-root", Server, Some("serverAuth")),
        ("expired", "root", Server, Some("has expired")),
        ("expired", "v1-root", Server, Some("has expired")),
        ("sha1", "root", Server, Some("SHA-1")),
    ] {
        let result = tls::check_own_certificate(
            &identity(name),
            chain(trusted),
            role,
            crate::handshake::NOW,
        );
        match (result, reason) {
            (Ok(()), None) => {}
            (Err(message), Some(reason)) if message.contains(reason) => {}
            (result, _) => panic!("{name} as {role:?}: {result:?}"),
        }
    }
}

#[test]
fn end_entity_is_trust_anchor_only_for_its_own_host() {
    let trusted = [chain("root"), chain("not-ca"), chain("ip-only")].concat();
    let anchors = |host| tls::anchors_for_host(trusted.clone(), host);
    assert_eq!(anchors("login.example"), chain("root"));
    assert_eq!(anchors("not-ca"), trusted[..2]);
    assert_eq!(
        anchors("127.0.0.1"),
        [chain("root"), chain("ip-only")].concat()
    );
}
