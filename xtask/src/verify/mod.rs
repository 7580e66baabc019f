//! `cargo xtask verify`: runs the checks of one tier. It writes only to the target directory.

mod progress;
mod runner;
mod step;
mod tiers;

use std::path::PathBuf;
use std::time::UNIX_EPOCH;

use devtools::{Failure, target};

use crate::snapshot::Snapshot;
use progress::Progress;
use step::Step;

#[derive(clap::Args)]
pub(crate) struct Options {
    /// Run only these steps
    steps: Vec<String>,
    /// Skip this step
    #[arg(long, value_name = "STEP")]
    skip: Vec<String>,
    /// Check a small change: format, lints, the affected tests and 20 simulated histories
    #[arg(long, conflicts_with = "long")]
    quick: bool,
    /// Run the release check, except for the steps that have passed on the same sources
    #[arg(long)]
    long: bool,
    /// Directory with the scripts that run other projects' test suites
    #[arg(long, value_name = "DIR", requires = "long")]
    third_party: Option<PathBuf>,
    /// Print the steps and their commands without running them
    #[arg(long)]
    list: bool,
}

pub(crate) fn run(options: &Options) -> Result<(), Failure> {
    let tier = if options.quick {
        tiers::quick()
    } else if options.long {
        let seed = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs() * 1000;
        tiers::long(seed, options.third_party.as_deref())
    } else {
        tiers::standard()
    };
    let mut steps = select(&tier, &options.steps, &options.skip)?;
    if options.list {
        for step in steps {
            println!("{:16} {}", step.name, step.command.join(" "));
        }
        return Ok(());
    }
    crate::overrides::reject()?;
    if !options.long {
        return runner::run(&steps, None);
    }
    let progress = Progress::open(target().join("verify/long"), &Snapshot::take()?)?;
    steps.retain(|step| !progress.has_passed(&step.name));
    if options.third_party.is_none() && steps.iter().any(|it| it.name == "third-party") {
        return Err(
            "the step third-party needs scripts that are not in this repository: pass \
                    --third-party DIR or --skip third-party"
                .to_owned(),
        );
    }
    let result = runner::run(&steps, Some(&progress));
    match names(tier.iter().filter(|it| !progress.has_passed(&it.name))).as_str() {
        "" => println!("the release check has passed"),
        remaining => println!("the release check still needs: {remaining}"),
    }
    result
}

/// Returns the steps named in `only`, or all if it is empty, except those named in `skip`.
fn select<'a>(
    tier: &'a [Step],
    only: &[String],
    skip: &[String],
) -> Result<Vec<&'a Step>, Failure> {
    let is_unknown = |name: &&String| !tier.iter().any(|step| step.name == **name);
    if let Some(name) = only.iter().chain(skip).find(is_unknown) {
        return Err(format!(
            "unknown step `{name}`; the steps are: {}",
            names(tier)
        ));
    }
    let is_selected =
        |step: &&Step| (only.is_empty() || only.contains(&step.name)) && !skip.contains(&step.name);
    Ok(tier.iter().filter(is_selected).collect())
}

fn names<'a>(steps: impl IntoIterator<Item = &'a Step>) -> String {
    let names: Vec<&str> = steps.into_iter().map(|step| step.name.as_str()).collect();
    names.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selected(only: &str, skip: &str) -> Result<String, Failure> {
        let words = |text: &str| {
            text.split_whitespace()
                .map(str::to_owned)
                .collect::<Vec<_>>()
        };
        select(&tiers::quick(), &words(only), &words(skip)).map(names)
    }

    #[test]
    fn steps_are_selected_and_skipped_by_name() {
        assert_eq!(
            selected("lints tidy format", "tidy").unwrap(),
            "format lints"
        );
        assert_eq!(selected("", "").unwrap(), names(&tiers::quick()));
    }

    #[test]
    fn misspelled_step_is_rejected() {
        assert!(selected("lnits", "").unwrap_err().contains("`lnits`"));
        assert!(selected("", "lnits").is_err());
    }
}
