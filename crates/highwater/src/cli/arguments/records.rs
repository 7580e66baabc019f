//! The arguments of the commands that write and read records, and that reset offsets.

use clap::{ArgGroup, Args, ValueEnum};

use super::{parse_key_value, seconds};

#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  seq 1000 | highwater produce numbers\n  printf 'a:1\\nb:2\\n' | \
                  highwater produce pairs --key-separator : -H source=import\n  highwater consume \
                  orders --until latest -o json | highwater produce copy --input json"
)]
pub(crate) struct ProduceCommand {
    /// Topic to write to.
    pub(crate) topic: String,
    /// Format of standard input.
    #[arg(short, long, value_enum, default_value_t = InputFormat::Text, value_name = "FORMAT")]
    pub(crate) input: InputFormat,
    /// Split each line into key and value at this text. Lines without it have no key.
    #[arg(short, long, value_name = "TEXT")]
    pub(crate) key_separator: Option<String>,
    /// Send an empty value after a key as null (a tombstone), which deletes the key in a compacted
    /// topic.
    #[arg(long, requires = "key_separator")]
    pub(crate) empty_is_null: bool,
    /// Send all records to this partition.
    #[arg(short, long)]
    pub(crate) partition: Option<usize>,
    /// Send each record to the partition in its JSON object. Requires --input json.
    #[arg(long, conflicts_with = "partition")]
    pub(crate) keep_partitions: bool,
    /// Use the current time instead of the timestamp in each JSON object, so that retention does
    /// not delete copies of old records. Requires --input json.
    #[arg(long)]
    pub(crate) no_timestamps: bool,
    /// Add this header to every record. May be repeated.
    #[arg(short = 'H', long = "header", value_name = "KEY=VALUE", value_parser = parse_key_value)]
    pub(crate) headers: Vec<(String, String)>,
    /// Fail if the topic does not exist, instead of letting the broker create it with a warning.
    #[arg(long)]
    pub(crate) no_create: bool,
    /// Replicas that must store a batch before it is acknowledged. With `all`, the producer is
    /// idempotent, so records are neither lost nor duplicated.
    #[arg(long, value_enum, default_value_t = Acks::All)]
    pub(crate) acks: Acks,
    /// Compression codec.
    #[arg(short = 'z', long, value_enum, default_value_t = Codec::None)]
    pub(crate) compression: Codec,
    /// Batch size in bytes.
    #[arg(long, default_value_t = 128 * 1024,
        value_parser = clap::value_parser!(u32).range(1..=100 << 20))]
    pub(crate) batch_bytes: u32,
    /// Timeout for delivering a batch, including retries, in seconds.
    #[arg(long, default_value = "120", value_parser = seconds, value_name = "SECONDS")]
    pub(crate) delivery_timeout: f64,
}

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum InputFormat {
    /// Lines that end in LF or CRLF. Byte order marks are removed, and UTF-16 that starts with one
    /// is converted to UTF-8.
    Text,
    /// Lines that end in LF. All other bytes are sent unchanged.
    Binary,
    /// One JSON object per line, as printed by `consume -o json`.
    Json,
}

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Acks {
    /// All in-sync replicas.
    All,
    /// The leader only.
    #[value(name = "1")]
    Leader,
    /// None; the broker sends no acknowledgement.
    #[value(name = "0")]
    None,
}

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Codec {
    None,
    Gzip,
    Snappy,
    Lz4,
    Zstd,
}

