//! Generates the code that encodes a struct.

use std::fmt::Write as _;

use super::condition::{Condition, condition};
use super::{
    Body, Emitter, Field, FieldType, Nullability, Section, StructDef, Versions, field_name, label,
    primitive,
};

impl Emitter<'_> {
    pub(super) fn write_field(
        &self,
        body: &mut Body,
        definition: &StructDef<'_>,
        field: &Field,
    ) -> Result<(), String> {
        let versions = self.untagged_versions(field)?;
        let flexible = self.flexible_expression(definition, field);
        let present = versions.intersect(definition.versions);
        let write = |nullability| {
            self.write_expression(definition, field, flexible, nullability, Section::Regular)
        };
        let statement = if self.is_nullable(definition, field) {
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
        let set = self.is_set_expression(definition, field)?;
        let reject = format!(
            "return not_in_version({}, version);",
            label(definition, field)
        );
        let guard = (!field.ignorable).then(|| format!("if {set} {{ {reject} }}"));
        // Tagged fields are written by `write_tags`, so only their version check is emitted here.
        let presence = match field.tag {
            Some((_, tagged)) => condition(tagged, definition.versions),
            None => condition(versions, definition.versions),
        };
        let tagged = field.tag.is_some();
        match (presence, guard) {
            (Condition::Never, Some(guard)) => body.push(guard),
            (Condition::Never, None) => {}
            (Condition::When(when), Some(_)) if tagged => {
                body.push(format!("if !({when}) && {set} {{ {reject} }}"));
            }
            _ if tagged => {}
            (Condition::When(when), guard) => body.push_if(when, statement, guard),
            (Condition::Always, _) => body.push(statement),
        }
        Ok(())
    }

    fn write_expression(
        &self,
        definition: &StructDef<'_>,
        field: &Field,
        flexible: &str,
        nullability: Nullability,
        section: Section,
    ) -> Result<String, String> {
        let label = label(definition, field);
        let access = format!("self.{}", field_name(field));
        let nullable = nullability == Nullability::Nullable;
        let prefix = if nullable { "nullable_" } else { "" };
        // A reference to the value, wrapped in an `Option` if it is nullable in this version.
        let value = match nullability {
            Nullability::Nullable => format!("{access}.as_ref()"),
            Nullability::Required => format!("required({label}, version, {access}.as_ref())?"),
            Nullability::Never => format!("&{access}"),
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
            FieldType::Struct(_) => format!("{access}.write(writer, version)?;"),
            FieldType::String => format!("writer.{prefix}text({label}, {flexible}, {value})?;"),
            FieldType::Bytes => format!("writer.{prefix}bytes({label}, {flexible}, {value})?;"),
            FieldType::Records => format!("writer.{prefix}records({label}, {flexible}, {value})?;"),
            FieldType::Array(element) => match element.as_ref() {
                FieldType::Struct(_) => {
                    format!("writer.{prefix}structs({label}, {flexible}, {value}, version)?;")
                }
                _ => format!("writer.{prefix}values({label}, {flexible}, {value})?;"),
            },
            kind => format!("writer.{}({access});", primitive(kind)),
        })
    }

    pub(super) fn write_tags(
        &self,
        code: &mut String,
        definition: &StructDef<'_>,
    ) -> Result<(), String> {
        let flexible = condition(self.message.flexible, definition.versions);
        if flexible == Condition::Never {
            return Ok(());
        }
        let mut tagged: Vec<(u32, &Field, Versions)> = Vec::new();
        for field in definition.fields {
            if let Some((tag, versions)) = field.tag {
                tagged.push((tag, field, versions.intersect(definition.versions)));
            }
        }
        tagged.sort_by_key(|(tag, ..)| *tag);
        let mut fields = String::new();
        for (tag, field, versions) in tagged {
            let when = match condition(
                versions,
                definition.versions.intersect(self.message.flexible),
            ) {
                Condition::Never => continue,
                Condition::Always => String::new(),
                Condition::When(when) => format!("{when} && "),
            };
            let nullability = self.tagged_nullability(definition, field);
            let statement =
                self.write_expression(definition, field, "true", nullability, Section::Tagged)?;
            let set = self.is_set_expression(definition, field)?;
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
        let write_tags = format!("let count = writer.begin_tags();\n{fields}");
        match flexible {
            Condition::When(_) if fields.is_empty() => {
                writeln!(code, "writer.empty_tags_if(flexible);")
            }
            Condition::When(_) => writeln!(code, "if flexible {{ {write_tags} }}"),
            _ if fields.is_empty() => writeln!(code, "writer.empty_tags();"),
            _ => writeln!(code, "{write_tags}"),
        }
        .map_err(|e| e.to_string())
    }
}
