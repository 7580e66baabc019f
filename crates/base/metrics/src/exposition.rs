//! Writes the Prometheus text format, version 0.0.4: for each metric family, `HELP` and `TYPE`
//! lines followed by its samples.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt::Write as _;

use crate::table::{Kind, Metric};

/// Builds the response to a scrape.
#[derive(Debug, Default)]
pub struct Exposition {
    text: String,
    /// The family whose samples are being written.
    current: Option<&'static str>,
    written_families: BTreeSet<&'static str>,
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
    /// If the number of labels is wrong, or the samples of a metric are not contiguous. Either
    /// would produce invalid output.
    pub fn labelled(&mut self, metric: &'static Metric, labels: &[&str], value: impl Into<Number>) {
        let has_valid_labels = labels.is_empty() || labels.len() == metric.labels.len();
        assert!(
            has_valid_labels,
            "wrong number of labels for {}",
            metric.name
        );
        if self.current != Some(metric.name) {
            let new = self.written_families.insert(metric.name);
            assert!(
                new,
                "the samples of {} must be written together",
                metric.name
            );
            self.current = Some(metric.name);
            self.write_family_header(metric);
        }
        self.text.push_str(metric.name);
        let pairs = metric.labels.iter().zip(labels);
        for (index, (label, value)) in pairs.enumerate() {
            let before = if index == 0 { '{' } else { ',' };
            // Writing to a `String` cannot fail.
            let _ = write!(
                self.text,
                "{before}{label}=\"{}\"",
                escape_label_value(value)
            );
        }
        let end = if labels.is_empty() { "" } else { "}" };
        let _ = match value.into() {
            Number::Integer(value) => writeln!(self.text, "{end} {value}"),
            Number::Float(f64::INFINITY) => writeln!(self.text, "{end} +Inf"),
            Number::Float(value) => writeln!(self.text, "{end} {value}"),
        };
    }

    #[must_use]
    pub fn finish(self) -> String {
        self.text
    }

    fn write_family_header(&mut self, metric: &Metric) {
        let help = metric.help.replace('\\', "\\\\").replace('\n', "\\n");
        let kind = match metric.kind {
            Kind::Counter => "counter",
            Kind::Gauge => "gauge",
        };
        // Writing to a `String` cannot fail.
        let _ = write!(
            self.text,
            "# HELP {0} {help}\n# TYPE {0} {kind}\n",
            metric.name
        );
    }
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
    #[should_panic(expected = "written together")]
    fn interleaving_samples_of_different_metrics_panics() {
        let mut text = Exposition::default();
        text.value(&metric::OFFLINE_REPLICAS, 1_u64);
        text.value(&metric::LEADERS, 1_u64);
        text.value(&metric::OFFLINE_REPLICAS, 1_u64);
    }
}
