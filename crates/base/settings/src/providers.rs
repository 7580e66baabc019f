//! Resolves `config.providers` references such as `${file:/etc/secrets.properties:password}`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use authentication::JavaPattern;

use crate::error::ConfigError;
use crate::properties::Properties;
use crate::setting::list;

const PROVIDERS: &str = "config.providers";
const PROVIDER_PACKAGE: &str = "org.apache.kafka.common.config.provider.";
const STRIMZI_ENVIRONMENT: &str = "io.strimzi.kafka.EnvVarConfigProvider";
/// The prefix of Strimzi's providers for Secrets and ConfigMaps.
const STRIMZI_KUBERNETES: &str = "io.strimzi.kafka.Kubernetes";
/// Lists the provider classes that may be used. In Kafka it is a system property.
pub(crate) const ALLOWED_PROVIDERS: &str = "org.apache.kafka.automatic.config.providers";

/// Access to the host's files and environment variables.
pub trait HostEnvironment {
    /// Reads a file, or returns the reason why it cannot be read.
    fn file(&self, path: &Path) -> Result<String, String>;

    /// Returns the absolute path with all symbolic links resolved. Fails if the path does not
    /// exist; the default implementation always fails.
    fn real_path(&self, _path: &Path) -> Result<PathBuf, String> {
        Err("there is no such file".to_owned())
    }

    fn variable(&self, name: &str) -> Option<String>;
}

/// The source of a provider's values.
enum Kind {
    /// A key of a properties file.
    File,
    /// The content of a file in a directory.
    Directory,
    /// An environment variable whose name matches `param.allowlist.pattern`, if that is set.
    Environment(Option<Box<JavaPattern>>),
    /// The provider cannot be used, for the given reason. This is an error only if a value refers
    /// to the provider, because generated files often declare unused providers.
    Unavailable(String),
}

/// A provider defined in the properties file.
struct Provider {
    kind: Kind,
    /// `param.allowed.paths`, or `None` if all paths are allowed.
    permitted_paths: Option<Vec<PathBuf>>,
}

/// Replaces all provider references with their values. An unresolved reference is an error, because
/// its literal text could otherwise become a password.
///
/// On failure, returns all unresolved references and invalid providers.
pub fn resolve(
    properties: &Properties,
    host: &dyn HostEnvironment,
) -> Result<Properties, Vec<ConfigError>> {
    let mut errors = Vec::new();
    let providers = read_providers(properties, &mut errors);
    let mut resolved = properties.clone();
    for (key, value) in properties.iter() {
        if key.starts_with(PROVIDERS) {
            continue;
        }
        match expand_references(value, &providers, host) {
            Ok(text) if text == value => {}
            Ok(text) => resolved.set(key, text),
            Err(cause) => {
                let reason = format!("{key} refers to a value that is not there: {cause}");
                errors.push(ConfigError::new(key, None, reason));
            }
        }
    }
    match errors.is_empty() {
        true => Ok(resolved),
        false => Err(errors),
    }
}

fn read_providers(
    properties: &Properties,
    errors: &mut Vec<ConfigError>,
) -> BTreeMap<String, Provider> {
    let names = properties.get(PROVIDERS).unwrap_or_default();
    let mut providers = BTreeMap::new();
    for name in list(names) {
        let parameter = |key: &str| {
            let value = properties.get(&format!("{PROVIDERS}.{name}.{key}"));
            value.map(str::trim).filter(|text| !text.is_empty())
        };
        let kind = provider_kind(properties, name, parameter("class")).unwrap_or_else(|error| {
            let kind = Kind::Unavailable(format!("provider {name} is invalid"));
            errors.push(error);
            kind
        });
        let allowed = parameter("param.allowed.paths");
        let allowed = allowed.map(|paths| list(paths).map(PathBuf::from).collect());
        providers.insert(
            name.to_owned(),
            Provider {
                kind,
                permitted_paths: allowed,
            },
        );
    }
    providers
}

fn provider_kind(
    properties: &Properties,
    name: &str,
    class: Option<&str>,
) -> Result<Kind, ConfigError> {
    let supported = format!(
        "Use FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider of {}",
        PROVIDER_PACKAGE.trim_end_matches('.')
    );
    let Some(class) = class else {
        let key = format!("{PROVIDERS}.{name}.class");
        return Err(ConfigError::new(&key, None, format!("{key} is missing")).remedy(supported));
    };
    let allowed = properties.get(ALLOWED_PROVIDERS);
    if allowed.is_some_and(|allowed| !list(allowed).any(|it| it == class)) {
        let reason = format!("{ALLOWED_PROVIDERS} does not allow {class}");
        return Ok(Kind::Unavailable(reason));
    }
    Ok(match class.strip_prefix(PROVIDER_PACKAGE) {
        Some("FileConfigProvider") => Kind::File,
        Some("DirectoryConfigProvider") => Kind::Directory,
        Some("EnvVarConfigProvider") => Kind::Environment(allowlist(properties, name)?),
        _ if class == STRIMZI_ENVIRONMENT => Kind::Environment(allowlist(properties, name)?),
        _ if class.starts_with(STRIMZI_KUBERNETES) => Kind::Unavailable(format!(
            "{class} is not supported, because Highwater does not call the Kubernetes API. Mount \
             the Secret or ConfigMap as a volume, and read it with \
             {PROVIDER_PACKAGE}DirectoryConfigProvider"
        )),
        _ => Kind::Unavailable(format!("{class} is not supported. {supported}")),
    })
}

