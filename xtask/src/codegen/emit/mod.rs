//! Generates the Rust code for one message: its structs, defaults, decoder and encoder.

mod body;
mod condition;
mod read;
mod write;

use std::collections::BTreeMap;
use std::fmt::Write as _;

use super::schema::{Field, FieldType, Message, Versions};
use body::Body;
use condition::{Condition, condition};

/// Converts a `CamelCase` name to `snake_case`, treating `KRaft` as one word.
pub(crate) fn snake_case(name: &str) -> String {
    let name = name.replace("KRaft", "Kraft");
    let characters: Vec<char> = name.chars().collect();
    let mut snake = String::new();
    for (index, &character) in characters.iter().enumerate() {
        if character.is_uppercase() {
            let after_lower = index > 0 && !characters[index - 1].is_uppercase();
            let before_lower = index > 0
                && characters
                    .get(index + 1)
                    .is_some_and(|next| next.is_lowercase());
            if after_lower || before_lower {
                snake.push('_');
            }
        }
        snake.extend(character.to_lowercase());
    }
    snake
}

fn field_name(field: &Field) -> String {
    let name = snake_case(&field.name);
    match name.as_str() {
        "type" | "match" | "move" | "ref" | "use" | "where" => format!("r#{name}"),
        _ => name,
    }
}

/// A struct to generate: the message itself or a nested struct.
struct StructDef<'a> {
    name: &'a str,
    versions: Versions,
    fields: &'a [Field],
}

/// Whether a field may be null in the version that is being encoded or decoded.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Nullability {
    /// Not nullable in any version.
    Never,
    Nullable,
    /// Nullable only in other versions, so the Rust field is an `Option` that must be `Some`.
    Required,
}

/// The part of an encoded struct that contains a field.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Section {
    Regular,
    Tagged,
}

/// Returns the names of all structs in a message, starting with the message itself.
pub(crate) fn struct_names(message: &Message) -> Vec<String> {
    Emitter::new(message)
        .structs
        .iter()
        .map(|definition| definition.name.to_owned())
        .collect()
}

/// Returns the code for one message, without imports. Fails if the schema uses an unsupported
/// feature.
pub(crate) fn generate_message(message: &Message) -> Result<String, String> {
    let emitter = Emitter::new(message);
    let mut code = String::new();
    for definition in &emitter.structs {
        emitter
            .emit_struct(&mut code, definition)
            .map_err(|e| format!("{}.{}: {e}", message.name, definition.name))?;
    }
    let Versions { min, max } = message.versions;
    let _ = writeln!(code, "impl_message!({}, {min}..={max});", message.name);
    Ok(code)
}

struct Emitter<'a> {
    message: &'a Message,
    structs: Vec<StructDef<'a>>,
    by_name: BTreeMap<&'a str, usize>,
}

impl<'a> Emitter<'a> {
    fn new(message: &'a Message) -> Self {
        let mut emitter = Self {
            message,
            structs: Vec::new(),
            by_name: BTreeMap::new(),
        };
        emitter.add_struct(&message.name, message.versions, &message.fields);
        for shared in &message.shared {
            let versions = message.versions.intersect(shared.versions);
            emitter.add_struct(&shared.name, versions, &shared.fields);
        }
        emitter
    }

    fn add_struct(&mut self, name: &'a str, versions: Versions, fields: &'a [Field]) {
        self.by_name.insert(name, self.structs.len());
        self.structs.push(StructDef {
            name,
            versions,
            fields,
        });
        for field in fields {
            if let (false, Some(name)) = (field.fields.is_empty(), field.kind.struct_name()) {
                self.add_struct(name, versions.intersect(field.versions), &field.fields);
            }
        }
    }

