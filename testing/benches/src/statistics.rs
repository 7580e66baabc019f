//! Summary statistics and their formatting.

/// Returns the median, or `None` if `values` is empty.
pub(crate) fn median(values: &[f64]) -> Option<f64> {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    let upper = *sorted.get(sorted.len() / 2)?;
    let lower = *sorted.get(sorted.len().saturating_sub(1) / 2)?;
    Some(f64::midpoint(lower, upper))
}

/// Returns the nearest-rank percentile, or `None` if `values` is empty.
pub(crate) fn percentile(values: &[f64], percent: usize) -> Option<f64> {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    let rank = (sorted.len() * percent).div_ceil(100);
    sorted.get(rank.saturating_sub(1)).copied()
}

pub(crate) fn min_and_max(values: &[f64]) -> Option<(f64, f64)> {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    Some((*sorted.first()?, *sorted.last()?))
}

/// Formats the values as `median (min to max)`.
pub(crate) fn format_summary(values: &[f64], digits: usize) -> String {
    match (median(values), min_and_max(values)) {
        (Some(middle), Some((smallest, largest))) => {
            format!("{middle:.digits$} ({smallest:.digits$} to {largest:.digits$})")
        }
        _ => "–".to_owned(),
    }
}

/// Divides the values pairwise, skipping pairs whose divisor is not positive.
pub(crate) fn ratios(dividends: &[f64], divisors: &[f64]) -> Vec<f64> {
    dividends
        .iter()
        .zip(divisors)
        .filter(|(_, divisor)| **divisor > 0.0)
        .map(|(dividend, divisor)| dividend / divisor)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentile_uses_nearest_rank() {
        let values: Vec<f64> = (1..=200).rev().map(f64::from).collect();
        assert_eq!(percentile(&values, 99), Some(198.0));
        assert_eq!(percentile(&[1.0, 2.0], 99), Some(2.0));
        assert_eq!(percentile(&[], 99), None);
    }

    #[test]
    fn median_summary_and_ratios_match_known_values() {
        assert_eq!(median(&[]), None);
        assert_eq!(median(&[3.0, 1.0, 2.0]), Some(2.0));
        assert_eq!(median(&[4.0, 1.0, 2.0, 3.0]), Some(2.5));
        assert_eq!(format_summary(&[3.0, 1.0, 2.0], 1), "2.0 (1.0 to 3.0)");
        assert_eq!(ratios(&[2.0, 3.0], &[1.0, 0.0]), [2.0]);
    }
}