/// Compiles `param.allowlist.pattern`, which must match the whole name of a variable.
fn allowlist(properties: &Properties, name: &str) -> Result<Option<Box<JavaPattern>>, ConfigError> {
    let key = format!("{PROVIDERS}.{name}.param.allowlist.pattern");
    let compile = |pattern: &str| {
        let compiled = JavaPattern::compile(pattern.trim()).map(Box::new);
        compiled.map_err(|reason| ConfigError::new(&key, Some(pattern), reason))
    };
    properties.get(&key).map(compile).transpose()
}

/// Replaces `${PROVIDER:PATH:KEY}` and `${PROVIDER:KEY}`. As in Kafka, a reference to an undefined
/// provider is left unchanged.
fn expand_references(
    value: &str,
    providers: &BTreeMap<String, Provider>,
    host: &dyn HostEnvironment,
) -> Result<String, String> {
    let mut text = String::new();
    let mut rest = value;
    while let Some((before, remainder)) = rest.split_once("${") {
        text.push_str(before);
        let reference = remainder.split_once('}').and_then(|(inner, rest)| {
            let (name, target) = inner.split_once(':')?;
            Some((inner, providers.get(name)?, target, rest))
        });
        match reference {
            Some((inner, provider, target, after)) => {
                let result = provider.get(target, host);
                text.push_str(&result.map_err(|reason| format!("${{{inner}}}: {reason}"))?);
                rest = after;
            }
            None => {
                text.push_str("${");
                rest = remainder;
            }
        }
    }
    text.push_str(rest);
    Ok(text)
}

impl Provider {
    fn get(&self, reference: &str, host: &dyn HostEnvironment) -> Result<String, String> {
        let (path, key) = reference.rsplit_once(':').unwrap_or(("", reference));
        let path = Path::new(path);
        match &self.kind {
            Kind::Unavailable(reason) => Err(reason.clone()),
            Kind::Environment(Some(allowlist)) if !allowlist.matches(key) => {
                Err("param.allowlist.pattern does not allow this variable".to_owned())
            }
            Kind::Environment(_) => host
                .variable(key)
                .ok_or_else(|| "there is no such variable".to_owned()),
            Kind::File => {
                let text = host.file(&self.allowed_path(path, host)?)?;
                let properties = Properties::parse(&text).map_err(|error| error.to_string())?;
                let value = properties.get(key).map(str::to_owned);
                value.ok_or_else(|| format!("the file has no key {key}"))
            }
            Kind::Directory => {
                if key.contains('/') || key.is_empty() {
                    return Err("a name of a file is needed behind the directory".to_owned());
                }
                // As in Kafka, only the directory must be an allowed path. The files in it may be
                // symbolic links to other locations.
                host.file(&self.allowed_path(path, host)?.join(key))
            }
        }
    }

