//! Tests of the password encoder, with values that Kafka encrypted.

use super::*;

/// [`PASSWORD`] as Kafka 3.9.1 encrypted it with [`SECRET`], one line for each combination of
/// algorithms.
const KAFKA_CIPHERTEXTS: &str = include_str!("kafka-3.9.1.txt");
const PASSWORD: &str = "päss,word:🔑";
const SECRET: &str = "encoder-sécret";

/// Supplies the salt and the initialization vector of a stored value.
struct RecordedEntropy(&'static str);

impl Entropy for RecordedEntropy {
    fn fill(&self, bytes: &mut [u8]) {
        let name = match bytes.len() {
            SALT_BYTES => "salt",
            _ => "initializationVector",
        };
        Base64::decode(find_field(self.0, name).expect(name), bytes).expect("Base64");
    }
}

/// The settings that produce values like `stored`.
fn config(stored: &str, secret: Option<&str>, old_secret: Option<&str>) -> PasswordEncoderConfig {
    let text = |name| find_field(stored, name).expect("a field");
    PasswordEncoderConfig {
        secret: secret.map(|it| Secret(it.to_owned())),
        old_secret: old_secret.map(|it| Secret(it.to_owned())),
        key_factory: text("keyFactoryAlgorithm").to_owned(),
        cipher: text("cipherAlgorithm").to_owned(),
        key_bits: text("keyLength").parse().expect("a number"),
        iterations: text("iterations").parse().expect("a number"),
    }
}

#[test]
fn passwords_encrypted_by_kafka_can_be_decrypted() {
    for stored in KAFKA_CIPHERTEXTS.lines() {
        let decode = |secret, old| decode(Some(&config(stored, secret, old)), stored);
        assert_eq!(decode(Some(SECRET), None).as_deref(), Ok(PASSWORD));
        assert_eq!(decode(Some("new"), Some(SECRET)).as_deref(), Ok(PASSWORD));
        assert!(decode(Some("new"), Some("wrong")).is_err());
        assert!(decode(None, None).is_err());
    }
}

#[test]
fn same_salt_and_iv_produce_the_same_fields_as_kafka() {
    fn sorted(value: &str) -> Vec<&str> {
        let mut fields: Vec<_> = value.split(',').collect();
        fields.sort_unstable();
        fields
    }
    for stored in KAFKA_CIPHERTEXTS.lines() {
        let config = config(stored, Some(SECRET), None);
        let encoded = encode(&config, PASSWORD, &RecordedEntropy(stored)).expect("encrypted");
        assert_eq!(sorted(&encoded), sorted(stored));
    }
}

#[test]
fn clear_text_from_earlier_releases_is_returned_unchanged() {
    let stored = KAFKA_CIPHERTEXTS.lines().next().expect("a value");
    for secret in [None, Some(SECRET)] {
        let config = config(stored, secret, None);
        assert_eq!(decode(Some(&config), PASSWORD).as_deref(), Ok(PASSWORD));
    }
}

#[test]
fn corrupt_value_is_an_error() {
    for stored in KAFKA_CIPHERTEXTS.lines() {
        let config = config(stored, Some(SECRET), None);
        for name in [
            "initializationVector:",
            "keyLength:",
            "passwordLength:",
            "encryptedPassword:",
        ] {
            for prefix in ["1", "AAAA"] {
                let corrupt = stored.replace(name, &format!("{name}{prefix}"));
                assert!(decode(Some(&config), &corrupt).is_err(), "{corrupt}");
            }
        }
        assert!(decode(Some(&config), "encryptedPassword:").is_err());
    }
}
