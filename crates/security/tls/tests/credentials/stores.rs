//! Reads stores written by OpenSSL and keytool. `tests/data/make.sh` regenerates them.

use std::path::Path;

use tls::{
    EnabledProtocols, Identity, ServerTls, StoreError, identity, identity_from_pem, server_config,
    trusted,
};

const PASSWORD: Option<&str> = Some("secret");

fn read_fixture(name: &str) -> Vec<u8> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data");
    std::fs::read(dir.join(name)).expect("a store")
}

/// Returns the chain in every test key store: the node's certificate, then its issuer's.
fn expected_chain() -> Vec<Vec<u8>> {
    let loaded = trusted(&read_fixture("node.pem"), None).expect("certificates");
    loaded.iter().map(|der| der.to_vec()).collect()
}

fn chain_of(identity: &Identity) -> Vec<Vec<u8>> {
    identity.chain.iter().map(|der| der.to_vec()).collect()
}

#[test]
fn all_key_store_formats_yield_same_key_and_chain() {
    let expected = identity(&read_fixture("node.pem"), None, None).expect("an identity");
    assert_eq!(chain_of(&expected), expected_chain());
    assert_eq!(expected.chain.len(), 2);
    let stores = [
        ("openssl.p12", None),
        ("java.p12", None),
        ("java-8.p12", None),
        ("java.jks", None),
        ("own-key-password.jks", Some("other-secret")),
    ];
    for (name, key_password) in stores {
        let loaded = identity(&read_fixture(name), PASSWORD, key_password);
        let loaded = loaded.unwrap_or_else(|error| panic!("{name}: {error}"));
        assert_eq!(chain_of(&loaded), expected_chain(), "{name}");
        assert_eq!(loaded.key.secret_der(), expected.key.secret_der(), "{name}");
    }
    let encrypted =
        identity(&read_fixture("node-encrypted.pem"), None, PASSWORD).expect("an identity");
    assert_eq!(encrypted.key.secret_der(), expected.key.secret_der());
    // The SEC1 file has the same certificates but encodes the key differently.
    let older = identity(&read_fixture("node-sec1.pem"), None, None).expect("an identity");
    assert_eq!(chain_of(&older), expected_chain());
}

#[test]
fn all_trust_store_formats_yield_same_certificate() {
    let expected = trusted(&read_fixture("ca.pem"), None).expect("a certificate");
    assert_eq!(expected.len(), 1);
    for name in ["openssl-trust.p12", "java-trust.p12", "java-trust.jks"] {
        assert_eq!(
            trusted(&read_fixture(name), PASSWORD),
            Ok(expected.clone()),
            "{name}"
        );
    }
    // As in Java, a JKS file can be read without a password, which skips the integrity check.
    assert_eq!(
        trusted(&read_fixture("java-trust.jks"), None),
        Ok(expected.clone())
    );
}

#[test]
fn key_store_used_as_trust_store_trusts_only_its_leaf() {
    let leaf = expected_chain().into_iter().take(1).collect::<Vec<_>>();
    for name in ["openssl.p12", "java.p12", "java.jks"] {
        let loaded = trusted(&read_fixture(name), PASSWORD).expect("certificates");
        let loaded: Vec<_> = loaded.iter().map(|der| der.to_vec()).collect();
        assert_eq!(loaded, leaf, "{name}");
    }
}

#[test]
fn pem_without_line_breaks_is_accepted() {
    let text = String::from_utf8(read_fixture("node.pem")).expect("text");
    let joined = text.replace('\n', " ");
    let loaded = identity_from_pem(&joined, &joined, None).expect("an identity");
    assert_eq!(chain_of(&loaded), expected_chain());
}

#[test]
fn unusable_store_reports_specific_error() {
    let error_for = |bytes: &[u8], store, key| identity(bytes, store, key).expect_err("refused");
    for name in ["openssl.p12", "java.p12", "java-8.p12", "java.jks"] {
        let wrong = error_for(&read_fixture(name), Some("wrong"), None);
        assert_eq!(wrong, StoreError::PasswordWrong, "{name}");
        let missing = error_for(&read_fixture(name), None, None);
        assert_eq!(missing, StoreError::PasswordMissing, "{name}");
    }
    let encrypted = read_fixture("node-encrypted.pem");
    assert_eq!(
        error_for(&encrypted, None, None),
        StoreError::PasswordMissing
    );
    assert_eq!(
        error_for(&encrypted, None, Some("wrong")),
        StoreError::PasswordWrong
    );
    let other_key = error_for(&read_fixture("own-key-password.jks"), PASSWORD, None);
    assert_eq!(other_key, StoreError::PasswordWrong);
    assert_eq!(error_for(b"", None, None), StoreError::Empty);
    assert_eq!(
        error_for(b"node.id=1", None, None),
        StoreError::UnknownFormat
    );
    assert_eq!(
        error_for(&read_fixture("ca.pem"), None, None),
        StoreError::NoKey
    );
    assert_eq!(
        error_for(&read_fixture("java-trust.jks"), PASSWORD, None),
        StoreError::NoKey
    );
    assert_eq!(
        error_for(&read_fixture("java-trust.p12"), PASSWORD, None),
        StoreError::NoKey
    );
}

/// Truncating or modifying a store at any position must never cause a panic.
#[test]
fn corrupt_stores_are_rejected_without_panic() {
    for name in ["java.jks", "java-trust.jks", "openssl.p12", "node.pem"] {
        let content = read_fixture(name);
        for position in (0..content.len()).step_by(7) {
            let _ = trusted(&content[..position], None);
            let mut changed = content.clone();
            changed[position] ^= 0x55;
            let _ = trusted(&changed, None);
        }
        let half = &content[..content.len() / 2];
        assert!(identity(half, None, None).is_err(), "{name}");
    }
}

#[test]
fn requiring_client_certificates_needs_trust_store() {
    let config = server_config(ServerTls {
        identity: identity(&read_fixture("node.pem"), None, None).expect("an identity"),
        trusted: Vec::new(),
        revocation_lists: None,
        requires_certificate: true,
        offered: EnabledProtocols::default(),
    });
    let message = config.expect_err("refused");
    assert!(message.contains("none is trusted"), "{message}");
}
