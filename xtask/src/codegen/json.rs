//! Converts the JSON message schemas in Kafka's jars to Highwater's compact schema format.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use super::Files;
use super::schema::{Field, FieldType, Message, SharedStruct, Versions, print};

/// The Kafka release whose jars are read.
const RELEASE: &str = "4.4.0";
const JARS: [&str; 6] = [
    "kafka-clients",
    "kafka-metadata",
    "kafka-raft",
    "kafka-group-coordinator",
    "kafka-transaction-coordinator",
    "kafka-share-coordinator",
];
/// Control record schemas, in output order.
const CONTROL: [&str; 7] = [
    "ControlRecordTypeSchema",
    "EndTxnMarker",
    "LeaderChangeMessage",
    "SnapshotHeaderRecord",
    "SnapshotFooterRecord",
    "KRaftVersionRecord",
    "VotersRecord",
];

/// Coordinator record schemas, as (jar, schema file, description).
const COORDINATORS: [(&str, &str, &str); 3] = [
    (
        "kafka-group-coordinator",
        "group",
        "Records of __consumer_offsets",
    ),
    (
        "kafka-transaction-coordinator",
        "transaction",
        "Records of __transaction_state",
    ),
    (
        "kafka-share-coordinator",
        "share",
        "Records of __share_group_state",
    ),
];