    /// Returns the path to read. It is compared with `param.allowed.paths` after resolving the
    /// symbolic links of both.
    fn allowed_path(&self, path: &Path, host: &dyn HostEnvironment) -> Result<PathBuf, String> {
        let Some(allowed) = &self.permitted_paths else {
            return Ok(path.to_owned());
        };
        let path = host.real_path(path)?;
        let mut allowed = allowed.iter().filter_map(|it| host.real_path(it).ok());
        match allowed.any(|allowed| path.starts_with(allowed)) {
            true => Ok(path),
            false => Err("param.allowed.paths does not allow this path".to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct FakeHost;

    impl HostEnvironment for FakeHost {
        fn file(&self, path: &Path) -> Result<String, String> {
            match path.to_str() {
                Some("/etc/secrets.properties" | "/etc/outside" | "/home/x" | "/volume/..1/a") => {
                    Ok("password=hunter2\n".to_owned())
                }
                Some("/volume/a") => self.file(&self.real_path(path)?),
                Some("/run/secrets/key") => Ok("hunter3".to_owned()),
                _ => Err("there is no such file".to_owned()),
            }
        }

        fn real_path(&self, path: &Path) -> Result<PathBuf, String> {
            match path.to_str() {
                Some("/etc/outside" | "/etc/../home/x") => Ok("/home/x".into()),
                Some("/etc/secrets") => Ok("/run/secrets".into()),
                Some("/mount") => Ok("/volume".into()),
                Some("/volume/a" | "/mount/a") => Ok("/volume/..1/a".into()),
                Some("/missing") => Err("there is no such file".to_owned()),
                _ => Ok(path.to_owned()),
            }
        }

        fn variable(&self, name: &str) -> Option<String> {
            (name == "PASSWORD").then(|| "hunter4".to_owned())
        }
    }

    const PROVIDER_DEFINITIONS: &str = "config.providers=file,dir,env\n\
                           config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n\
                           config.providers.file.param.allowed.paths=/etc\n\
                           config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n\
                           config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n";

    fn resolve_text(text: &str) -> Result<Properties, Vec<String>> {
        let properties = Properties::parse(text).expect("properties");
        resolve(&properties, &FakeHost)
            .map_err(|errors| errors.iter().map(ToString::to_string).collect())
    }

    #[test]
    fn references_resolve_from_files_directories_and_environment() {
        let text = format!(
            "{PROVIDER_DEFINITIONS}a=${{file:/etc/secrets.properties:password}}\n\
             b=<${{dir:/run/secrets:key}}|${{env:PASSWORD}}>\n\
             c=${{other:x}} ${{\n"
        );
        let result = resolve_text(&text).expect("all are there");
        assert_eq!(result.get("a"), Some("hunter2"));
        assert_eq!(result.get("b"), Some("<hunter3|hunter4>"));
        assert_eq!(result.get("c"), Some("${other:x} ${"));
    }

    #[test]
    fn unresolved_reference_is_rejected() {
        for (value, reason) in [
            ("${file:/etc/none:password}", "no such file"),
            ("${file:/etc/secrets.properties:user}", "no key user"),
            ("${file:/home/x:password}", "allowed.paths"),
            ("${file:/etc/../home/x:password}", "allowed.paths"),
            ("${dir:/run/secrets:other}", "no such file"),
            ("${env:OTHER}", "no such variable"),
        ] {
            let errors =
                resolve_text(&format!("{PROVIDER_DEFINITIONS}a={value}\n")).expect_err(value);
            assert!(errors[0].contains(reason), "{errors:?}");
        }
    }

    #[test]
    fn allowed_paths_are_compared_after_resolving_symbolic_links() {
        for (allowed, reference, is_allowed) in [
            ("/etc", "file:/etc/outside:password", false),
            ("/etc", "dir:/etc/secrets:key", false),
            ("/missing", "file:/home/x:password", false),
            ("/etc/secrets", "dir:/run/secrets:key", true),
            // A Kubernetes volume links each file to a subdirectory.
            ("/volume", "file:/volume/a:password", true),
            ("/volume/a", "file:/volume/a:password", true),
            ("/missing,/mount", "file:/volume/a:password", true),
            ("/volume", "dir:/mount:a", true),
        ] {
            let result = resolve_text(&format!(
                "{PROVIDER_DEFINITIONS}config.providers.file.param.allowed.paths={allowed}\n\
                 config.providers.dir.param.allowed.paths={allowed}\n\
                 a=${{{reference}}}"
            ));
            assert_eq!(result.is_ok(), is_allowed, "{allowed} {reference}");
            assert!(
                result
                    .err()
                    .is_none_or(|it| it[0].contains("allowed.paths"))
            );
        }
    }

    #[test]
    fn unsupported_provider_is_rejected_only_if_referenced() {
        for (class, remedy) in [
            ("com.example.Vault", "Use FileConfigProvider"),
            (
                "io.strimzi.kafka.KubernetesSecretConfigProvider",
                "Mount the Secret",
            ),
        ] {
            let declared = format!("config.providers=p\nconfig.providers.p.class={class}\n");
            resolve_text(&declared).expect("unused");
            let errors =
                resolve_text(&format!("{declared}a=${{p:kafka/node:key}}")).expect_err(class);
            assert!(
                errors[0].contains(class) && errors[0].contains(remedy),
                "{errors:?}"
            );
        }
        let errors = resolve_text("config.providers=p").expect_err("no class");
        assert!(errors[0].contains("p.class is missing"), "{errors:?}");
    }

    #[test]
    fn allowlist_pattern_must_match_whole_variable_name() {
        for class in [
            &format!("{PROVIDER_PACKAGE}EnvVarConfigProvider"),
            STRIMZI_ENVIRONMENT,
        ] {
            let with = |pattern: &str| {
                resolve_text(&format!(
                    "config.providers=env\n\
                     config.providers.env.class={class}\n\
                     config.providers.env.param.allowlist.pattern={pattern}\n\
                     a=${{env:PASSWORD}}"
                ))
            };
            for pattern in [".*", "^PASS.*", "USER|PASSWORD"] {
                assert_eq!(with(pattern).expect(pattern).get("a"), Some("hunter4"));
            }
            for pattern in ["", "PASS", "PASS|WORD", "KAFKA_.*", "*"] {
                let errors = with(pattern).expect_err(pattern);
                assert!(errors[0].contains("allowlist.pattern"), "{errors:?}");
            }
        }
    }
}
