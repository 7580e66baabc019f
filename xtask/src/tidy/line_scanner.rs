//! Tracks string literals and doc comment code blocks across the lines of a Rust file.
//!
//! This is not a full lexer. In particular, it does not recognize block comments.

/// The properties of a line that determine whether it can be wrapped.
#[derive(Default)]
pub(super) struct LineSyntax<'a> {
    /// Whether the line has part of a raw string, a byte string or a doc comment's code block.
    pub(super) is_verbatim: bool,
    /// The text of the string literal that ends this line, ignoring trailing punctuation.
    pub(super) trailing_string: Option<&'a str>,
}

#[derive(Clone, Copy)]
enum Literal {
    Plain,
    Bytes,
    Raw { hashes: usize },
}

#[derive(Default)]
pub(super) struct LineScanner {
    /// The literal that the previous line left unterminated.
    open_literal: Option<Literal>,
    in_code_block: bool,
}

impl LineScanner {
    pub(super) fn scan<'a>(&mut self, line: &'a str) -> LineSyntax<'a> {
        let mut rest = line.trim();
        let mut syntax = LineSyntax::default();
        let doc = rest.strip_prefix("///").or(rest.strip_prefix("//!"));
        if let (Some(doc), None) = (doc, self.open_literal) {
            self.in_code_block ^= doc.trim_start().starts_with("```");
            syntax.is_verbatim = self.in_code_block;
            return syntax;
        }
        self.in_code_block = false;
        while let Some((literal, content)) = match self.open_literal.take() {
            Some(literal) => Some((literal, rest)),
            None => find_literal(rest),
        } {
            syntax.is_verbatim |= !matches!(literal, Literal::Plain);
            let Some((text, after)) = literal.split_at_end(content) else {
                self.open_literal = Some(literal);
                syntax.trailing_string = Some(content.trim_end_matches(['\\', ' ']));
                break;
            };
            let is_last = after.chars().all(|c| ",;)]?".contains(c));
            syntax.trailing_string = is_last.then_some(text);
            rest = after;
        }
        syntax
    }
}

impl Literal {
    /// Splits `content` at the closing delimiter, or returns `None` if the literal continues.
    fn split_at_end(self, content: &str) -> Option<(&str, &str)> {
        if let Self::Raw { hashes } = self {
            return content.split_once(&format!("\"{}", "#".repeat(hashes)));
        }
        let mut is_escaped = false;
        content.split_once(|c| {
            let is_end = c == '"' && !is_escaped;
            is_escaped = c == '\\' && !is_escaped;
            is_end
        })
    }
}

/// Returns the first string literal in `code`, and the text after its opening quote.
fn find_literal(mut code: &str) -> Option<(Literal, &str)> {
    loop {
        let (before, after) = code.split_once('"')?;
        if before.contains("//") {
            return None;
        }
        let is_character =
            (before.ends_with('\'') || before.ends_with("'\\")) && after.starts_with('\'');
        if is_character {
            code = after;
            continue;
        }
        let prefix = before.trim_end_matches('#');
        let literal = match prefix.chars().next_back() {
            Some('r') => Literal::Raw {
                hashes: before.len() - prefix.len(),
            },
            Some('b') => Literal::Bytes,
            _ => Literal::Plain,
        };
        return Some((literal, after));
    }
}
