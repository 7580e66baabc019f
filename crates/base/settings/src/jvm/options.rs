//! Reads Java system properties from the environment variables that Kafka's scripts and the JVM
//! use.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::error::ConfigError;
use crate::properties::Properties;
use crate::providers::HostEnvironment;

const SECURITY_PROPERTIES: &str = "java.security.properties";

/// The kind of program whose options are read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Program {
    Server,
    Client,
}

/// How a variable is split into options.
#[derive(Clone, Copy)]
enum Splitting {
    /// An unquoted shell expansion: splits at all whitespace.
    Shell,
    /// JVM rules: splits at whitespace outside quotes, and strips the quotes.
    Java,
}

/// Only `kafka-server-start.sh` passes this variable.
const SERVER_ONLY_VARIABLE: &str = "EXTRA_ARGS";

/// The environment variables that hold JVM options, in the order in which the JVM sees them. The
/// last definition of a property wins.
const OPTION_VARIABLES: [(&str, Splitting); 10] = [
    ("JAVA_TOOL_OPTIONS", Splitting::Java),
    ("JDK_JAVA_OPTIONS", Splitting::Java),
    ("KAFKA_HEAP_OPTS", Splitting::Shell),
    ("KAFKA_JVM_PERFORMANCE_OPTS", Splitting::Shell),
    ("KAFKA_GC_LOG_OPTS", Splitting::Shell),
    ("KAFKA_JMX_OPTS", Splitting::Shell),
    ("KAFKA_LOG4J_OPTS", Splitting::Shell),
    ("KAFKA_OPTS", Splitting::Shell),
    (SERVER_ONLY_VARIABLE, Splitting::Shell),
    ("_JAVA_OPTIONS", Splitting::Java),
];

/// The value of a property. It has no `Debug` implementation because the value may be a password.
pub(super) struct Property {
    pub(super) value: String,
    /// The variable or file that defines it.
    pub(super) source: String,
}

/// The system properties that `-DNAME=VALUE` options define.
#[derive(Default)]
pub(super) struct JvmOptions(BTreeMap<String, Property>);

impl JvmOptions {
    pub(super) fn read(
        program: Program,
        host: &dyn HostEnvironment,
        errors: &mut Vec<ConfigError>,
    ) -> Self {
        let mut options = Self::default();
        for (variable, splitting) in OPTION_VARIABLES {
            let applies = program == Program::Server || variable != SERVER_ONLY_VARIABLE;
            if let Some(text) = host.variable(variable).filter(|_| applies)
                && let Err(cause) = options.add_variable(variable, &text, splitting, host)
            {
                let reason = format!("{variable} cannot be used: {cause}");
                errors.push(ConfigError::new(variable, None, reason));
            }
        }
        options
    }

    fn add_variable(
        &mut self,
        variable: &str,
        text: &str,
        splitting: Splitting,
        host: &dyn HostEnvironment,
    ) -> Result<(), String> {
        let options = match splitting {
            Splitting::Shell => text.split_whitespace().map(unquote).collect(),
            Splitting::Java => split_quoted(text, Comments::Disabled)?,
        };
        for option in options {
            let file = option.strip_prefix('@');
            let Some(path) = file.or(option.strip_prefix("-XX:VMOptionsFile=")) else {
                self.add(&option, variable);
                continue;
            };
            let text = host.file(Path::new(path));
            let options = text.and_then(|text| split_quoted(&text, Comments::Enabled));
            for option in options.map_err(|cause| format!("options file {path}: {cause}"))? {
                self.add(&option, path);
            }
        }
        Ok(())
    }

    fn add(&mut self, option: &str, source: &str) {
        if let Some(definition) = option.strip_prefix("-D") {
            let (name, value) = definition.split_once('=').unwrap_or((definition, ""));
            let property = Property {
                value: value.to_owned(),
                source: source.to_owned(),
            };
            self.0.insert(name.to_owned(), property);
        }
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(|property| property.value.as_str())
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&String, &Property)> {
        self.0.iter()
    }

