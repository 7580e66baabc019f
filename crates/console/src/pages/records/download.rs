//! Downloads of one key or value, and of search results as JSON lines.

use schemars::JsonSchema;
use serde::Deserialize;
use views::records::{self, Payload, RecordQuery};

use crate::context::Context;
use crate::error::Error;
use crate::http::Download;

#[derive(Deserialize, JsonSchema)]
pub(super) struct PayloadQuery {
    topic: String,
    partition: i32,
    offset: i64,
    #[serde(default)]
    part: RecordPart,
}

#[derive(Clone, Copy, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum RecordPart {
    Key,
    #[default]
    Value,
}

pub(super) fn payload(context: &Context, query: PayloadQuery) -> Result<Download, Error> {
    let PayloadQuery {
        topic,
        partition,
        offset,
        part,
    } = query;
    let _permit = context.search_permit()?;
    let record = context.run(|cluster| records::read_record(cluster, &topic, partition, offset))?;
    let record = record.ok_or_else(|| {
        let message = format!("partition {topic}-{partition} has no record at offset {offset}");
        Error::not_found(message, "Retention or compaction may have deleted it.")
    })?;
    let (name, payload) = match part {
        RecordPart::Key => ("key", record.key),
        RecordPart::Value => ("value", record.value),
    };
    let Payload::Bytes(bytes) = payload else {
        return Err(Error::not_found(format!("the record's {name} is null"), ""));
    };
    Ok(Download {
        file_name: format!("{topic}-{partition}-{offset}-{name}.bin"),
        content: bytes.into_owned().into(),
    })
}

pub(super) fn export(context: &Context, query: RecordQuery) -> Result<Download, Error> {
    let _permit = context.search_permit()?;
    let bytes = context.run(|cluster| records::export(cluster, &query))?;
    Ok(Download {
        file_name: format!("{}.jsonl", query.topic),
        content: bytes.into(),
    })
}
