//! Derives the OpenAPI description from the route table and the types of its handlers.

use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::{Map, Value, json};

use crate::error::Error;
use crate::routes::{API_PREFIX, Routes};

type SchemaSource = fn(&mut SchemaGenerator) -> Schema;

pub(crate) fn schema_of<T: JsonSchema>(generator: &mut SchemaGenerator) -> Schema {
    generator.subschema_for::<T>()
}

/// The content of a successful response.
pub(crate) enum Content {
    Json(SchemaSource),
    Events,
    Bytes,
}

/// The description of one API route.
pub(crate) struct Operation {
    summary: &'static str,
    pub(crate) query: SchemaSource,
    body: Option<SchemaSource>,
    content: Content,
}

impl Operation {
    pub(crate) fn new<Q: JsonSchema>(summary: &'static str, content: Content) -> Self {
        Self {
            summary,
            query: Q::json_schema,
            body: None,
            content,
        }
    }

    pub(crate) fn with_body<B: JsonSchema>(self) -> Self {
        Self {
            body: Some(schema_of::<B>),
            ..self
        }
    }

    fn describe(&self, path: &str, generator: &mut SchemaGenerator) -> Value {
        let query = (self.query)(generator);
        let required = query.get("required").and_then(Value::as_array);
        let parameters = properties(&query).map(|(name, schema)| {
            let is_required = required.is_some_and(|all| all.iter().any(|it| it == name));
            json!({"name": name, "in": "query", "required": is_required, "schema": schema})
        });
        let mut as_json =
            |source: SchemaSource| json!({"application/json": {"schema": source(generator)}});
        let content = match self.content {
            Content::Json(source) => as_json(source),
            Content::Events => json!({"text/event-stream": {}}),
            Content::Bytes => json!({"application/octet-stream": {}}),
        };
        let mut operation = json!({
            "operationId": path.replace(['/', '-', '.'], "_"),
            "summary": self.summary,
            "parameters": parameters.collect::<Vec<_>>(),
            "responses": {
                "200": {"description": "Success", "content": content},
                "default": {"description": "Failure", "content": as_json(schema_of::<Error>)},
            },
        });
        if let Some(body) = self.body {
            operation["requestBody"] = json!({"required": true, "content": as_json(body)});
        }
        operation
    }
}

fn properties(schema: &Schema) -> impl Iterator<Item = (&String, &Value)> {
    schema
        .get("properties")
        .and_then(Value::as_object)
        .into_iter()
        .flatten()
}

/// Rejects names that are not fields of a struct. Ignoring a misspelled filter or `dry_run` would
/// change more than the caller intended.
pub(crate) fn reject_unknown<'a>(
    source: SchemaSource,
    mut names: impl Iterator<Item = &'a str>,
) -> Result<(), Error> {
    let schema = source(&mut SchemaGenerator::default());
    let known: Vec<&str> = properties(&schema).map(|(name, _)| name.as_str()).collect();
    let Some(unknown) = names.find(|name| !known.contains(name)) else {
        return Ok(());
    };
    let remedy = match known.is_empty() {
        true => "Remove it.".to_owned(),
        false => format!("The valid names are: {}.", known.join(", ")),
    };
    Err(Error::invalid(
        format!("unknown name \"{unknown:.100}\""),
        remedy,
    ))
}

pub(crate) fn describe(routes: &Routes) -> Value {
    let mut settings = SchemaSettings::draft2020_12();
    settings.definitions_path = "/components/schemas".into();
    let mut generator = settings.into_generator();
    let mut paths = Value::Object(Map::new());
    for route in &routes.0 {
        if let (Some(operation), Some(path)) =
            (&route.operation, route.path.strip_prefix(API_PREFIX))
        {
            let method = route.method.as_str().to_ascii_lowercase();
            let description = operation.describe(&format!("{method}/{path}"), &mut generator);
            paths[format!("/{path}")][method] = description;
        }
    }
    json!({
        "openapi": "3.1.0",
        "info": {"title": "Highwater", "version": env!("CARGO_PKG_VERSION")},
        "servers": [{"url": "../v1"}],
        "security": [{"basic": []}, {"bearer": []}, {}],
        "paths": paths,
        "components": {
            "schemas": generator.take_definitions(true),
            "securitySchemes": {
                "basic": {"type": "http", "scheme": "basic"},
                "bearer": {"type": "http", "scheme": "bearer"},
            },
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn description_has_every_api_route_and_no_dangling_reference() {
        let description = describe(&Routes::all());
        for route in crate::routes() {
            if let Some(path) = route.path.strip_prefix("/api/v1") {
                assert!(
                    description["paths"][path][route.method.to_lowercase()].is_object(),
                    "{path}"
                );
            }
        }
        let text = description.to_string();
        let references: Vec<_> = text.split("\"$ref\":\"#").skip(1).collect();
        assert!(!references.is_empty());
        for reference in references {
            let pointer = reference.split('"').next().unwrap();
            assert!(description.pointer(pointer).is_some(), "{pointer}");
        }
    }
}
