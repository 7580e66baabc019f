//! Writes the Prometheus text format, version 0.0.4: for each metric family, `HELP` and `TYPE`
//! lines followed by its samples.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::Write as _;

use crate::table::{Kind, Metric};

/// Builds the response to a scrape. Samples can be added in any order.
#[derive(Debug, Default)]
pub struct Exposition {
    /// The text of each family, in the order of their first samples.
    families: Vec<String>,
    /// The index in `families` of each metric.
    indexes: BTreeMap<&'static str, usize>,
}

/// The value of a sample.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Number {
    Integer(i128),
    Float(f64),
}

impl Exposition {
    /// Adds a sample without labels. For a metric that has labels, this is the total over all label
    /// values.
    pub fn value(&mut self, metric: &'static Metric, value: impl Into<Number>) {
        self.labelled(metric, &[], value);
    }

    /// Adds a sample. Label values must be in the order given in the metric table.
    ///
    /// # Panics
    /// If the number of labels is wrong.
    pub fn labelled(&mut self, metric: &'static Metric, labels: &[&str], value: impl Into<Number>) {
        let has_valid_labels = labels.is_empty() || labels.len() == metric.labels.len();
        assert!(
            has_valid_labels,
            "wrong number of labels for {}",
            metric.name
        );
        let family = *self.indexes.entry(metric.name).or_insert_with(|| {
            self.families.push(family_header(metric));
            self.families.len() - 1
        });
        let text = &mut self.families[family];
        text.push_str(metric.name);
        let pairs = metric.labels.iter().zip(labels);
        for (index, (label, value)) in pairs.enumerate() {
            let before = if index == 0 { '{' } else { ',' };
            // Writing to a `String` cannot fail.
            let _ = write!(text, "{before}{label}=\"{}\"", escape_label_value(value));
        }
        let end = if labels.is_empty() { "" } else { "}" };
        let _ = match value.into() {
            Number::Integer(value) => writeln!(text, "{end} {value}"),
            Number::Float(f64::INFINITY) => writeln!(text, "{end} +Inf"),
            Number::Float(value) => writeln!(text, "{end} {value}"),
        };
    }

    #[must_use]
    pub fn finish(self) -> String {
        self.families.into_iter().collect()
    }
}

fn family_header(metric: &Metric) -> String {
    let help = metric.help.replace('\\', "\\\\").replace('\n', "\\n");
    let kind = match metric.kind {
        Kind::Counter => "counter",
        Kind::Gauge => "gauge",
    };
    format!("# HELP {0} {help}\n# TYPE {0} {kind}\n", metric.name)
}

fn escape_label_value(value: &str) -> Cow<'_, str> {
    if !value.contains(['\\', '"', '\n']) {
        return Cow::Borrowed(value);
    }
    value
        .replace('\\', "\\\\")
        .replace('"', "\\\"")
        .replace('\n', "\\n")
        .into()
}

macro_rules! from_integers {
    ($($type:ty),*) => {
        $(impl From<$type> for Number {
            fn from(value: $type) -> Self {
                Self::Integer(value.into())
            }
        })*
    };
}

from_integers!(u64, i64, u32, i32);

impl From<usize> for Number {
    fn from(value: usize) -> Self {
        Self::Integer(value as i128)
    }
}

impl From<bool> for Number {
    fn from(value: bool) -> Self {
        Self::Integer(value.into())
    }
}

impl From<f64> for Number {
    fn from(value: f64) -> Self {
        Self::Float(value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metric;

    #[test]
    fn family_header_is_written_once_before_its_samples() {
        let mut text = Exposition::default();
        text.value(&metric::OFFLINE_REPLICAS, 2_usize);
        text.labelled(&metric::REQUESTS, &["Produce"], 7_u64);
        text.labelled(&metric::REQUESTS, &["a\"b\\c\n"], 1.5);
        let text = text.finish();
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines.len(), 7);
        assert!(lines[0].starts_with("# HELP kafka_server_replicamanager_offlinereplicacount "));
        assert_eq!(
            lines[1],
            "# TYPE kafka_server_replicamanager_offlinereplicacount gauge"
        );
        assert_eq!(
            lines[2],
            "kafka_server_replicamanager_offlinereplicacount 2"
        );
        assert_eq!(
            lines[4],
            "# TYPE kafka_network_requestmetrics_requests_total counter"
        );
        assert_eq!(
            lines[5],
            "kafka_network_requestmetrics_requests_total{request=\"Produce\"} 7"
        );
        assert_eq!(
            lines[6],
            "kafka_network_requestmetrics_requests_total{request=\"a\\\"b\\\\c\\n\"} 1.5"
        );
    }

    #[test]
    fn interleaved_samples_are_grouped_by_family() {
        let (first, second) = (&metric::PRODUCE_RATE, &metric::FETCH_RATE);
        let render = |samples: [(&'static Metric, &str); 3]| {
            let mut text = Exposition::default();
            for (metric, client) in samples {
                text.labelled(metric, &["", client], 1);
            }
            text.finish()
        };
        assert_eq!(
            render([(first, "a"), (second, "a"), (first, "b")]),
            render([(first, "a"), (first, "b"), (second, "a")])
        );
    }
}
