//! Extracts tags and forms from the console's pages. It handles only the HTML that maud generates.

/// A start tag, or an end tag with a name such as `/form`.
#[derive(Clone, Debug)]
pub(crate) struct Tag {
    pub(crate) name: String,
    pub(crate) attributes: Vec<(String, String)>,
    /// The text between this tag and the next one.
    pub(crate) text: String,
}

impl Tag {
    pub(crate) fn attribute(&self, name: &str) -> Option<&str> {
        let found = self.attributes.iter().find(|(key, _)| key == name);
        found.map(|(_, value)| value.as_str())
    }

    fn has(&self, attribute: &str) -> bool {
        self.attribute(attribute).is_some()
    }

    fn parse(source: &str) -> Self {
        let (tag, text) = source.split_once('>').unwrap_or((source, ""));
        let (name, rest) = tag.split_once(' ').unwrap_or((tag, ""));
        let mut attributes: Vec<(String, String)> = Vec::new();
        for (index, part) in rest.split('"').enumerate() {
            match attributes.last_mut() {
                Some((_, value)) if index % 2 == 1 => *value = unescape(part),
                _ => {
                    let names = part.split_whitespace().map(|it| it.trim_end_matches('='));
                    attributes.extend(names.map(|name| (name.to_owned(), String::new())));
                }
            }
        }
        Self {
            name: name.to_owned(),
            attributes,
            text: unescape(text),
        }
    }
}

pub(super) fn parse_tags(html: &str) -> Vec<Tag> {
    html.split('<').skip(1).map(Tag::parse).collect()
}

fn unescape(text: &str) -> String {
    let text = text.replace("&lt;", "<").replace("&gt;", ">");
    text.replace("&quot;", "\"").replace("&amp;", "&")
}

/// A form with the values that a browser would submit with its first button.
#[derive(Clone, Debug)]
pub(crate) struct Form {
    pub(crate) is_post: bool,
    pub(crate) action: String,
    pub(crate) fields: Vec<(String, String)>,
}

impl Form {
    pub(crate) fn field(&self, name: &str) -> Option<&str> {
        let found = self.fields.iter().find(|(key, _)| key == name);
        found.map(|(_, value)| value.as_str())
    }

    /// Replaces or adds fields.
    pub(crate) fn with(mut self, fields: &[(&str, &str)]) -> Self {
        self.fields
            .retain(|(name, _)| fields.iter().all(|(other, _)| name != other));
        let added = fields
            .iter()
            .map(|&(name, value)| (name.into(), value.into()));
        self.fields.extend(added);
        self
    }

    pub(crate) fn without(mut self, name: &str) -> Self {
        self.fields.retain(|(other, _)| other != name);
        self
    }

    /// `tags` starts with the form's own tag.
    pub(super) fn parse(tags: &[Tag]) -> Self {
        let mut fields = Vec::new();
        let first_button = tags
            .iter()
            .position(|tag| tag.name == "button" && tag.attribute("type") != Some("button"));
        for (index, tag) in tags
            .iter()
            .take_while(|tag| tag.name != "/form")
            .enumerate()
        {
            let value = match (tag.name.as_str(), tag.attribute("type")) {
                _ if tag.has("disabled") => None,
                ("input", Some("checkbox" | "radio")) => tag
                    .has("checked")
                    .then(|| tag.attribute("value").unwrap_or("on")),
                ("input", _) => Some(tag.attribute("value").unwrap_or_default()),
                ("button", _) if first_button == Some(index) => tag.attribute("value"),
                ("textarea", _) => Some(tag.text.strip_prefix('\n').unwrap_or(&tag.text)),
                ("select", _) => selected_option(&tags[index..]),
                _ => None,
            };
            if let (Some(name), Some(value)) = (tag.attribute("name"), value) {
                fields.push((name.to_owned(), value.to_owned()));
            }
        }
        Self {
            is_post: tags[0].attribute("method") == Some("post"),
            action: tags[0]
                .attribute("action")
                .unwrap_or_default()
                .trim_start_matches("./")
                .to_owned(),
            fields,
        }
    }
}

fn selected_option(tags: &[Tag]) -> Option<&str> {
    let children = tags.iter().take_while(|tag| tag.name != "/select");
    let mut options = children.filter(|tag| tag.name == "option");
    let first = options.clone().next();
    let option = options.find(|tag| tag.has("selected")).or(first)?;
    Some(option.attribute("value").unwrap_or(&option.text))
}
