//! Converts the sections of a JAAS file into static settings, so that they still apply when a
//! dynamic change rebuilds a listener's configuration.

use authentication::Mechanism;

use super::options::JvmOptions;
use super::{SecurityUsage, UsedListener, listener_value, non_empty_value};
use crate::error::ConfigError;
use crate::jaas::{JaasFile, LoginModule};
use crate::properties::Properties;
use crate::providers::HostEnvironment;
use crate::setting::list;
use crate::zookeeper;

pub(super) const LOGIN_CONFIG: &str = "java.security.auth.login.config";
pub(super) const JAAS: &str = "sasl.jaas.config";
const ZOOKEEPER_SECTION: &str = "zookeeper.sasl.clientconfig";

/// The JAAS file that the JVM options name.
struct LoginConfig<'a> {
    path: String,
    file: JaasFile,
    options: &'a JvmOptions,
}

/// Adds `sasl.jaas.config` for each listener and mechanism that has none, and the login for
/// ZooKeeper. As in Kafka, problems in the file are errors only if the node needs it.
pub(super) fn apply_to_server(
    properties: &mut Properties,
    usage: &SecurityUsage,
    options: &JvmOptions,
    host: &dyn HostEnvironment,
    errors: &mut Vec<ConfigError>,
) {
    if !usage.uses(super::Feature::Login) {
        return;
    }
    let Some(config) = LoginConfig::read(options, host).transpose() else {
        return;
    };
    let config = config.as_ref().map_err(ConfigError::clone);
    let mut report = |error: ConfigError| {
        if !errors.contains(&error) {
            errors.push(error);
        }
    };
    for listener in usage.sasl_listeners() {
        for mechanism in Mechanism::ALL {
            let name = mechanism.name().to_lowercase();
            let key = format!("{}{name}.{JAAS}", listener.prefix);
            if non_empty_value(properties, &key).is_some() {
                continue;
            }
            let sections = [&format!("{}.KafkaServer", listener.name), "KafkaServer"];
            match config
                .clone()
                .and_then(|it| it.module(&sections, mechanism))
            {
                Ok(Some(module)) => properties.set(key, module.to_text()),
                Err(error) if is_enabled(properties, listener, mechanism) => report(error),
                Ok(None) | Err(_) => {}
            }
        }
    }
    let is_disabled = options.get("zookeeper.sasl.client");
    let is_disabled = is_disabled.is_some_and(|value| value.eq_ignore_ascii_case("false"));
    if usage.zookeeper && !is_disabled && non_empty_value(properties, zookeeper::USER).is_none() {
        let result = config.and_then(|config| config.apply_to_zookeeper(properties));
        result.unwrap_or_else(report);
    }
}

/// Adds `sasl.jaas.config` from the section `KafkaClient`, unless it is set.
pub(super) fn apply_to_client(
    properties: &mut Properties,
    options: &JvmOptions,
    host: &dyn HostEnvironment,
) -> Result<(), ConfigError> {
    if non_empty_value(properties, JAAS).is_none()
        && let Some(mechanism) =
            non_empty_value(properties, "sasl.mechanism").and_then(Mechanism::from_name)
        && let Some(config) = LoginConfig::read(options, host)?
        && let Some(module) = config.module(&["KafkaClient"], mechanism)?
    {
        properties.set(JAAS, module.to_text());
    }
    Ok(())
}

/// Whether the listener accepts the mechanism, or the node may use it to connect to that listener
/// on other nodes.
fn is_enabled(properties: &Properties, listener: &UsedListener, mechanism: Mechanism) -> bool {
    let enabled = listener_value(properties, &listener.prefix, "sasl.enabled.mechanisms");
    let controllers = non_empty_value(properties, "controller.listener.names").unwrap_or_default();
    let is_controller = list(controllers).any(|name| name.eq_ignore_ascii_case(&listener.name));
    let controller_mechanism =
        non_empty_value(properties, "sasl.mechanism.controller.protocol").filter(|_| is_controller);
    let mut names = list(enabled.unwrap_or_default()).chain(controller_mechanism);
    names.any(|name| name == mechanism.name())
}

impl<'a> LoginConfig<'a> {
    fn read(
        options: &'a JvmOptions,
        host: &dyn HostEnvironment,
    ) -> Result<Option<Self>, ConfigError> {
        let Some((path, text)) = options.read_file(LOGIN_CONFIG, host)? else {
            return Ok(None);
        };
        let path = path.display().to_string();
        let file =
            JaasFile::parse(&text).map_err(|cause| invalid_jaas_file_error(&path, &cause))?;
        Ok(Some(Self {
            path,
            file,
            options,
        }))
    }

    /// Returns the module for a mechanism from the first of these sections that exists.
    fn module(
        &self,
        sections: &[&str],
        mechanism: Mechanism,
    ) -> Result<Option<LoginModule>, ConfigError> {
        let mut found = sections.iter();
        let found = found.find_map(|name| Some((name, self.file.section(name)?)));
        let Some((name, modules)) = found else {
            return Ok(None);
        };
        // Reject custom modules, because skipping one could bypass its restrictions. A Kerberos
        // module is safe to skip, because only GSSAPI uses it.
        let is_known = |module: &&LoginModule| module.is_built_in() || module.is_kerberos();
        if let Some(module) = modules.iter().find(|module| !is_known(module)) {
            let cause = format!("section {name}: {} is not supported", module.class());
            return Err(invalid_jaas_file_error(&self.path, &cause).remedy(
                "Use Kafka's PlainLoginModule, ScramLoginModule or OAuthBearerLoginModule",
            ));
        }
        let module = LoginModule::merge(modules, mechanism);
        self.expand_properties(name, module).map(Some)
    }

    fn apply_to_zookeeper(&self, properties: &mut Properties) -> Result<(), ConfigError> {
        let configured_section = self.options.get(ZOOKEEPER_SECTION);
        let name = configured_section.unwrap_or("Client");
        let error = |cause: &str| {
            invalid_jaas_file_error(&self.path, &format!("section {name} {cause}")).remedy(format!(
                "ZooKeeper logins use DIGEST-MD5: give the section a username and a password, or \
                 set {} and {}",
                zookeeper::USER,
                zookeeper::PASSWORD
            ))
        };
        let module = match self.file.section(name) {
            Some([module, ..]) => module,
            _ if configured_section.is_some() => {
                return Err(error(&format!("of {ZOOKEEPER_SECTION} is missing")));
            }
            _ => return Ok(()),
        };
        if module.is_kerberos() {
            return Err(error("uses Kerberos, which is not supported"));
        }
        let module = self.expand_properties(name, module.clone())?;
        let (Some(user), Some(password)) = (module.option("username"), module.option("password"))
        else {
            return Err(error("has no username or no password"));
        };
        properties.set(zookeeper::USER, &user.0);
        properties.set(zookeeper::PASSWORD, &password.0);
        Ok(())
    }

    fn expand_properties(
        &self,
        section: &str,
        mut module: LoginModule,
    ) -> Result<LoginModule, ConfigError> {
        for (key, value) in module.options_mut() {
            value.0 = self.options.expand(&value.0).map_err(|cause| {
                invalid_jaas_file_error(
                    &self.path,
                    &format!("section {section}, option {key}: {cause}"),
                )
            })?;
        }
        Ok(module)
    }
}

fn invalid_jaas_file_error(path: &str, cause: &str) -> ConfigError {
    let reason = format!("The JAAS file {path} cannot be used: {cause}");
    ConfigError::new(LOGIN_CONFIG, None, reason)
}
