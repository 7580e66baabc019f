//! The arguments of `cluster events`.

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use views::timeline::TimelineKind;

#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  highwater cluster events --since 1h\n  \
    highwater cluster events --topic orders --kind election\n  \
    highwater cluster events --follow -o json")]
pub(crate) struct EventsCommand {
    /// Keep printing new entries. An entry that grows is printed again.
    #[arg(long, conflicts_with_all = ["until", "before", "id"])]
    pub(crate) follow: bool,
    /// Only entries since this time: a duration before now (1h) or a timestamp.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    pub(crate) since: Option<String>,
    /// Only entries that started before this time.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    pub(crate) until: Option<String>,
    /// Only entries that involve this broker or controller.
    #[arg(long, value_name = "ID", value_parser = clap::value_parser!(i32).range(0..))]
    pub(crate) broker: Option<i32>,
    /// Only the changes to this topic, which are then listed.
    #[arg(long)]
    pub(crate) topic: Option<String>,
    /// Only entries of this kind.
    #[arg(long, value_parser = kind_parser())]
    pub(crate) kind: Option<TimelineKind>,
    /// Only this entry, with all of its changes. `-o json` shows the IDs.
    #[arg(long, value_name = "ENTRY")]
    pub(crate) id: Option<String>,
    /// Only entries older than this one.
    #[arg(long, value_name = "ENTRY")]
    pub(crate) before: Option<String>,
    /// Number of entries, at most 1000. The default is the newest 50.
    #[arg(long, value_name = "N")]
    pub(crate) limit: Option<usize>,
}

fn kind_parser() -> impl TypedValueParser<Value = TimelineKind> {
    let names = TimelineKind::CHOICES.map(|(name, _)| name);
    PossibleValuesParser::new(names).try_map(|name| serde_json::from_value(name.into()))
}