#[derive(Args, Debug)]
#[command(
    after_help = "Format placeholders: %s value, %k key, %o offset, %p partition, %t topic, \
    %T\n\
    timestamp in ms, %D timestamp in UTC, %h headers, %S value length, %K key length,\n\
    %% percent sign.\n\
    Escapes: \\n newline, \\t tab.\n\n\
    Examples:\n  highwater consume orders --from-beginning --exit-at-end\n  highwater consume \
    orders --group billing --format '%p %o %k %s\\n'\n  highwater consume orders --offset -10 \
    --max 10 -o json\n  highwater consume orders refunds --offset -2h --until -1h \
    --read-committed"
)]
pub(crate) struct ConsumeCommand {
    /// Topics to read from.
    #[arg(required = true, value_name = "TOPIC")]
    pub(crate) topics: Vec<String>,
    /// Start at the first record of each partition.
    #[arg(long, conflicts_with = "offset")]
    pub(crate) from_beginning: bool,
    /// Start position: earliest, latest, an offset, -N for N offsets before the end, a duration
    /// before now such as -1h30m, an RFC 3339 timestamp with a time zone, or @TIME with a Unix time
    /// in milliseconds. Defaults to latest, or to earliest with --until.
    #[arg(long, allow_hyphen_values = true, value_name = "POSITION")]
    pub(crate) offset: Option<String>,
    /// Exit when all partitions reach this position, which is exclusive and has the syntax of
    /// --offset. Records written after the command starts are not included.
    #[arg(long, allow_hyphen_values = true, value_name = "POSITION")]
    pub(crate) until: Option<String>,
    /// Skip the records of aborted transactions, and do not read past an open transaction.
    #[arg(long)]
    pub(crate) read_committed: bool,
    /// Read only this partition. May be repeated.
    #[arg(short, long, conflicts_with = "group")]
    pub(crate) partition: Vec<i32>,
    /// Join this consumer group, resume from its committed offsets, and commit the offsets of
    /// printed records.
    #[arg(short, long)]
    pub(crate) group: Option<String>,
    /// Join this share group, which divides the records among its members, and accept the printed
    /// records. The group's settings determine the isolation level.
    #[arg(
        long,
        value_name = "GROUP",
        conflicts_with_all = [
            "group", "partition", "offset", "until", "exit_at_end", "read_committed"
        ]
    )]
    pub(crate) share_group: Option<String>,
    /// Exit after this many records.
    #[arg(short = 'n', long, value_name = "COUNT")]
    pub(crate) max: Option<u64>,
    /// Exit after this many seconds without a record.
    #[arg(long, value_parser = seconds, value_name = "SECONDS")]
    pub(crate) timeout: Option<f64>,
    /// Exit after reaching the end of all partitions.
    #[arg(short, long)]
    pub(crate) exit_at_end: bool,
    /// Format string for each record. Defaults to the value and a newline.
    #[arg(short, long, value_name = "FORMAT")]
    pub(crate) format: Option<String>,
}

#[derive(Args, Debug)]
#[command(
    group(ArgGroup::new("topics").required(true).args(["topic", "all_topics"])),
    group(ArgGroup::new("target").required(true).args(["to", "shift_by"])),
    after_help = "Examples:\n  highwater group reset-offsets billing --topic orders --to earliest \
                  --dry-run\n  highwater group reset-offsets billing --all-topics --to -2h\n  \
                  highwater group reset-offsets billing --topic orders -p 3 --shift-by 1"
)]
pub(crate) struct ResetOffsetsCommand {
    /// Group ID.
    pub(crate) name: String,
    /// Topic to reset the offsets for. May be repeated.
    #[arg(long)]
    pub(crate) topic: Vec<String>,
    /// Reset all partitions for which the group has committed offsets.
    #[arg(long, conflicts_with = "partition")]
    pub(crate) all_topics: bool,
    /// Reset only this partition. May be repeated.
    #[arg(short, long)]
    pub(crate) partition: Vec<i32>,
    /// New position: earliest, latest, an offset, -N for N offsets before the end, a duration
    /// before now such as -1h30m, an RFC 3339 timestamp with a time zone, or @TIME with a Unix time
    /// in milliseconds.
    #[arg(long, allow_hyphen_values = true, value_name = "POSITION")]
    pub(crate) to: Option<String>,
    /// Move each committed offset forward by this count, or backward if it is negative.
    #[arg(long, allow_negative_numbers = true, value_name = "COUNT")]
    pub(crate) shift_by: Option<i64>,
    /// Fail if the group does not exist, instead of creating it with a warning.
    #[arg(long)]
    pub(crate) no_create: bool,
    /// Do not ask for confirmation on a terminal.
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// Show the new offsets without committing them.
    #[arg(long)]
    pub(crate) dry_run: bool,
}
