//! Generates the code that decodes a struct.

use std::fmt::Write as _;

use super::condition::{Condition, condition};
use super::{
    Body, Emitter, Field, FieldType, Nullability, Section, StructDef, Versions, field_name, label,
    primitive,
};

impl Emitter<'_> {
    pub(super) fn read_field(
        &self,
        body: &mut Body,
        definition: &StructDef<'_>,
        field: &Field,
    ) -> Result<(), String> {
        let versions = self.untagged_versions(field)?;
        let condition = condition(versions, definition.versions);
        if condition == Condition::Never {
            return Ok(());
        }
        let flexible = self.flexible_expression(definition, field);
        let present = versions.intersect(definition.versions);
        let read = |nullability| {
            self.read_expression(definition, field, flexible, nullability, Section::Regular)
        };
        let nullable = self.nullable_condition(field, present);
        let expression = match (self.is_nullable(definition, field), nullable) {
            (false, _) => format!("{}?", read(Nullability::Never)?),
            (true, Condition::Always) => format!("{}?", read(Nullability::Nullable)?),
            (true, Condition::Never) => format!("Some({}?)", read(Nullability::Required)?),
            (true, Condition::When(when)) => {
                format!(
                    "if {when} {{ {}? }} else {{ Some({}?) }}",
                    read(Nullability::Nullable)?,
                    read(Nullability::Required)?
                )
            }
        };
        let assignment = format!("value.{} = {expression};", field_name(field));
        match condition.into_expression() {
            Some(when) => body.push_if(when, assignment, None),
            None => body.push(assignment),
        }
        Ok(())
    }

    pub(super) fn nullable_condition(&self, field: &Field, present: Versions) -> Condition {
        condition(field.nullable, present)
    }

    fn read_expression(
        &self,
        definition: &StructDef<'_>,
        field: &Field,
        flexible: &str,
        nullability: Nullability,
        section: Section,
    ) -> Result<String, String> {
        let label = label(definition, field);
        let nullable = nullability == Nullability::Nullable;
        let prefix = if nullable { "nullable_" } else { "" };
        Ok(match &field.kind {
            FieldType::Struct(name) if nullable && section == Section::Tagged => {
                format!("reader.nullable_tagged_struct::<{name}>({label}, version)")
            }
            FieldType::Struct(name) if nullable => {
                format!("reader.nullable_struct::<{name}>({label}, version)")
            }
            FieldType::Struct(name) => format!("{name}::read(reader, version)"),
            FieldType::String => format!("reader.{prefix}text({label}, {flexible})"),
            FieldType::Bytes => format!("reader.{prefix}bytes({label}, {flexible})"),
            FieldType::Records => format!("reader.{prefix}records({label}, {flexible})"),
            FieldType::Array(element) => match element.as_ref() {
                FieldType::Struct(name) => {
                    let min_bytes = self.struct_bytes_min(self.find_struct(name)?)?;
                    format!("reader.{prefix}structs({label}, {flexible}, {min_bytes}, version)")
                }
                FieldType::Array(_) | FieldType::Records => {
                    return Err("arrays of arrays or records are not supported".into());
                }
                _ => format!("reader.{prefix}values({label}, {flexible})"),
            },
            _ if nullable => return Err(format!("{} cannot be null", field.name)),
            kind => format!("reader.{}({label})", primitive(kind)),
        })
    }

    pub(super) fn read_tags(
        &self,
        code: &mut String,
        definition: &StructDef<'_>,
    ) -> Result<(), String> {
        let flexible = condition(self.message.flexible, definition.versions);
        if flexible == Condition::Never {
            return Ok(());
        }
        let mut arms = String::new();
        for field in definition.fields {
            let Some((tag, tagged)) = field.tag else {
                continue;
            };
            let present = tagged
                .intersect(definition.versions)
                .intersect(self.message.flexible);
            let when = match condition(
                present,
                definition.versions.intersect(self.message.flexible),
            ) {
                Condition::Never => continue,
                Condition::Always => String::new(),
                Condition::When(when) => format!("if {when}"),
            };
            let nullability = self.tagged_nullability(definition, field);
            if nullability == Nullability::Nullable
                && self.nullable_condition(field, present) != Condition::Always
            {
                return Err(format!(
                    "the tagged field {} is nullable in some versions only",
                    field.name
                ));
            }
            let expression =
                self.read_expression(definition, field, "true", nullability, Section::Tagged)?;
            let _ = writeln!(
                arms,
                "{tag} {when} => value.{} = {expression}?,",
                field_name(field)
            );
        }
        let name = definition.name;
        let read_tags = format!(
            "let mut tags = reader.tags(\"{name}\")?;\n\
             while let Some(tag) = tags.next(reader)? {{\n\
             match tag {{\n\
             {arms}_ => tags.skip(reader)?,\n\
             }}\n\
             }}"
        );
        match flexible {
            Condition::When(_) if arms.is_empty() => {
                writeln!(code, "reader.skip_tags_if(flexible, \"{name}\")?;")
            }
            Condition::When(_) => writeln!(code, "if flexible {{ {read_tags} }}"),
            _ if arms.is_empty() => writeln!(code, "reader.skip_tags(\"{name}\")?;"),
            _ => writeln!(code, "{read_tags}"),
        }
        .map_err(|e| e.to_string())
    }
}
