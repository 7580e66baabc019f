//! Parses JAAS syntax: the `sasl.jaas.config` setting and JAAS files.

use std::collections::BTreeMap;
use std::iter::Peekable;
use std::str::Chars;

use authentication::{Mechanism, Secret};

use crate::setting::list;

pub(crate) const ALLOWED_MODULES: &str = "org.apache.kafka.allowed.login.modules";
pub(crate) const DISALLOWED_MODULES: &str = "org.apache.kafka.disallowed.login.modules";

/// Kafka's built-in login modules.
const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";
const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule";
const OAUTHBEARER: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule";

/// A login module class and its options.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LoginModule {
    class: String,
    options: BTreeMap<String, Secret>,
}

impl LoginModule {
    /// Parses exactly one module, terminated by a semicolon. The error is a sentence without a
    /// final period, and never contains an option value.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut tokens = Tokens(text.chars().peekable());
        let Some(Token::Word(class)) = tokens.next()? else {
            return Err("It names no login module".to_owned());
        };
        let module = tokens.parse_module(class)?;
        match tokens.next()? {
            None => Ok(module),
            Some(_) => Err("It must have one login module, and has several".to_owned()),
        }
    }

    /// Merges the modules of a JAAS section into a single equivalent module for `mechanism`.
    ///
    /// As in Kafka, the first definition of an option wins, and PLAIN and SCRAM can use each
    /// other's `username` and `password`. If several user names are defined, Kafka picks an
    /// arbitrary one; Highwater prefers the one in the mechanism's own module.
    pub(crate) fn merge(modules: &[Self], mechanism: Mechanism) -> Self {
        let matching = modules.iter().filter(|module| module.is_for(mechanism));
        let shared = modules
            .iter()
            .filter(|module| {
                mechanism != Mechanism::OauthBearer && [PLAIN, SCRAM].contains(&module.class())
            })
            .flat_map(|module| &module.options)
            .filter(|(key, _)| ["username", "password"].contains(&key.as_str()));
        let mut options = BTreeMap::new();
        for (key, value) in matching.flat_map(|module| &module.options).chain(shared) {
            options.entry(key.clone()).or_insert_with(|| value.clone());
        }
        Self {
            class: Self::class_for(mechanism).to_owned(),
            options,
        }
    }

    /// Formats the module as a value of `sasl.jaas.config`, including its passwords.
    pub(crate) fn to_text(&self) -> String {
        let quote = |text: &str| {
            let text = text.replace('\\', "\\\\").replace('"', "\\\"");
            format!("\"{}\"", text.replace('\n', "\\n").replace('\r', "\\r"))
        };
        let mut text = format!("{} required", self.class);
        for (key, value) in &self.options {
            text.extend([" ", &quote(key), "=", &quote(&value.0)]);
        }
        text + ";"
    }

    /// Checks that Kafka's module for a mechanism may be used. `setting` looks up the allow and
    /// deny lists.
    ///
    /// # Errors
    /// Returns the reason if one of the lists excludes the module.
    pub fn check_allowed<'a>(
        mechanism: Mechanism,
        setting: impl Fn(&str) -> Option<&'a str>,
    ) -> Result<(), String> {
        let class = Self::class_for(mechanism);
        let contains = |key| setting(key).map(|classes| list(classes).any(|it| it == class));
        // The deny list applies only if there is no allow list.
        let key = match (contains(ALLOWED_MODULES), contains(DISALLOWED_MODULES)) {
            (Some(false), _) => ALLOWED_MODULES,
            (None, Some(true)) => DISALLOWED_MODULES,
            _ => return Ok(()),
        };
        Err(format!(
            "{mechanism} needs {class}, which {key} does not allow"
        ))
    }

    /// Whether this is Kafka's module for any supported mechanism.
    pub(crate) fn is_built_in(&self) -> bool {
        [PLAIN, SCRAM, OAUTHBEARER].contains(&self.class())
    }

    pub(crate) fn is_kerberos(&self) -> bool {
        self.class.ends_with(".Krb5LoginModule")
    }

    pub(crate) fn options_mut(&mut self) -> impl Iterator<Item = (&String, &mut Secret)> {
        self.options.iter_mut()
    }

    #[must_use]
    pub fn class(&self) -> &str {
        &self.class
    }

    /// Whether this is Kafka's login module for `mechanism`.
    #[must_use]
    pub fn is_for(&self, mechanism: Mechanism) -> bool {
        self.class == Self::class_for(mechanism)
    }

    /// Returns the class name of Kafka's login module for `mechanism`.
    pub(crate) fn class_for(mechanism: Mechanism) -> &'static str {
        match mechanism {
            Mechanism::Plain => PLAIN,
            Mechanism::Scram(_) => SCRAM,
            Mechanism::OauthBearer => OAUTHBEARER,
        }
    }

    /// Returns the value of an option, or `None` if it is missing or empty.
    #[must_use]
    pub fn option(&self, key: &str) -> Option<&Secret> {
        self.options.get(key).filter(|value| !value.0.is_empty())
    }

    /// Returns the PLAIN users and passwords from options such as `user_alice`.
    pub(crate) fn users(&self) -> BTreeMap<String, Secret> {
        let users = self.options.iter().filter_map(|(key, password)| {
            let user = key.strip_prefix("user_")?;
            Some((user.to_owned(), password.clone()))
        });
        users.collect()
    }
}

