//! A minimal HTTP/1.1 client that sends exactly the headers that a test specifies.

use std::io::{BufRead as _, BufReader, Read, Write};

use serde_json::Value;

use super::html::parse_tags;
use super::{Browser, Form, Tag};

pub(super) trait Stream: Read + Write + Send {}
impl<T: Read + Write + Send> Stream for T {}

/// Percent-encodes a query parameter or a path segment.
pub(crate) fn encode(text: &str) -> String {
    let encode_byte = |byte: u8| match byte.is_ascii_alphanumeric() || b"-_.".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    text.bytes().map(encode_byte).collect()
}

pub(crate) fn encode_pairs(pairs: &[(impl AsRef<str>, impl AsRef<str>)]) -> String {
    let pairs = pairs
        .iter()
        .map(|(name, value)| format!("{}={}", encode(name.as_ref()), encode(value.as_ref())));
    pairs.collect::<Vec<_>>().join("&")
}

#[derive(Clone)]
#[must_use]
pub(crate) struct Request<'a> {
    pub(super) browser: &'a Browser,
    /// The method and the target.
    pub(super) line: String,
    pub(super) headers: Vec<(String, String)>,
    pub(super) body: Vec<u8>,
}

impl Request<'_> {
    /// Replaces or adds a header. Names are in lower case.
    pub(crate) fn header(self, name: &str, value: &str) -> Self {
        let mut request = self.without_header(name);
        request.headers.push((name.to_owned(), value.to_owned()));
        request
    }

    pub(crate) fn without_header(mut self, name: &str) -> Self {
        self.headers.retain(|(other, _)| other != name);
        self
    }

    pub(crate) fn body(mut self, content_type: &str, body: impl Into<Vec<u8>>) -> Self {
        self.body = body.into();
        let length = self.body.len().to_string();
        self.header("content-type", content_type)
            .header("content-length", &length)
    }

    pub(crate) fn json(self, body: &Value) -> Self {
        self.body("application/json", body.to_string())
    }

    /// Sends the request without following redirects. The body of an event stream is not read; see
    /// [`Response::read_until`].
    pub(crate) fn send(self) -> Response {
        let mut head = format!("{} HTTP/1.1\r\n", self.line);
        for (name, value) in &self.headers {
            head.extend([name, ": ", value, "\r\n"]);
        }
        let mut stream = self.browser.connect();
        // The server may reject a request without reading all of it.
        let _ = stream.write_all(&[head.as_bytes(), b"\r\n", &self.body].concat());
        let response = Response::read(self.line, stream);
        self.browser.store_cookies(&response);
        response
    }
}

pub(crate) struct Response {
    /// The method and the target of the request.
    pub(crate) request: String,
    pub(crate) status: u16,
    pub(crate) headers: Vec<(String, String)>,
    pub(crate) bytes: Vec<u8>,
    pub(crate) body: String,
    stream: BufReader<Box<dyn Stream>>,
}

impl Response {
    fn read(request: String, stream: Box<dyn Stream>) -> Self {
        let mut stream = BufReader::new(stream);
        let mut lines = stream.by_ref().lines().map(|line| line.expect(&request));
        let status = lines.next().and_then(|it| it.get(9..12)?.parse().ok());
        let headers = lines.map_while(|line| {
            let (name, value) = line.split_once(':')?;
            Some((name.to_lowercase(), value.trim().to_owned()))
        });
        let mut response = Self {
            status: status.unwrap_or_else(|| panic!("{request}: no response")),
            headers: headers.collect(),
            request,
            bytes: Vec::new(),
            body: String::new(),
            stream,
        };
        if let Some(length) = response.header("content-length") {
            response.read_bytes(length.parse().expect("a length"));
        } else if !response.has_type("text/event-stream") {
            while response.read_chunk() {}
        }
        response
    }

    fn read_bytes(&mut self, length: u64) {
        let mut body = self.stream.by_ref().take(length);
        body.read_to_end(&mut self.bytes).expect(&self.request);
        self.body = String::from_utf8_lossy(&self.bytes).into_owned();
    }

    /// Appends the next chunk to the body. Returns `false` at the end of the response.
    pub(crate) fn read_chunk(&mut self) -> bool {
        let mut line = String::new();
        self.stream.read_line(&mut line).expect(&self.request);
        let length = u64::from_str_radix(line.trim(), 16).unwrap_or(0);
        self.read_bytes(length);
        self.stream.read_line(&mut line).expect(&self.request);
        length > 0
    }

    /// Reads an event stream until the body contains `text`.
    #[track_caller]
    pub(crate) fn read_until(&mut self, text: &str) {
        let deadline = std::time::Instant::now() + super::TIMEOUT;
        while !self.body.contains(text) {
            let is_open = std::time::Instant::now() < deadline && self.read_chunk();
            assert!(is_open, "no {text:?} in {self}");
        }
    }

    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        let found = self.headers.iter().find(|(other, _)| other == name);
        found.map(|(_, value)| value.as_str())
    }

    /// Returns whether a page is incomplete or stale because a query is still running.
    pub(crate) fn is_loading(&self) -> bool {
        self.body.contains(" data-loading") || self.body.contains("data-problem=\"202\"")
    }

    pub(crate) fn has_type(&self, content_type: &str) -> bool {
        self.header("content-type")
            .is_some_and(|it| it.starts_with(content_type))
    }

    #[track_caller]
    pub(crate) fn json(&self) -> Value {
        match serde_json::from_str(&self.body) {
            Ok(value) => value,
            Err(error) => panic!("{error}: {self}"),
        }
    }

    pub(crate) fn tags(&self) -> Vec<Tag> {
        parse_tags(&self.body)
    }

    /// Returns the unescaped text of a page, with single spaces in place of tags and white space.
    /// Other content is returned unchanged.
    pub(crate) fn text(&self) -> String {
        if !self.has_type("text/html") {
            return self.body.clone();
        }
        let tags = self.tags();
        let words = tags.iter().flat_map(|tag| tag.text.split_whitespace());
        words.collect::<Vec<_>>().join(" ")
    }

    pub(crate) fn forms(&self) -> Vec<Form> {
        let tags = self.tags();
        let starts = (0..tags.len()).filter(|&index| tags[index].name == "form");
        starts.map(|index| Form::parse(&tags[index..])).collect()
    }

    /// Returns the first form with this action, ignoring query parameters.
    #[track_caller]
    pub(crate) fn form(&self, action: &str) -> Form {
        let path = action.trim_start_matches("./").split('?').next();
        match self
            .forms()
            .into_iter()
            .find(|it| it.action.split('?').next() == path)
        {
            Some(form) => form,
            None => panic!("no form for {action} in {self}"),
        }
    }

    /// Returns the form that confirms a preview.
    #[track_caller]
    pub(crate) fn apply_form(&self) -> Form {
        match self
            .forms()
            .into_iter()
            .find(|it| it.field("_step") == Some("apply"))
        {
            Some(form) => form,
            None => panic!("not a preview: {self}"),
        }
    }

    #[track_caller]
    pub(crate) fn assert_status(self, status: u16) -> Self {
        assert_eq!(self.status, status, "{self}");
        self
    }

    /// Asserts that [`Self::text`] contains `text`.
    #[track_caller]
    pub(crate) fn assert_text(self, text: &str) -> Self {
        assert!(self.text().contains(text), "no {text:?} in {self}");
        self
    }
}

impl std::fmt::Display for Response {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "{:.300} returned {}: {:.3000}",
            self.request,
            self.status,
            self.text()
        )
    }
}