    fn find_struct(&self, name: &str) -> Result<&StructDef<'a>, String> {
        self.by_name
            .get(name)
            .map(|&index| &self.structs[index])
            .ok_or(format!("no struct {name}"))
    }

    fn is_nullable(&self, definition: &StructDef<'_>, field: &Field) -> bool {
        !field
            .nullable
            .intersect(field.versions)
            .intersect(definition.versions)
            .is_empty()
    }

    /// A tagged field is nullable either in all of its versions or in none.
    fn tagged_nullability(&self, definition: &StructDef<'_>, field: &Field) -> Nullability {
        if self.is_nullable(definition, field) {
            Nullability::Nullable
        } else {
            Nullability::Never
        }
    }

    fn rust_type(&self, definition: &StructDef<'_>, field: &Field) -> String {
        let plain = plain_type(&field.kind);
        if self.is_nullable(definition, field) {
            format!("Option<{plain}>")
        } else {
            plain
        }
    }

    fn default_expression(
        &self,
        definition: &StructDef<'_>,
        field: &Field,
    ) -> Result<String, String> {
        let null = field.default.as_deref() == Some("null") || field.kind == FieldType::Records;
        if self.is_nullable(definition, field) {
            if null {
                return Ok("None".into());
            }
            return Ok(format!("Some({})", plain_default(field)?));
        }
        if field.default.as_deref() == Some("null") {
            return Err(format!(
                "{} is null by default but never nullable",
                field.name
            ));
        }
        plain_default(field)
    }

    fn emit_struct(&self, code: &mut String, definition: &StructDef<'_>) -> Result<(), String> {
        let name = definition.name;
        let mut defaults = Vec::new();
        for field in definition.fields {
            defaults.push((
                field_name(field),
                self.default_expression(definition, field)?,
            ));
        }
        let derived = defaults.iter().all(|(_, default)| {
            matches!(
                default.as_str(),
                "0" | "0.0" | "false" | "None" | "Default::default()"
            )
        });
        let noun = if name == self.message.name {
            "message"
        } else {
            "struct"
        };
        let versions = definition.versions.text();
        let _ = writeln!(code, "/// The {noun} `{name}`, versions {versions}.");
        let default = if derived { ", Default" } else { "" };
        let _ = writeln!(
            code,
            "#[derive(Clone, Debug, PartialEq{default})]\npub struct {name} {{"
        );
        for field in definition.fields {
            let _ = writeln!(code, "/// {}", describe(field));
            let _ = writeln!(
                code,
                "pub {}: {},",
                field_name(field),
                self.rust_type(definition, field)
            );
        }
        code.push_str("}\n\n");
        if !derived {
            let _ = writeln!(
                code,
                "impl Default for {name} {{\nfn default() -> Self {{\nSelf {{"
            );
            for (field, default) in &defaults {
                let _ = writeln!(code, "{field}: {default},");
            }
            code.push_str("}\n}\n}\n\n");
        }
        let _ = writeln!(code, "impl Struct for {name} {{");
        code.push_str(
            "fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {\n",
        );
        self.emit_flexible_flag(code, definition);
        code.push_str("let mut value = Self::default();\n");
        code.push_str(&self.field_statements(definition, Self::read_field)?);
        self.read_tags(code, definition)?;
        code.push_str("Ok(value)\n}\n\n");
        code.push_str(
            "fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {\n",
        );
        self.emit_flexible_flag(code, definition);
        code.push_str(&self.field_statements(definition, Self::write_field)?);
        self.write_tags(code, definition)?;
        code.push_str("Ok(())\n}\n}\n\n");
        Ok(())
    }

    /// Returns the statements that `emit_field` generates for the fields of a struct.
    fn field_statements(
        &self,
        definition: &StructDef<'_>,
        emit_field: impl Fn(&Self, &mut Body, &StructDef<'_>, &Field) -> Result<(), String>,
    ) -> Result<String, String> {
        let mut body = Body::default();
        for field in definition.fields {
            emit_field(self, &mut body, definition, field)?;
        }
        Ok(body.to_string())
    }

    fn emit_flexible_flag(&self, code: &mut String, definition: &StructDef<'_>) {
        if let Some(condition) =
            condition(self.message.flexible, definition.versions).into_expression()
        {
            let _ = writeln!(code, "let flexible = {condition};");
        }
    }

    /// Returns an expression that is true if the field uses the flexible encoding.
    fn flexible_expression(&self, definition: &StructDef<'_>, field: &Field) -> &'static str {
        if field.never_flexible {
            return "false";
        }
        match condition(self.message.flexible, definition.versions) {
            Condition::Always => "true",
            Condition::Never => "false",
            Condition::When(_) => "flexible",
        }
    }

    fn untagged_versions(&self, field: &Field) -> Result<Versions, String> {
        match field.tag {
            None => Ok(field.versions),
            Some((_, tagged)) if tagged.covers(field.versions.intersect(self.message.versions)) => {
                Ok(Versions::NONE)
            }
            Some(_) => Err(format!("{} is tagged in some versions only", field.name)),
        }
    }

    /// Returns an expression that is true if the field differs from its default.
    fn is_set_expression(
        &self,
        definition: &StructDef<'_>,
        field: &Field,
    ) -> Result<String, String> {
        let access = format!("self.{}", field_name(field));
        let default = self.default_expression(definition, field)?;
        if default == "None" {
            return Ok(format!("{access}.is_some()"));
        }
        let nullable = self.is_nullable(definition, field);
        let text = field.default.as_deref().unwrap_or_default();
        Ok(match (&field.kind, nullable) {
            (FieldType::String, true) => format!("{access}.as_deref() != Some(\"{text}\")"),
            (FieldType::String, false) if text.is_empty() => format!("!{access}.is_empty()"),
            (FieldType::String, false) => format!("{access} != \"{text}\""),
            (FieldType::Bytes | FieldType::Array(_), true) => {
                format!("{access}.as_ref().is_none_or(|value| !value.is_empty())")
            }
            (FieldType::Bytes | FieldType::Array(_) | FieldType::Records, false) => {
                format!("!{access}.is_empty()")
            }
            (FieldType::Struct(name), true) => format!("{access} != Some({name}::default())"),
            (FieldType::Struct(name), false) => format!("{access} != {name}::default()"),
            (FieldType::Uuid, _) => format!("!{access}.is_zero()"),
            (FieldType::Bool, _) if default == "false" => access,
            (FieldType::Bool, _) => format!("!{access}"),
            _ => format!("{access} != {default}"),
        })
    }

    /// Returns the minimum encoded size of the struct across all its versions.
    fn struct_bytes_min(&self, definition: &StructDef<'a>) -> Result<usize, String> {
        let mut min_bytes = usize::MAX;
        for version in
            definition.versions.min..=definition.versions.max.min(self.message.versions.max)
        {
            let flexible = self.message.flexible.contains(version);
            let mut bytes = usize::from(flexible);
            for field in definition.fields {
                if field.versions.contains(version) && field.tag.is_none() {
                    bytes += self.field_bytes_min(field, version, flexible)?;
                }
            }
            min_bytes = min_bytes.min(bytes);
        }
        Ok(if min_bytes == usize::MAX {
            1
        } else {
            min_bytes.max(1)
        })
    }

    fn field_bytes_min(
        &self,
        field: &Field,
        version: i16,
        flexible: bool,
    ) -> Result<usize, String> {
        Ok(match &field.kind {
            FieldType::Bool | FieldType::Int8 => 1,
            FieldType::Int16 | FieldType::Uint16 => 2,
            FieldType::Int32 | FieldType::Uint32 => 4,
            FieldType::Int64 | FieldType::Float64 => 8,
            FieldType::Uuid => 16,
            FieldType::Struct(_) if field.nullable.contains(version) => 1,
            FieldType::Struct(name) => self.struct_bytes_min(self.find_struct(name)?)?,
            _ if flexible => 1,
            FieldType::String => 2,
            FieldType::Bytes | FieldType::Records | FieldType::Array(_) => 4,
        })
    }
}

fn label(definition: &StructDef<'_>, field: &Field) -> String {
    format!("\"{}.{}\"", definition.name, field.name)
}

fn primitive(kind: &FieldType) -> &'static str {
    match kind {
        FieldType::Bool => "bool",
        FieldType::Int8 => "i8",
        FieldType::Int16 => "i16",
        FieldType::Int32 => "i32",
        FieldType::Int64 => "i64",
        FieldType::Uint16 => "u16",
        FieldType::Uint32 => "u32",
        FieldType::Float64 => "f64",
        FieldType::Uuid => "uuid",
        FieldType::String
        | FieldType::Bytes
        | FieldType::Records
        | FieldType::Struct(_)
        | FieldType::Array(_) => "unsupported",
    }
}

