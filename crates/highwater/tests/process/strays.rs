//! `highwater storage strays`.

use std::fs;
use std::path::Path;

use records::BatchBuilder;
use types::{Offset, Timestamp};

use crate::nodes::highwater;

fn run(arguments: &[&str], path: &Path) -> (Option<i32>, String) {
    let output = highwater()
        .args(["storage", "strays"])
        .args(arguments)
        .arg(path)
        .output()
        .expect("the command runs");
    (
        output.status.code(),
        String::from_utf8(output.stdout).expect("UTF-8"),
    )
}

#[test]
fn only_stray_directories_are_listed_read_and_deleted() {
    let root = tempfile::tempdir().unwrap();
    let [live, stray] =
        ["t-0".to_owned(), format!("t-0.{:032}-stray", 1)].map(|it| root.path().join(it));
    let mut batches = [5, 6, 7].map(|offset| {
        let mut builder = BatchBuilder::new(Offset(offset));
        builder.append(Timestamp(1), None, Some(b"value"), &[]);
        builder.build().to_vec()
    });
    let segment = format!("{:020}.log", 5);
    for directory in [&live, &stray] {
        fs::create_dir(directory).unwrap();
        fs::write(directory.join(&segment), batches.concat()).unwrap();
    }
    let listed = run(&["list", "--output", "json"], root.path()).1;
    let listed: Vec<serde_json::Value> = serde_json::from_str(&listed).unwrap();
    assert_eq!(
        (listed.len(), listed[0]["path"].as_str()),
        (1, stray.to_str())
    );
    assert_eq!(run(&["read"], &stray), (Some(0), "value\n".repeat(3)));

    for (name, code, count) in [("00000000000000000005-id.log", 0, 3), ("download", 2, 0)] {
        let object = root.path().join(name);
        fs::write(&object, batches.concat()).unwrap();
        assert_eq!(
            run(&["read"], &object),
            (Some(code), "value\n".repeat(count))
        );
    }

    batches[1][65] ^= 1;
    fs::write(stray.join(&segment), batches.concat()).unwrap();
    assert_eq!(
        run(&["read", "-f", "%o "], &stray),
        (Some(4), "5 7 ".to_owned())
    );

    assert_eq!(run(&["delete"], &live).0, Some(2));
    let link = root.path().join(format!("t-0.{:032}-stray", 2));
    std::os::unix::fs::symlink(&live, &link).unwrap();
    assert_eq!(run(&["delete"], &link.join("")).0, Some(2));
    assert_eq!(run(&["delete", "--dry-run"], &stray).0, Some(0));
    assert!(stray.exists());
    assert_eq!(run(&["delete"], &stray).0, Some(0));
    assert!(live.exists() && !stray.exists());
}
