//! Generates the code that encodes a struct.

use std::fmt::Write as _;

use super::condition::{Condition, condition};
use super::{
    Emitter, Field, FieldType, Nullability, Section, StructDef, Versions, field_name, label,
    primitive,
};

impl Emitter<'_> {
    pub(super) fn write_field(
        &self,
        code: &mut String,
        shape: &StructDef<'_>,
        field: &Field,
    ) -> Result<(), String> {
        let versions = self.untagged_versions(field)?;
        let flexible = self.flexible_expression(shape, field);
        let present = versions.intersect(shape.versions);
        let write = |nullability| {
            self.write_expression(shape, field, flexible, nullability, Section::Regular)
        };
        let statement = if self.is_nullable(shape, field) {
            match self.nullable_condition(field, present) {
                Condition::Always => write(Nullability::Nullable)?,
                Condition::Never => write(Nullability::Required)?,
                Condition::When(when) => {
                    format!(
                        "if {when} {{ {} }} else {{ {} }}",
                        write(Nullability::Nullable)?,
                        write(Nullability::Required)?
                    )
                }
            }
        } else {
            write(Nullability::Never)?
        };
        let otherwise = if field.ignorable {
            None
        } else {
            let (set, label) = (self.is_set_expression(shape, field)?, label(shape, field));
            let error =
                format!("return Err(EncodeError::NotInVersion {{ field: {label}, version }});");
            Some((set, error))
        };
        // Tagged fields are written by `write_tags`, so only their version check is emitted here.
        let lacking = match field.tag {
            Some((_, tagged)) => condition(tagged, shape.versions),
            None => condition(versions, shape.versions),
        };
        let tagged = field.tag.is_some();
        match (lacking, otherwise) {
            (Condition::Always, _) if tagged => {}
            (Condition::Always, _) => {
                let _ = writeln!(code, "{statement}");
            }
            (Condition::Never, Some((set, error))) => {
                let _ = writeln!(code, "if {set} {{ {error} }}");
            }
            (Condition::Never, None) => {}
            (Condition::When(when), Some((set, error))) if tagged => {
                let _ = writeln!(code, "if !({when}) && {set} {{ {error} }}");
            }
            (Condition::When(_), None) if tagged => {}
            (Condition::When(when), Some((set, error))) => {
                let _ = writeln!(
                    code,
                    "if {when} {{ {statement} }} else if {set} {{ {error} }}"
                );
            }
            (Condition::When(when), None) => {
                let _ = writeln!(code, "if {when} {{ {statement} }}");
            }
        }
        Ok(())
    }

    fn write_expression(
        &self,
        shape: &StructDef<'_>,
        field: &Field,
        flexible: &str,
        nullability: Nullability,
        section: Section,
    ) -> Result<String, String> {
        let label = label(shape, field);
        let place = format!("self.{}", field_name(field));
        let nullable = nullability == Nullability::Nullable;
        let prefix = if nullable { "nullable_" } else { "" };
        // A reference to the value, wrapped in an `Option` if it is nullable in this version.
        let value = match nullability {
            Nullability::Nullable => format!("{place}.as_ref()"),
            Nullability::Required => format!("required({label}, version, {place}.as_ref())?"),
            Nullability::Never => format!("&{place}"),
        };
        Ok(match &field.kind {
            FieldType::Struct(_) if nullable && section == Section::Tagged => {
                format!("writer.nullable_tagged_struct({value}, version)?;")
            }
            FieldType::Struct(_) if nullable => {
                format!("writer.nullable_struct({value}, version)?;")
            }
            FieldType::Struct(_) if nullability == Nullability::Required => {
                format!("{value}.write(writer, version)?;")
            }
            FieldType::Struct(_) => format!("{place}.write(writer, version)?;"),
            FieldType::String => format!("writer.{prefix}text({label}, {flexible}, {value})?;"),
            FieldType::Bytes => format!("writer.{prefix}bytes({label}, {flexible}, {value})?;"),
            FieldType::Records => format!("writer.{prefix}records({label}, {flexible}, {value})?;"),
            FieldType::Array(element) => match element.as_ref() {
                FieldType::Struct(_) => {
                    format!("writer.{prefix}structs({label}, {flexible}, {value}, version)?;")
                }
                _ => format!("writer.{prefix}values({label}, {flexible}, {value})?;"),
            },
            kind => format!("writer.{}({place});", primitive(kind)),
        })
    }

    pub(super) fn write_tags(
        &self,
        code: &mut String,
        shape: &StructDef<'_>,
    ) -> Result<(), String> {
        let flexible = condition(self.message.flexible, shape.versions);
        if flexible == Condition::Never {
            return Ok(());
        }
        let mut tagged: Vec<(u32, &Field, Versions)> = Vec::new();
        for field in shape.fields {
            if let Some((tag, versions)) = field.tag {
                tagged.push((tag, field, versions.intersect(shape.versions)));
            }
        }
        tagged.sort_by_key(|(tag, ..)| *tag);
        let mut fields = String::new();
        for (tag, field, versions) in tagged {
            let when = match condition(versions, shape.versions.intersect(self.message.flexible)) {
                Condition::Never => continue,
                Condition::Always => String::new(),
                Condition::When(when) => format!("{when} && "),
            };
            let nullability = self.tagged_nullability(shape, field);
            let statement =
                self.write_expression(shape, field, "true", nullability, Section::Tagged)?;
            let set = self.is_set_expression(shape, field)?;
            let set = if when.is_empty() || !set.contains("||") {
                set
            } else {
                format!("({set})")
            };
            let _ = writeln!(
                fields,
                "if {when}{set} {{\nlet start = writer.begin_tag(&count, \
                 {tag});\n{statement}\nwriter.end_tag(start);\n}}"
            );
        }
        let body = if fields.is_empty() {
            "writer.uvarint(0);".to_owned()
        } else {
            format!("let count = writer.begin_tags();\n{fields}")
        };
        match flexible {
            Condition::When(_) => writeln!(code, "if flexible {{ {body} }}"),
            _ => writeln!(code, "{body}"),
        }
        .map_err(|e| e.to_string())
    }
}
// RENAME all shape definition
// RENAME all place access
// RENAME all lacking presence
// RENAME all otherwise version_check