fn plain_type(kind: &FieldType) -> String {
    match kind {
        FieldType::Uuid => "Uuid".into(),
        FieldType::String => "Text".into(),
        FieldType::Bytes => "Bytes".into(),
        FieldType::Records => "Records".into(),
        FieldType::Struct(name) => name.clone(),
        FieldType::Array(element) => format!("Vec<{}>", plain_type(element)),
        kind => primitive(kind).into(),
    }
}

fn plain_default(field: &Field) -> Result<String, String> {
    let text = field.default.as_deref().unwrap_or_default();
    let unexpected = || format!("{} cannot have the default {text:?}", field.name);
    Ok(match &field.kind {
        FieldType::Bool => if text == "true" { "true" } else { "false" }.into(),
        FieldType::Float64 if text.is_empty() => "0.0".into(),
        FieldType::Float64 => text
            .parse::<f64>()
            .map(|number| format!("{number:?}"))
            .map_err(|_| unexpected())?,
        FieldType::Int8
        | FieldType::Int16
        | FieldType::Int32
        | FieldType::Int64
        | FieldType::Uint16
        | FieldType::Uint32 => {
            let number = match text.strip_prefix("0x") {
                _ if text.is_empty() => 0,
                Some(digits) => i64::from_str_radix(digits, 16).map_err(|_| unexpected())?,
                None => text.parse().map_err(|_| unexpected())?,
            };
            match (&field.kind, number) {
                (FieldType::Int64, i64::MAX) => "i64::MAX".into(),
                (FieldType::Int32, 0x7fff_ffff) => "i32::MAX".into(),
                (FieldType::Int32, -0x8000_0000) => "i32::MIN".into(),
                _ => number.to_string(),
            }
        }
        FieldType::String if !text.is_empty() => format!("\"{text}\".into()"),
        _ if text.is_empty() || text == "null" => "Default::default()".into(),
        _ => return Err(unexpected()),
    })
}

/// Returns the text of a field's doc comment.
fn describe(field: &Field) -> String {
    let mut text = format!(
        "`{}`, {}, versions {}",
        field.name,
        field.kind.text().replace("[]", "array of "),
        field.versions.text()
    );
    if !field.nullable.is_empty() {
        let _ = write!(text, ", nullable {}", field.nullable.text());
    }
    if let Some((tag, _)) = field.tag {
        let _ = write!(text, ", tag {tag}");
    }
    if let Some(default) = &field.default {
        let _ = write!(text, ", default {default}");
    }
    if field.ignorable {
        text.push_str(", ignorable");
    }
    text.push('.');
    text
}
