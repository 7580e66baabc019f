//! Reports broker certificates that expire soon.

use std::time::{SystemTime, UNIX_EPOCH};

use client::BrokerReports;

use crate::certificate::WARNING_DAYS;

const SECONDS_PER_DAY: u64 = 24 * 60 * 60;

/// Returns a finding for each responding broker whose certificate expires soon.
pub(super) fn findings(reports: &BrokerReports) -> Vec<String> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    let now = now.unwrap_or_default().as_secs();
    let findings = reports.iter().filter_map(|(broker, report)| {
        expiry_finding(*broker, report.as_ref().ok()?.certificate_expiry?, now)
    });
    findings.collect()
}

fn expiry_finding(broker: i32, expiry: u64, now: u64) -> Option<String> {
    let days = expiry.saturating_sub(now) / SECONDS_PER_DAY;
    (days < WARNING_DAYS).then(|| {
        format!(
            "expiring: the certificate of broker {broker} is valid for {days} more days; replace \
             the file in ssl.keystore.location"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificate_expiring_within_30_days_is_reported() {
        let now = 1_000 * SECONDS_PER_DAY;
        assert_eq!(
            expiry_finding(2, now + WARNING_DAYS * SECONDS_PER_DAY, now),
            None
        );
        let finding = expiry_finding(2, now + 12 * SECONDS_PER_DAY + 5, now).expect("soon");
        assert!(
            finding.contains("broker 2 is valid for 12 more days"),
            "{finding}"
        );
    }
}