/// All schemas in the jars by name, each with the jar that contains it.
struct JarSchemas(BTreeMap<String, (&'static str, Message)>);

impl JarSchemas {
    fn read(directory: &Path) -> Result<Self, String> {
        let mut by_name = BTreeMap::new();
        for jar in JARS {
            let path = directory.join(format!("{jar}-{RELEASE}.jar"));
            for (file, text) in read_json_entries(&path)? {
                let message = parse_message(&text).map_err(|e| format!("{jar}: {file}: {e}"))?;
                by_name.insert(message.name.clone(), (jar, message));
            }
        }
        Ok(Self(by_name))
    }

    fn get(&self, name: &str) -> Result<&Message, String> {
        self.0
            .get(name)
            .map(|(_, message)| message)
            .ok_or(format!("no jar contains {name}"))
    }

    /// Returns the schemas that match `predicate`, sorted by API key or record type.
    fn select(&self, predicate: impl Fn(&str, &Message) -> bool) -> Vec<&Message> {
        let selected = self
            .0
            .values()
            .filter(|(jar, message)| predicate(jar, message));
        let mut selected: Vec<&Message> = selected.map(|(_, message)| message).collect();
        selected.sort_by_key(|message| (message.key, message.kind.clone()));
        selected
    }
}

/// Reads the jars in `directory` and returns the schema files to commit.
pub(crate) fn convert_schemas(directory: &Path) -> Result<Files, String> {
    let jars = JarSchemas::read(directory)?;
    let mut files = Files::new();
    let mut add = |path: &str, description: &str, messages: &[&Message]| {
        let head = format!(
            "{description}, as in Kafka {RELEASE}. Written by `cargo xtask codegen --jars`."
        );
        let messages: Vec<Message> = messages.iter().map(|&message| message.clone()).collect();
        files.insert(
            format!("crates/formats/{path}.schema"),
            print(&head, &messages),
        );
    };
    for request in
        jars.select(|_, message| message.kind == "request" && !message.versions.is_empty())
    {
        let stem = request
            .name
            .strip_suffix("Request")
            .ok_or("a request name does not end in `Request`")?;
        let response = jars.get(&format!("{stem}Response"))?;
        let path = format!(
            "protocol/schemas/messages/{}",
            super::emit::snake_case(stem)
        );
        add(&path, &format!("The {stem} API"), &[request, response]);
    }
    let get_all = |names: &[&str]| {
        names
            .iter()
            .map(|name| jars.get(name))
            .collect::<Result<Vec<_>, _>>()
    };
    add(
        "protocol/schemas/records/control",
        "Records of control batches",
        &get_all(&CONTROL)?,
    );
    let consumer = get_all(&["ConsumerProtocolSubscription", "ConsumerProtocolAssignment"])?;
    let description = "Subscriptions and assignments of the classic consumer protocol";
    add("protocol/schemas/records/consumer", description, &consumer);
    let principal = get_all(&["DefaultPrincipalData"])?;
    add(
        "protocol/schemas/records/principal",
        "The principal of a forwarded request",
        &principal,
    );
    for (coordinator_jar, file, description) in COORDINATORS {
        let messages = jars.select(|jar, _| jar == coordinator_jar);
        add(
            &format!("protocol/schemas/records/{file}"),
            description,
            &messages,
        );
    }
    let metadata = jars.select(|_, message| message.kind == "metadata");
    add(
        "metadata/schemas/records",
        "Records of __cluster_metadata",
        &metadata,
    );
    Ok(files)
}

/// Returns the name and contents of each JSON schema in a jar.
fn read_json_entries(jar: &Path) -> Result<Vec<(String, String)>, String> {
    let unzip = |arguments: &[&str], member: &str| -> Result<String, String> {
        let output = Command::new("unzip")
            .args(arguments)
            .arg(jar)
            .arg(member)
            .output()
            .map_err(|e| format!("unzip: {e}"))?;
        if !output.status.success() {
            return Err(format!(
                "{}: {}",
                jar.display(),
                String::from_utf8_lossy(&output.stderr)
            ));
        }
        String::from_utf8(output.stdout).map_err(|e| e.to_string())
    };
    let mut entries = Vec::new();
    for member in unzip(&["-Z1"], "common/*.json")?.lines() {
        entries.push((member.to_owned(), unzip(&["-p"], member)?));
    }
    Ok(entries)
}

fn parse_message(text: &str) -> Result<Message, String> {
    let without_comments: Vec<&str> = text
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"))
        .collect();
    let json: Value =
        serde_json::from_str(&without_comments.join("\n")).map_err(|e| e.to_string())?;
    let mut shared = Vec::new();
    for json in get_array(&json, "commonStructs") {
        let (name, versions) = (get_string(json, "name")?, get_versions(json, "versions")?);
        shared.push(SharedStruct {
            name,
            versions,
            fields: parse_fields(json)?,
        });
    }
    let key = match json.get("apiKey") {
        Some(key) => Some(
            key.as_i64()
                .and_then(|key| i16::try_from(key).ok())
                .ok_or("apiKey")?,
        ),
        None => None,
    };
    Ok(Message {
        kind: get_string(&json, "type")?,
        name: get_string(&json, "name")?,
        key,
        versions: get_versions(&json, "validVersions")?,
        flexible: get_versions(&json, "flexibleVersions")?,
        listeners: get_array(&json, "listeners")
            .iter()
            .filter_map(|l| l.as_str().map(Into::into))
            .collect(),
        latest_unstable: json
            .get("latestVersionUnstable")
            .and_then(Value::as_bool)
            .unwrap_or(false),
        fields: parse_fields(&json)?,
        shared,
    })
}

fn parse_fields(json: &Value) -> Result<Vec<Field>, String> {
    get_array(json, "fields").iter().map(parse_field).collect()
}

fn parse_field(json: &Value) -> Result<Field, String> {
    let name = get_string(json, "name")?;
    let tagged = get_versions(json, "taggedVersions")?;
    let present = if json.get("versions").is_some() {
        get_versions(json, "versions")?
    } else {
        tagged
    };
    let tag = json
        .get("tag")
        .and_then(Value::as_u64)
        .and_then(|tag| u32::try_from(tag).ok());
    let tag = tag.map(|tag| (tag, tagged));
    let default = match json.get("default") {
        None => None,
        // Kafka treats a JSON null as "no default". A null default is the string "null".
        Some(Value::Null) => None,
        Some(Value::String(text)) if text.is_empty() => None,
        Some(Value::String(text)) => Some(text.clone()),
        Some(other) => Some(other.to_string()),
    };
    if default
        .as_ref()
        .is_some_and(|default: &String| default.contains(char::is_whitespace))
    {
        return Err(format!(
            "{name}: the default {default:?} contains whitespace"
        ));
    }
    Ok(Field {
        kind: FieldType::parse(&get_string(json, "type")?),
        versions: present,
        nullable: get_versions(json, "nullableVersions")?,
        tag,
        default,
        ignorable: json
            .get("ignorable")
            .and_then(Value::as_bool)
            .unwrap_or(false),
        never_flexible: json.get("flexibleVersions").and_then(Value::as_str) == Some("none"),
        fields: parse_fields(json)?,
        name,
    })
}

fn get_array<'a>(json: &'a Value, key: &str) -> &'a [Value] {
    json.get(key)
        .and_then(Value::as_array)
        .map_or(&[], Vec::as_slice)
}

fn get_string(json: &Value, key: &str) -> Result<String, String> {
    json.get(key)
        .and_then(Value::as_str)
        .map(Into::into)
        .ok_or(format!("no {key:?} in {json}"))
}

fn get_versions(json: &Value, key: &str) -> Result<Versions, String> {
    json.get(key)
        .and_then(Value::as_str)
        .map_or(Ok(Versions::NONE), Versions::parse)
}
