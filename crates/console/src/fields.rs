//! The fields of a query string or a submitted form.

use std::fmt::Display;

use serde::de::DeserializeOwned;

use crate::error::Error;

const FIELDS_MAX: usize = 1000;

/// Names and values in the order given. A name can repeat, as it does for checkboxes.
#[derive(Clone, Default, Debug)]
pub(crate) struct Fields(Vec<(String, String)>);

/// Parses the numbers in a form field, which are separated by commas or spaces.
pub(crate) fn parse_ids(field: &str, text: &str) -> Result<Vec<i32>, Error> {
    let parse = |word: &str| {
        word.parse().map_err(|_| {
            let message = format!("invalid value \"{word:.100}\" for {field}");
            Error::invalid(message, "Enter numbers separated by commas.")
        })
    };
    text.split([',', ' '])
        .filter(|word| !word.is_empty())
        .map(parse)
        .collect()
}

impl Fields {
    pub(crate) fn decode(encoded: &[u8]) -> Result<Self, Error> {
        let pairs = form_urlencoded::parse(encoded);
        match pairs.count() {
            ..=FIELDS_MAX => Ok(Self(pairs.into_owned().collect())),
            count => Err(Error::invalid(
                format!("the request has {count} fields, and the limit is {FIELDS_MAX}"),
                "Send fewer fields.",
            )),
        }
    }

    pub(crate) fn encode(&self) -> String {
        form_urlencoded::Serializer::new(String::new())
            .extend_pairs(&self.0)
            .finish()
    }

    /// Returns the size of [`Self::encode`] when it is submitted as the value of another field.
    pub(crate) fn nested_size(&self) -> usize {
        let size = |text: &str| -> usize {
            let parts = form_urlencoded::byte_serialize(text.as_bytes());
            parts
                .map(|it| it.len() + 2 * usize::from(it.starts_with(['%', '+'])))
                .sum()
        };
        self.0
            .iter()
            .map(|(name, value)| size(name) + size(value) + "%3D%26".len())
            .sum()
    }

    /// Returns the first value of a field, or the empty string.
    pub(crate) fn get(&self, name: &str) -> &str {
        self.all(name).next().unwrap_or_default()
    }

    pub(crate) fn all(&self, name: &str) -> impl Iterator<Item = &str> {
        let matching = self.0.iter().filter(move |(key, _)| key == name);
        matching.map(|(_, value)| value.as_str())
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|(name, _)| name.as_str())
    }

    /// Replaces all values of a field.
    pub(crate) fn with(self, name: &str, value: impl Display) -> Self {
        let mut fields = self.without(name);
        fields.0.push((name.to_owned(), value.to_string()));
        fields
    }

    pub(crate) fn without(mut self, name: &str) -> Self {
        self.0.retain(|(key, _)| key != name);
        self
    }

    /// Adds the fields of `defaults` that are missing.
    pub(crate) fn or(mut self, mut defaults: Self) -> Self {
        defaults
            .0
            .retain(|(name, _)| self.all(name).next().is_none());
        self.0.extend(defaults.0);
        self
    }

    /// Converts the fields to a flat struct. Empty fields count as missing, because browsers also
    /// submit the inputs that were left blank.
    pub(crate) fn parse<T: DeserializeOwned>(&self) -> Result<T, Error> {
        let mut filled = self.clone();
        filled.0.retain(|(_, value)| !value.is_empty());
        let encoded = filled.encode();
        let pairs = serde_urlencoded::Deserializer::new(form_urlencoded::parse(encoded.as_bytes()));
        serde_path_to_error::deserialize(pairs).map_err(|error| self.describe(&error))
    }

    fn describe(&self, error: &serde_path_to_error::Error<serde_urlencoded::de::Error>) -> Error {
        let (name, reason) = (error.path().to_string(), error.inner());
        let message = match self.get(&name) {
            "" => reason.to_string(),
            value => format!("invalid value \"{value:.100}\" for {name}: {reason}"),
        };
        Error::invalid(message, "Correct the field and try again.")
    }

    /// Returns the relative URL of `page` with these fields as its query.
    pub(crate) fn url(&self, page: &str) -> String {
        match self.0.is_empty() {
            true => page.to_owned(),
            false => format!("{page}?{}", self.encode()),
        }
    }
}

/// Returns a relative URL, such as `topic?topic=orders`.
pub(crate) fn url(page: &str, query: &[(&str, &dyn Display)]) -> String {
    let pairs = query
        .iter()
        .map(|(name, value)| ((*name).to_owned(), value.to_string()));
    Fields(pairs.collect()).url(page)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, serde::Deserialize)]
    struct Query {
        count: Option<u8>,
    }

    #[test]
    fn blank_field_is_missing_and_invalid_field_is_named() {
        let parse = |text: &str| Fields::decode(text.as_bytes()).unwrap().parse::<Query>();
        assert_eq!(parse("count=").unwrap().count, None);
        assert!(
            parse("count=x")
                .unwrap_err()
                .message
                .contains("\"x\" for count")
        );
    }

    #[test]
    fn url_encodes_values() {
        assert_eq!(
            url("group", &[("group", &"a&b\n#")]),
            "group?group=a%26b%0A%23"
        );
    }
}
