//! Credential files: JAAS configurations and JKS stores.

use bytes::Bytes;
use settings::{JaasFile, LoginModule};

use super::Target;
use crate::mutation::{Random, mutate};

pub(super) const JAAS: Target = Target {
    name: "jaas",
    about: "login modules in sasl.jaas.config and in JAAS files",
    generate: |random| corrupt_one_of(random, &JAAS_TEXTS.map(str::as_bytes)),
    parse: read_jaas,
    alloc_per_input_byte: 256,
    base_alloc_bytes: 16 << 10,
};

pub(super) const JKS: Target = Target {
    name: "jks",
    about: "Java's key stores and trust stores",
    generate: |random| corrupt_one_of(random, &JKS_STORES),
    parse: read_jks,
    alloc_per_input_byte: 64,
    base_alloc_bytes: 64 << 10,
};

const JAAS_TEXTS: [&str; 3] = [
    "KafkaServer {\r\n  a.B required user=\"é\"; // a comment\n  c.D optional;\n};\n/* another */ \
     Client { a.B required k=v; };\n",
    "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"node\" \
     password='a\\\"é;=' tokenauth=true;",
    "a.B optional // a comment\n /* another */ user_al-ice=secret user_bob=\"\\n\";",
];

const JKS_STORES: [&[u8]; 2] = [
    include_bytes!("../../../../crates/security/tls/tests/data/java.jks"),
    include_bytes!("../../../../crates/security/tls/tests/data/java-trust.jks"),
];

fn corrupt_one_of(random: &mut Random, valid: &[&[u8]]) -> Vec<u8> {
    let mut bytes = random.choose(valid).to_vec();
    mutate(random, &mut bytes);
    bytes
}

fn read_jaas(input: &Bytes) -> bool {
    let text = String::from_utf8_lossy(input);
    LoginModule::parse(&text).is_ok() | JaasFile::parse(&text).is_ok()
}

/// Parses a JKS store without its password. That skips the checksum, so the corruption reaches the
/// parser.
fn read_jks(input: &Bytes) -> bool {
    let has_key = tls::identity(input, None, Some("secret")).is_ok();
    tls::trusted(input, None).is_ok() || has_key
}
