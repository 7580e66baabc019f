//! `--command-config`: reads the address and the TLS and SASL settings from a client properties
//! file.

use std::path::Path;
use std::sync::Arc;

use authentication::{Credentials, Mechanism};
use settings::{LoginModule, Properties, SecurityProtocol};
use tls::rustls::ClientConfig;
use tls::{ClientTls, EnabledProtocols, client_config};

use super::Failure;
use super::failure::USAGE;
use super::server::OsHostEnvironment;

/// An error message, which is printed after the file name.
type ErrorMessage = String;

/// The settings of a client properties file. The default is plaintext without authentication.
#[derive(Debug, Default)]
pub(super) struct ClientSettings {
    /// The addresses of the brokers. Empty if the file refers to a cluster but lists no broker.
    pub(super) bootstrap: Option<String>,
    pub(super) encryption: Option<Arc<ClientConfig>>,
    pub(super) login: Option<Credentials>,
}

/// `source` is the option or the environment variable that names the file.
pub(super) fn read(path: &Path, source: &str) -> Result<ClientSettings, Failure> {
    let read = environment_os::read_text(path).map_err(|error| error.to_string());
    let parsed = read.and_then(|text| Properties::parse(&text).map_err(|error| error.to_string()));
    parsed
        .and_then(|properties| resolve_references(&properties))
        .and_then(|properties| parse_settings(&properties))
        .map_err(|reason| {
            Failure::new(
                USAGE,
                format!("{source} {}: {reason}", path.display()),
                "The file must contain Kafka client settings, such as security.protocol=SSL and \
                 ssl.truststore.location.",
            )
        })
}

fn resolve_references(properties: &Properties) -> Result<Properties, ErrorMessage> {
    settings::resolve_client(properties, &OsHostEnvironment).map_err(|errors| {
        let errors: Vec<String> = errors.iter().map(ToString::to_string).collect();
        errors.join("\n       ")
    })
}

fn non_empty_value<'a>(properties: &'a Properties, key: &str) -> Option<&'a str> {
    let text = properties.get(key).map(str::trim);
    text.filter(|text| !text.is_empty())
}

fn parse_settings(properties: &Properties) -> Result<ClientSettings, ErrorMessage> {
    let name = non_empty_value(properties, "security.protocol").unwrap_or("PLAINTEXT");
    let protocol = SecurityProtocol::parse(name).ok_or_else(|| {
        format!(
            "security.protocol={name} is not supported. Use PLAINTEXT, SSL, SASL_PLAINTEXT or \
             SASL_SSL"
        )
    })?;
    let (has_tls, has_sasl) = (protocol.has_tls(), protocol.has_sasl());
    // librdkafka also accepts the second key.
    let bootstrap = ["bootstrap.servers", "metadata.broker.list"]
        .into_iter()
        .find_map(|key| properties.get(key))
        .or(properties.get("bootstrap.controllers").map(|_| ""));
    Ok(ClientSettings {
        bootstrap: bootstrap.map(str::to_owned),
        encryption: has_tls.then(|| build_tls_config(properties)).transpose()?,
        login: has_sasl
            .then(|| parse_credentials(properties))
            .transpose()?,
    })
}

fn parse_credentials(properties: &Properties) -> Result<Credentials, ErrorMessage> {
    let name = non_empty_value(properties, "sasl.mechanism").unwrap_or("GSSAPI");
    let mechanism = Mechanism::from_name(name)
        .filter(|it| Mechanism::WITH_PASSWORD.contains(it))
        .ok_or_else(|| {
            let supported = Mechanism::WITH_PASSWORD.map(Mechanism::name).join(", ");
            format!("sasl.mechanism={name} is not supported. Use {supported}")
        })?;
    LoginModule::check_allowed(mechanism, |key| properties.get(key))?;
    let text = non_empty_value(properties, "sasl.jaas.config").ok_or(
        "sasl.jaas.config is missing. Set it to a login module with username and password, or \
         specify a JAAS file with a KafkaClient section in \
         KAFKA_OPTS=-Djava.security.auth.login.config=PATH",
    )?;
    let module = LoginModule::parse(text)
        .map_err(|reason| format!("sasl.jaas.config cannot be read: {reason}"))?;
    if !module.is_for(mechanism) {
        let class = module.class();
        return Err(format!(
            "sasl.jaas.config names {class}, which is not the login module of {name}"
        ));
    }
    let option = |key: &str| {
        let value = module.option(key).cloned();
        value.ok_or_else(|| format!("sasl.jaas.config has no {key}"))
    };
    let is_token = module.option("tokenauth");
    Ok(Credentials {
        mechanism,
        user: option("username")?.0,
        password: option("password")?,
        is_token: is_token.is_some_and(|text| text.0.eq_ignore_ascii_case("true")),
    })
}

fn build_tls_config(properties: &Properties) -> Result<Arc<ClientConfig>, ErrorMessage> {
    let setting = |key: &str| non_empty_value(properties, key);
    let file = |key: &str| {
        let path = setting(key)?;
        let read = std::fs::read(path);
        Some(read.map_err(|error| format!("{key}={path} cannot be read: {error}")))
    };
    let trusted = match (
        setting("ssl.truststore.certificates"),
        file("ssl.truststore.location"),
    ) {
        (Some(text), _) => tls::trusted(text.as_bytes(), None)
            .map_err(|reason| format!("ssl.truststore.certificates cannot be used: {reason}"))?,
        (None, Some(bytes)) => tls::trusted(&bytes?, setting("ssl.truststore.password"))
            .map_err(|reason| format!("ssl.truststore.location cannot be used: {reason}"))?,
        (None, None) => crate::trust::system_certificates()?,
    };
    let key_password = setting("ssl.key.password");
    let pem_texts = setting("ssl.keystore.key").zip(setting("ssl.keystore.certificate.chain"));
    let identity = match (pem_texts, file("ssl.keystore.location")) {
        (Some((key, chain)), _) => Some(
            tls::identity_from_pem(key, chain, key_password)
                .map_err(|reason| format!("ssl.keystore.key cannot be used: {reason}"))?,
        ),
        (None, Some(bytes)) => Some(
            tls::identity(&bytes?, setting("ssl.keystore.password"), key_password)
                .map_err(|reason| format!("ssl.keystore.location cannot be used: {reason}"))?,
        ),
        (None, None) => None,
    };
    let lists = setting("highwater.ssl.crl.location").map(Path::new);
    let lists = lists.map(crate::trust::read_revocation_lists);
    // An empty value disables hostname verification, whereas an unset one enables it.
    let algorithm = properties.get("ssl.endpoint.identification.algorithm");
    client_config(ClientTls {
        trusted,
        revocation_lists: lists.transpose()?,
        identity,
        verifies_host: algorithm.is_none_or(|name| !name.trim().is_empty()),
        offered: EnabledProtocols::default(),
    })
}
