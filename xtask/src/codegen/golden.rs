//! `cargo xtask codegen --golden`: generates test vectors with Kafka's own serializers.

use std::path::Path;
use std::process::Command;

const GOLDEN_FILES: [(&str, &str); 2] = [
    ("protocol", "crates/formats/protocol/tests/golden.txt"),
    ("metadata", "crates/formats/metadata/tests/golden.txt"),
];

/// Regenerates the golden files. Requires Java and Kafka's jars.
pub(crate) fn run(root: &Path, jars: &Path) -> Result<(), String> {
    for (kind, target) in GOLDEN_FILES {
        let target = root.join(target);
        std::fs::create_dir_all(target.parent().unwrap_or(root)).map_err(|e| e.to_string())?;
        let status = Command::new("java")
            .arg("-cp")
            .arg(jars.join("*"))
            .arg(root.join("testing/conformance/golden/Golden.java"))
            .arg(kind)
            .arg(&target)
            .status()
            .map_err(|e| format!("java: {e}"))?;
        if !status.success() {
            return Err(format!(
                "cannot generate the golden {kind} messages: {status}"
            ));
        }
    }
    Ok(())
}