    /// Reads the file that a property names as `PATH`, `=PATH` or `file:PATH`. Returns `None` if
    /// the property is not set.
    pub(super) fn read_file(
        &self,
        name: &str,
        host: &dyn HostEnvironment,
    ) -> Result<Option<(PathBuf, String)>, ConfigError> {
        let Some(property) = self.0.get(name).filter(|it| !it.value.is_empty()) else {
            return Ok(None);
        };
        let error = |cause: String| {
            let Property { value, source } = property;
            let reason = format!("{name}={value} in {source} cannot be read: {cause}");
            ConfigError::new(name, None, reason).remedy("Correct the path, or remove the option")
        };
        let location = self.expand(&property.value).map_err(error)?;
        let location = location.strip_prefix('=').unwrap_or(&location);
        let path = location.strip_prefix("file://");
        let path = PathBuf::from(path.or(location.strip_prefix("file:")).unwrap_or(location));
        let text = host.file(&path).map_err(error)?;
        Ok(Some((path, text)))
    }

    /// Reads the file that overrides the JVM's security properties.
    pub(super) fn security_properties(
        &self,
        host: &dyn HostEnvironment,
    ) -> Result<BTreeMap<String, Property>, ConfigError> {
        let Some((path, text)) = self.read_file(SECURITY_PROPERTIES, host)? else {
            return Ok(BTreeMap::new());
        };
        let source = format!("{} ({SECURITY_PROPERTIES})", path.display());
        let properties = Properties::parse(&text).map_err(|error| {
            ConfigError::new(SECURITY_PROPERTIES, None, format!("{source}, {error}"))
        })?;
        let properties = properties.iter().map(|(name, value)| {
            let (value, source) = (value.trim().to_owned(), source.clone());
            (name.to_owned(), Property { value, source })
        });
        Ok(properties.collect())
    }

    /// Replaces `${NAME}` with the value of a system property, as Java does in JAAS files. `${{…}}`
    /// is left unchanged.
    pub(super) fn expand(&self, text: &str) -> Result<String, String> {
        let mut expanded = String::new();
        let mut rest = text;
        while let Some((before, reference)) = rest.split_once("${")
            && let Some((name, after)) = reference.split_once('}')
        {
            expanded.push_str(before);
            match name {
                "/" => expanded.push('/'),
                _ if name.starts_with('{') => expanded.extend(["${", name, "}"]),
                // The error omits the name, which may be part of a password.
                _ => expanded
                    .push_str(self.get(name).ok_or(
                        "it contains ${NAME}, and no -DNAME option defines that property",
                    )?),
            }
            rest = after;
        }
        Ok(expanded + rest)
    }
}

/// Removes quotation marks around an option or its value. The shell passes them to Java unchanged,
/// and they must not prevent a security option from being recognized.
fn unquote(option: &str) -> String {
    const QUOTES: [char; 2] = ['"', '\''];
    if option.starts_with(QUOTES) {
        return option.trim_matches(QUOTES).to_owned();
    }
    let unquoted = option.split_once('=').and_then(|(name, value)| {
        let inner = |quote| value.strip_prefix(quote)?.strip_suffix(quote);
        Some(format!("{name}={}", QUOTES.into_iter().find_map(inner)?))
    });
    unquoted.unwrap_or_else(|| option.to_owned())
}

/// Whether `#` before an option starts a comment, as it does in an options file.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Comments {
    Enabled,
    Disabled,
}

/// Splits at whitespace outside quotation marks.
fn split_quoted(text: &str, comments: Comments) -> Result<Vec<String>, String> {
    let mut options = Vec::new();
    let mut option = String::new();
    let mut quote = None;
    let mut characters = text.chars();
    while let Some(character) = characters.next() {
        match (quote, character) {
            (Some(open), _) if open == character => quote = None,
            (None, '"' | '\'') => quote = Some(character),
            (None, '#') if comments == Comments::Enabled && option.is_empty() => {
                characters.find(|next| ['\n', '\r'].contains(next));
            }
            (None, _) if character.is_whitespace() => options.push(std::mem::take(&mut option)),
            _ => option.push(character),
        }
    }
    options.push(option);
    match quote {
        Some(_) => Err("a quotation mark is not closed".to_owned()),
        None => Ok(options),
    }
}
