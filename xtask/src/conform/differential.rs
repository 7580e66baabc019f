//! `cargo xtask conformance differential`: random requests to Highwater and to Kafka, answer by answer.

use std::time::Duration;

use conformance::harness::brokers::{Kind, highwater};
use conformance::suites::differential::{self, Choice, Shape, Summary};
use conformance::tools;

const USAGE: &str = "usage: cargo xtask conformance differential [--minutes N] [--seed S [--steps N,N,…]] [--brokers one|three|separate]
without a time, one seed; without brokers, a share of the time for each kind of cluster";

/// Runs it.
pub(super) fn run(arguments: &[String]) -> Result<(), String> {
    let (choice, shapes) = choose(arguments)?;
    let kafka = Kind::Kafka(tools::java().map_err(|missing| missing.to_string())?);
    let ours = highwater()?;
    let mut failed = 0;
    for shape in &shapes {
        let time = choice.time.map(|time| share(time, *shape, shapes.len()));
        let choice = Choice {
            shape: *shape,
            time,
            ..choice.clone()
        };
        let summary = differential::run(&kafka, &ours, &choice)?;
        print(*shape, choice.seed, &summary);
        failed += summary.found.len();
    }
    match failed {
        0 => Ok(()),
        failed => Err(format!("{failed} differences are not intended")),
    }
}

/// Where there are several kinds of clusters, one broker gets a quarter of the time: it is faster than three.
fn share(time: Duration, shape: Shape, shapes: usize) -> Duration {
    match (shapes, shape) {
        (1, _) => time,
        (_, Shape::One) => time / 4,
        _ => time * 3 / 8,
    }
}

fn print(shape: Shape, seed: u64, summary: &Summary) {
    println!(
        "brokers {}, from seed {seed}: {} sequences, {} requests, {} kinds of differences that are not intended",
        shape.name(),
        summary.sequences,
        summary.requests,
        summary.found.len()
    );
    for (reason, times) in &summary.intended {
        println!("  intended, {times} times: {reason}");
    }
}

fn choose(arguments: &[String]) -> Result<(Choice, Vec<Shape>), String> {
    let mut choice = Choice {
        seed: 1,
        steps: None,
        time: None,
        shape: Shape::One,
    };
    let mut shapes = Vec::new();
    let mut words = arguments.iter();
    while let Some(word) = words.next() {
        let value = words.next().ok_or(USAGE)?;
        let number = || value.parse::<u64>().map_err(|_| USAGE.to_owned());
        match word.as_str() {
            "--seed" => choice.seed = number()?,
            "--minutes" => choice.time = Some(Duration::from_secs(number()? * 60)),
            "--steps" => {
                let steps: Result<Vec<usize>, _> = value.split(',').map(str::parse).collect();
                choice.steps = Some(steps.map_err(|_| USAGE)?);
            }
            "--brokers" => {
                let shape = Shape::ALL.into_iter().find(|shape| shape.name() == value);
                shapes.push(shape.ok_or(USAGE)?);
            }
            _ => return Err(USAGE.to_owned()),
        }
    }
    if shapes.is_empty() {
        shapes = Shape::ALL.to_vec();
    }
    Ok((choice, shapes))
}