/// A JAAS file: named sections of login modules.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct JaasFile {
    sections: BTreeMap<String, Vec<LoginModule>>,
}

impl JaasFile {
    /// Parses sections of the form `NAME { MODULE; … };`.
    ///
    /// # Errors
    /// Returns the line and the cause of the first syntax error. The message never contains the
    /// value of an option.
    pub fn parse(text: &str) -> Result<Self, String> {
        let text = text.replace("\r\n", "\n").replace('\r', "\n");
        let mut tokens = Tokens(text.chars().peekable());
        let sections = tokens.parse_sections().map_err(|reason| {
            // Ignore the last character read. If it is a line break, the line number would be too
            // high.
            let read = text.chars().count() - tokens.0.count();
            let before = text.chars().take(read.saturating_sub(1));
            let line = before.filter(|character| *character == '\n').count() + 1;
            format!("line {line}: {reason}")
        })?;
        Ok(Self { sections })
    }

    /// Returns the modules of a section. As in Java, an empty section counts as missing.
    pub(crate) fn section(&self, name: &str) -> Option<&[LoginModule]> {
        let modules = self.sections.get(name).map(Vec::as_slice);
        modules.filter(|modules| !modules.is_empty())
    }
}

#[derive(PartialEq, Eq)]
enum Token {
    /// A bare word or quoted string.
    Word(String),
    Symbol(char),
}

/// A tokenizer that follows Java's rules.
struct Tokens<'a>(Peekable<Chars<'a>>);

impl Tokens<'_> {
    fn parse_sections(&mut self) -> Result<BTreeMap<String, Vec<LoginModule>>, String> {
        let mut sections = BTreeMap::new();
        loop {
            let name = match self.next()? {
                None => return Ok(sections),
                Some(Token::Word(name)) => name,
                Some(other) => {
                    return Err(unexpected_token_message(
                        Some(other),
                        "the name of a section",
                    ));
                }
            };
            self.expect('{', "`{` after the name of a section")?;
            if sections.contains_key(&name) {
                return Err(format!("Section {name} is defined twice"));
            }
            let mut modules = Vec::new();
            loop {
                match self.next()? {
                    Some(Token::Symbol('}')) => break,
                    Some(Token::Word(class)) => modules.push(self.parse_module(class)?),
                    other => return Err(unexpected_token_message(other, "a login module or `}`")),
                }
            }
            self.expect(';', "a semicolon after `}`")?;
            sections.insert(name, modules);
        }
    }

    /// Parses the rest of a login module, up to and including its semicolon.
    fn parse_module(&mut self, class: String) -> Result<LoginModule, String> {
        let flags = ["required", "requisite", "sufficient", "optional"];
        match self.next()? {
            Some(Token::Word(flag)) if flags.iter().any(|it| it.eq_ignore_ascii_case(&flag)) => {}
            other => {
                return Err(unexpected_token_message(
                    other,
                    "`required` after the class of a login module",
                ));
            }
        }
        let mut options = BTreeMap::new();
        loop {
            let key = match self.next()? {
                Some(Token::Symbol(';')) => return Ok(LoginModule { class, options }),
                Some(Token::Word(key)) => key,
                other => {
                    return Err(unexpected_token_message(
                        other,
                        "a semicolon at the end of the login module",
                    ));
                }
            };
            let is_set = self.next()? == Some(Token::Symbol('='));
            if is_set && let Some(Token::Word(value)) = self.next()? {
                options.insert(key, Secret(value));
            } else if key.starts_with("user") || key == "password" {
                return Err(format!("Option {key} has no value"));
            } else {
                // Do not quote any other option name: it may be the rest of an unquoted password.
                return Err("Expected NAME=\"VALUE\" or a semicolon".to_owned());
            }
        }
    }

    fn expect(&mut self, symbol: char, description: &str) -> Result<(), String> {
        match self.next()? {
            Some(Token::Symbol(found)) if found == symbol => Ok(()),
            other => Err(unexpected_token_message(other, description)),
        }
    }

    fn next(&mut self) -> Result<Option<Token>, String> {
        loop {
            match self.0.next() {
                None => return Ok(None),
                Some(character) if character.is_whitespace() || character == '\u{feff}' => {}
                Some('/') => self.skip_comment()?,
                Some(quote @ ('"' | '\'')) => return self.read_quoted(quote).map(Some),
                Some(first) if is_word_char(first) => {
                    let mut word = first.to_string();
                    while let Some(more) = self.0.next_if(|next| is_word_char(*next)) {
                        word.push(more);
                    }
                    return Ok(Some(Token::Word(word)));
                }
                Some(symbol) => return Ok(Some(Token::Symbol(symbol))),
            }
        }
    }

    /// Skips a `//` or `/* */` comment whose first slash has been consumed.
    fn skip_comment(&mut self) -> Result<(), String> {
        if self.0.next_if_eq(&'*').is_none() {
            while self
                .0
                .next_if(|next| !['\n', '\r'].contains(next))
                .is_some()
            {}
            return Ok(());
        }
        let mut last = ' ';
        for next in self.0.by_ref() {
            if last == '*' && next == '/' {
                return Ok(());
            }
            last = next;
        }
        Err("A comment has no end".to_owned())
    }

    fn read_quoted(&mut self, quote: char) -> Result<Token, String> {
        let mut text = String::new();
        loop {
            match self.0.next() {
                Some(end) if end == quote => return Ok(Token::Word(text)),
                Some('\\') => match self.0.next() {
                    Some('n') => text.push('\n'),
                    Some('t') => text.push('\t'),
                    Some('r') => text.push('\r'),
                    Some(other) => text.push(other),
                    None => break,
                },
                Some('\n' | '\r') | None => break,
                Some(other) => text.push(other),
            }
        }
        Err("A quotation mark is missing at the end of a value".to_owned())
    }
}

