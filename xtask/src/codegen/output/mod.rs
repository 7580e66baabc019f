//! Assembles the generated Rust files from the schemas.

mod records;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

use super::schema::{Message, Versions, parse};
use super::{Files, emit, list_files};

/// Directories that contain only generated code.
pub(crate) const GENERATED_DIRECTORIES: [&str; 2] = [
    "crates/formats/protocol/src/generated",
    "crates/formats/metadata/src/records",
];

const IMPORTS: &str = "use codec::prelude::*;\n\n";
const GENERATED_MOD: &str = "//! All messages and records, and the table of API keys.

pub(crate) mod api_key;
mod every;
pub mod messages;
pub mod records;
";

/// Record families that are generated into a single file each, with the file's doc comment.
const SINGLE_FILE_FAMILIES: [(&str, &str); 3] = [
    ("control", "Records of control batches."),
    (
        "consumer",
        "Subscriptions and assignments of the classic consumer protocol.",
    ),
    ("principal", "The principal of a forwarded request."),
];
/// Coordinator record families, each with the topic that stores it.
const COORDINATORS: [(&str, &str); 3] = [
    ("group", "__consumer_offsets"),
    ("transaction", "__transaction_state"),
    ("share", "__share_group_state"),
];

/// Returns all generated files, formatted with rustfmt.
pub(crate) fn generate_files(root: &Path) -> Result<Files, String> {
    let mut files = Files::new();
    let apis = read_apis(root)?;
    let mut all_messages = Vec::new();
    for (request, response) in &apis {
        let module = emit::snake_case(base_name(request));
        files.insert(
            protocol_path(&format!("messages/{module}.rs")),
            api_file(request, response)?,
        );
        all_messages.extend([
            ("messages", request.clone()),
            ("messages", response.clone()),
        ]);
    }
    files.insert(protocol_path("messages/mod.rs"), messages_mod(&apis));
    files.insert(protocol_path("records/mod.rs"), records::records_mod());
    for (family, description) in SINGLE_FILE_FAMILIES {
        let messages = read_family(root, family)?;
        files.insert(
            protocol_path(&format!("records/{family}.rs")),
            family_file(description, &messages)?,
        );
        all_messages.extend(messages.into_iter().map(|message| (family, message)));
    }
    for (family, topic) in COORDINATORS {
        let messages = read_family(root, family)?;
        records::add_coordinator_files(&mut files, family, topic, &messages)?;
        all_messages.extend(messages.into_iter().map(|message| (family, message)));
    }
    files.insert(protocol_path("mod.rs"), GENERATED_MOD.into());
    files.insert(protocol_path("api_key.rs"), api_key_file(&apis)?);
    files.insert(protocol_path("every.rs"), for_each_macros(&all_messages));
    records::add_metadata_files(
        &mut files,
        &read_schema(root, "crates/formats/metadata/schemas/records.schema")?,
    )?;
    format_all(files)
}

/// Returns the path of a generated file in the protocol crate.
fn protocol_path(path: &str) -> String {
    format!("crates/formats/protocol/src/generated/{path}")
}

/// Reads the request and response schemas of all APIs, sorted by API key.
fn read_apis(root: &Path) -> Result<Vec<(Message, Message)>, String> {
    let mut apis = Vec::new();
    for path in list_files(root, "crates/formats/protocol/schemas/messages")? {
        let messages = read_schema(root, &path)?;
        let [request, response] = messages.as_slice() else {
            return Err(format!("{path}: expected a request and a response"));
        };
        apis.push((request.clone(), response.clone()));
    }
    apis.sort_by_key(|(request, _)| request.key);
    Ok(apis)
}

fn read_family(root: &Path, family: &str) -> Result<Vec<Message>, String> {
    read_schema(
        root,
        &format!("crates/formats/protocol/schemas/records/{family}.schema"),
    )
}

fn read_schema(root: &Path, path: &str) -> Result<Vec<Message>, String> {
    let text = fs::read_to_string(root.join(path)).map_err(|e| format!("{path}: {e}"))?;
    parse(&text).map_err(|e| format!("{path}: {e}"))
}

fn base_name(message: &Message) -> &str {
    let name = message.name.as_str();
    ["Request", "Response", "Key", "Value"]
        .iter()
        .find_map(|suffix| name.strip_suffix(suffix))
        .unwrap_or(name)
}

/// Generates a file with one module per message, and re-exports the unambiguous struct names.
fn file_with_modules(doc: &str, modules: &[(String, &Message)]) -> Result<String, String> {
    let mut count: BTreeMap<String, usize> = BTreeMap::new();
    for (_, message) in modules {
        for name in emit::struct_names(message) {
            *count.entry(name).or_default() += 1;
        }
    }
    let mut code = format!("//! {doc}\n\n");
    for (module, message) in modules {
        let names: Vec<String> = emit::struct_names(message)
            .into_iter()
            .filter(|name| count[name] == 1)
            .collect();
        let _ = writeln!(code, "pub use {module}::{{{}}};", names.join(", "));
    }
    for (module, message) in modules {
        let _ = write!(
            code,
            "\npub mod {module} {{\n{IMPORTS}{}}}\n",
            emit::generate_message(message)?
        );
    }
    Ok(code)
}

fn family_file(doc: &str, messages: &[Message]) -> Result<String, String> {
    let modules: Vec<(String, &Message)> = messages
        .iter()
        .map(|message| (emit::snake_case(&message.name), message))
        .collect();
    file_with_modules(doc, &modules)
}

