//! Tests of `produce`.

use super::*;

#[test]
fn json_output_piped_to_produce_copies_topic_exactly() {
    let broker = TestBroker::start();
    broker.run("topic create source --partitions 3");
    broker.run("topic create copy --partitions 3");
    let headers = json!([
        {"key": "h", "value": "1"},
        {"key": "h", "value": null},
        {"key_hex": "ff", "value_hex": "80"}
    ]);
    let records = [
        json!({"partition": 0, "offset": 0, "timestamp": 9000, "key": "", "value": ""}),
        json!({"partition": 0, "offset": 1, "timestamp": 5, "key": "k", "value": null}),
        json!({"partition": 0, "offset": 2, "timestamp": -1, "key": null, "value": "a\r\n\0ü"}),
        json!({"partition": 2, "offset": 0, "timestamp": 7, "key_hex": "fffe", "value_hex": "0a80",
            "headers": headers}),
    ];
    let input: String = records.iter().map(|record| format!("{record}\n")).collect();
    broker.run_successfully("produce source --input json --keep-partitions", input);
    let dump = broker.run("consume source --until latest -o json");
    broker.run_successfully("produce copy --input json --keep-partitions -z zstd", &dump);

    let parse_line = |line| {
        let mut record: Value = serde_json::from_str(line).expect("JSON");
        record.as_object_mut().expect("an object").remove("topic");
        record
    };
    let copy = broker.run("consume copy --until latest -o json");
    assert_eq!(copy.lines().map(parse_line).collect::<Vec<_>>(), records);

    broker.run("topic create small --partitions 1");
    let keep = "produce small --input json --keep-partitions";
    broker.assert_fails(
        keep,
        &dump,
        PARTIAL,
        "line 4 of the input: topic small has no partition 2",
    );
    assert_eq!(broker.consume("small --until latest -f %o\\n"), "0 1 2");
    broker.run_successfully("produce small --input json", &dump);
}

#[test]
fn produce_decodes_windows_files_unless_input_is_binary() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 1");
    let text = "\u{feff}a\t1\r\nb\t\r\n";
    let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    broker.run_successfully(
        "produce orders -k \t --empty-is-null -H h=1 -H h=a=b",
        utf16,
    );
    broker.run_successfully("produce orders -k \t --input binary", text);
    assert_eq!(
        broker.run("consume orders --until latest -f %k|%s|%S|%h;"),
        "a|1|1|h=1,h=a=b;b||-1|h=1,h=a=b;\u{feff}a|1\r|2|;b|\r|1|;"
    );
}

#[test]
fn input_without_byte_order_mark_is_sent_unchanged_with_one_warning() {
    let broker = TestBroker::start();
    for (topic, input) in [("a", "1\0A\0x\0y\0\n2\0B\0x\0y\0\n"), ("b", "1\0\n\0\n")] {
        broker.run(&format!("topic create {topic} --partitions 1"));
        let (_, warnings) = broker.run_successfully(&format!("produce {topic}"), input);
        assert_eq!(broker.run(&format!("consume {topic} --until end")), input);
        assert_eq!(warnings.matches("iconv").count(), 1, "{warnings}");
    }
}

#[test]
fn utf16_file_with_appended_utf8_is_rejected() {
    let broker = TestBroker::start();
    let output = broker.run_with_input("produce orders", b"\xff\xfea\0\n\0two\nthree\n");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(PARTIAL), "{stderr}");
    assert!(stderr.contains("line 2 of the input"), "{stderr}");
    assert!(stderr.contains("1 record was acknowledged"), "{stderr}");
}

#[test]
fn key_separator_has_no_escapes() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 1");
    let (_, warning) = broker.run_successfully("produce orders -k \\t", "a\\tb\nc\td\n");
    assert_eq!(broker.consume("orders --until end -f %k|%s;"), "a|b;|c\td;");
    assert!(warning.contains("line 2 contains a tab"), "{warning}");
}

#[test]
fn duplicate_json_field_is_rejected() {
    let broker = TestBroker::start();
    for line in [
        r#"{"value":"a","value":null}"#,
        r#"{"value":"a","headers":[{"key":"h","key":"i"}]}"#,
    ] {
        broker.assert_fails("produce orders -i json", line, FAILED, "duplicate field");
    }
}

#[test]
fn produce_warns_once_about_timestamps_that_retention_would_delete() {
    let broker = TestBroker::start();
    broker.run("topic create brief --partitions 1 --config retention.ms=3600000");
    broker.run("topic create kept --partitions 1");
    let produce = |arguments: &str, timestamp: i64| {
        let input = format!("{}\n", json!({"value": "a", "timestamp": timestamp})).repeat(2);
        let command = format!("produce -i json {arguments}");
        broker.run_successfully(&command, input).1
    };
    let warnings = produce("brief", 1_577_836_800_000);
    assert_eq!(warnings.matches("--no-timestamps").count(), 1, "{warnings}");
    assert_eq!(produce("kept", 1_577_836_800_000), "");
    assert!(produce("kept", 1_577_836_800).contains("seconds"));
    assert_eq!(produce("brief --no-timestamps", 1_577_836_800_000), "");
    assert_eq!(broker.consume("brief --offset -1h -e"), "a a");
}

#[test]
fn produce_stops_at_oversized_record_and_reports_its_line() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 1");
    let input = format!("a\nb\n{}c\n", filler_lines(1, 2_000_000));
    broker.assert_fails("produce orders --acks 1", &input, PARTIAL, "line 3 of");
    assert_eq!(broker.consume("orders --until latest"), "a b");
}

#[test]
fn failed_produce_counts_records_that_were_in_flight() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 2 --config max.message.bytes=500");
    let line = |partition, bytes| json!({"partition": partition, "value": "x".repeat(bytes)});
    let input = format!("{}\n{}\n", line(0, 1000), line(1, 1));
    let message = "1 record was acknowledged before the failure, not necessarily";
    let produce = "produce orders -i json --keep-partitions";
    broker.assert_fails(produce, &input, PARTIAL, message);
    assert_eq!(broker.consume("orders --until latest"), "x");
}