fn unexpected_token_message(found: Option<Token>, expected: &str) -> String {
    match found {
        Some(Token::Symbol('#')) => format!("Expected {expected}. Comments start with //, not #"),
        _ => format!("Expected {expected}"),
    }
}

fn is_word_char(character: char) -> bool {
    character.is_alphanumeric() || "._$-*".contains(character)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn module_with_quotes_escapes_and_comments_is_parsed() {
        let text = "org.apache.kafka.common.security.plain.PlainLoginModule required \
                    \\\nusername=\"admin\" password='a\\\"b;=' // the node itself\n \
                    user_admin=\"x\" /* all */ user_al-ice=secret;";
        let module = LoginModule::parse(&text.replace("\\\n", "")).expect("a module");
        assert!(module.is_for(Mechanism::Plain));
        let option = |key: &str| module.option(key).map(|value| value.0.as_str());
        assert_eq!(option("password"), Some("a\"b;="));
        assert_eq!(option("other"), None);
        let users = module.users();
        let names: Vec<&str> = users.keys().map(String::as_str).collect();
        assert_eq!(names, ["admin", "al-ice"]);
        assert!(!format!("{module:?}").contains("secret"));
    }

    #[test]
    fn syntax_error_explains_cause_without_leaking_secrets() {
        for (text, reason) in [
            ("", "no login module"),
            ("a.B", "`required`"),
            ("a.B username=\"secret\";", "`required`"),
            ("a.B required username=\"secret\"", "semicolon"),
            ("a.B required password=\"secret;", "quotation mark"),
            ("a.B required password secret;", "password has no value"),
            ("a.B required password=;", "password has no value"),
            ("a.B required; c.D required;", "several"),
            ("a.B required /* ;", "comment"),
        ] {
            let error = LoginModule::parse(text).expect_err(text);
            assert!(error.contains(reason), "{text}: {error}");
            assert!(!error.contains("secret"), "{error}");
        }
    }

    #[test]
    fn formatted_module_parses_to_the_same_module() {
        let text = r#"a.B optional "user_a@b"="q\"\\\n\r'" user_c='// ;';"#;
        let module = LoginModule::parse(text).expect("a module");
        assert_eq!(LoginModule::parse(&module.to_text()), Ok(module));
    }

    #[test]
    fn file_syntax_error_reports_line_without_leaking_secrets() {
        for (text, expected) in [
            (
                "A {\n a.B required\n password=\"secret\"\n};",
                "line 4: Expected a semicolon at the end",
            ),
            (
                "A {\n a.B required;\n}",
                "line 3: Expected a semicolon after `}`",
            ),
            (
                "A {\n a.B required;",
                "line 2: Expected a login module or `}`",
            ),
            (
                "A {\n a.B required password=\"secret;\n};",
                "line 2: A quotation mark",
            ),
            (
                "A {\n a.B required password=my secret;\n};",
                "line 2: Expected NAME=",
            ),
            (
                "A {\n a.B required password=my;secret;\n};",
                "line 2: Expected `required`",
            ),
            (
                "\n# users\nA {};",
                "line 2: Expected the name of a section. Comments start with //",
            ),
            ("A {};\nA {};", "line 2: Section A is defined twice"),
            ("a.B required;", "line 1: Expected `{`"),
        ] {
            for line_end in ["\n", "\r\n", "\r"] {
                let error = JaasFile::parse(&text.replace('\n', line_end)).expect_err(text);
                assert!(error.starts_with(expected), "{text}: {error}");
                assert!(!error.contains("secret"), "{error}");
            }
        }
    }
}