fn api_file(request: &Message, response: &Message) -> Result<String, String> {
    let api = base_name(request);
    let modules = [
        ("request".to_owned(), request),
        ("response".to_owned(), response),
    ];
    let mut code = file_with_modules(
        &format!("The {api} API, key {}.", request.key.unwrap_or(-1)),
        &modules,
    )?;
    let _ = write!(
        code,
        "\nimpl crate::Request for {request} {{\nconst KEY: crate::ApiKey = \
         crate::ApiKey::{api};\ntype Response = {response};\n}}\n",
        request = request.name,
        response = response.name,
    );
    Ok(code)
}

fn messages_mod(apis: &[(Message, Message)]) -> String {
    let mut code = String::from("//! Requests and responses, one module for each API.\n\n");
    let mut modules = BTreeMap::new();
    for (request, response) in apis {
        modules.insert(emit::snake_case(base_name(request)), (request, response));
    }
    for module in modules.keys() {
        let _ = writeln!(code, "pub mod {module};");
    }
    code.push('\n');
    for (module, (request, response)) in &modules {
        let _ = writeln!(
            code,
            "pub use {module}::{{{}, {}}};",
            request.name, response.name
        );
    }
    code
}

/// Generates the macros with which tests iterate over all message types.
fn for_each_macros(messages: &[(&str, Message)]) -> String {
    let mut code = String::from(
        "//! Macros that iterate over all message types.\n\n/// Calls a macro once for each API, \
         with the type of its request.\n#[macro_export]\nmacro_rules! for_each_request \
         {\n($call:ident) => {\n",
    );
    for (_, message) in messages
        .iter()
        .filter(|(_, message)| message.kind == "request")
    {
        let _ = writeln!(code, "$call!($crate::messages::{});", message.name);
    }
    code.push_str(
        "};\n}\n\n/// Calls a macro once for each request, response and record, with its \
         type.\n#[macro_export]\nmacro_rules! for_each_message {\n($call:ident) => {\n",
    );
    for (family, message) in messages {
        let path = if *family == "messages" {
            "messages".into()
        } else {
            format!("records::{family}")
        };
        let _ = writeln!(code, "$call!($crate::{path}::{});", message.name);
    }
    code.push_str("};\n}\n");
    code
}

fn api_key_file(apis: &[(Message, Message)]) -> Result<String, String> {
    let mut code = String::from(
        "//! Every API key with its versions.\n\nuse crate::api_key::{Listener, Row, \
         VersionRange};\n\n/// Identifies the API of a request.\n#[derive(Clone, Copy, PartialEq, \
         Eq, PartialOrd, Ord, Hash, Debug)]\n#[repr(i16)]\npub enum ApiKey {\n",
    );
    for (request, _) in apis {
        let key = request.key.ok_or("a request without a key")?;
        let _ = writeln!(code, "{} = {key},", base_name(request));
    }
    code.push_str("}\n\npub(crate) const ROWS: &[Row] = &[\n");
    for (request, _) in apis {
        let Versions { min, max } = request.versions;
        let versions = if request.latest_unstable {
            let highest = max - 1;
            format!("VersionRange {{ lowest: {min}, highest: {highest}, unstable: Some({max}) }}")
        } else {
            format!("VersionRange::stable({min}, {max})")
        };
        let flexible = if request.flexible.is_empty() {
            i16::MAX
        } else {
            request.flexible.min
        };
        let listeners: Vec<&str> = request
            .listeners
            .iter()
            .map(|listener| {
                if listener == "broker" {
                    "Listener::Broker"
                } else {
                    "Listener::Controller"
                }
            })
            .collect();
        let _ = writeln!(
            code,
            "Row {{ key: ApiKey::{name}, name: \"{name}\", versions: {versions}, \
             flexible_from: {flexible}, listeners: &[{}] }},",
            listeners.join(", "),
            name = base_name(request),
        );
    }
    code.push_str("];\n");
    Ok(code)
}

/// Formats all files with rustfmt, four at a time.
fn format_all(files: Files) -> Result<Files, String> {
    let mut formatted = Files::new();
    let entries: Vec<(String, String)> = files.into_iter().collect();
    for chunk in entries.chunks(4) {
        let mut running = Vec::new();
        for (path, text) in chunk {
            let mut child = Command::new("rustfmt")
                .args(["--edition", "2024", "--emit", "stdout"])
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .stderr(Stdio::piped())
                .spawn()
                .map_err(|e| format!("rustfmt: {e}"))?;
            let mut input = child.stdin.take().ok_or("rustfmt has no input")?;
            let text = text.clone();
            let feeder = std::thread::spawn(move || input.write_all(text.as_bytes()));
            running.push((path, child, feeder));
        }
        for (path, child, feeder) in running {
            let output = child
                .wait_with_output()
                .map_err(|e| format!("rustfmt: {e}"))?;
            let fed = feeder
                .join()
                .map_err(|_| "rustfmt: the thread that writes its input panicked")?;
            if !output.status.success() || fed.is_err() {
                return Err(format!(
                    "{path}: rustfmt: {}",
                    String::from_utf8_lossy(&output.stderr)
                ));
            }
            formatted.insert(
                path.clone(),
                String::from_utf8(output.stdout).map_err(|e| e.to_string())?,
            );
        }
    }
    Ok(formatted)
}
