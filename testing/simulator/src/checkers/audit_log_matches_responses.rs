//! The audit log agrees with the responses that clients received.
//!
//! A node records a decision before it responds, so a denial or a change has to be recorded
//! between the request and its response. The converse does not hold: responses get lost, and a
//! delayed request can take effect long after its client has given up. An event is therefore wrong
//! only if no request could have caused it.
//!
//! Events are captured where they are emitted, so the rate limit and the queue of the real log
//! file play no part.

use std::collections::BTreeSet;
use std::ops::Range;

use authorizer_core::Resource;
use protocol::ApiKey;
use types::ControllerEpoch;

use super::ClusterView;
use crate::audit_log::{AuditEvent, AuditSubject, AuditedRequest, RequestOutcome, next_sequence};
use crate::clients::{CLIENT_PRINCIPAL, PROTECTED_TOPIC};

/// The principal of both clients and nodes in plans without authentication.
const ANONYMOUS: &str = "User:ANONYMOUS";

/// The APIs that clients call on the ACL-protected topic. No other request should be denied.
const DENIABLE_APIS: [ApiKey; 4] = [
    ApiKey::Produce,
    ApiKey::Metadata,
    ApiKey::IncrementalAlterConfigs,
    ApiKey::CreatePartitions,
];

/// Compares the audit events of a history with the requests of its clients.
#[derive(Debug)]
pub(crate) struct AuditChecker {
    client_principal: &'static str,
    /// The epoch of the active controller at the latest observation, or `None` unless exactly one
    /// was active.
    current_epoch: Option<ControllerEpoch>,
    /// Ranges of sequence numbers without a controller failover.
    stable_periods: Vec<Range<u64>>,
}

impl AuditChecker {
    pub(crate) fn with_authentication() -> Self {
        Self {
            client_principal: CLIENT_PRINCIPAL,
            current_epoch: None,
            stable_periods: Vec::new(),
        }
    }

    pub(crate) fn without_authentication() -> Self {
        Self {
            client_principal: ANONYMOUS,
            ..Self::with_authentication()
        }
    }

    /// Tracks the periods in which exactly one controller is active, in the newest epoch.
    pub(crate) fn observe_controllers(&mut self, view: &ClusterView<'_>) {
        let epochs = view.nodes.iter().filter_map(|node| node.quorum_leader);
        let newest = epochs.map(|(epoch, _)| epoch).max();
        let mut active = view.nodes.iter().filter(|node| node.is_active);
        let epoch = match (active.next(), active.next()) {
            (Some(only), None) => only.quorum_leader.map(|(epoch, _)| epoch),
            _ => None,
        };
        let epoch = epoch.filter(|_| epoch == newest);
        if epoch.is_some() {
            let now = next_sequence();
            match self.stable_periods.last_mut() {
                Some(period) if epoch == self.current_epoch => period.end = now,
                _ => self.stable_periods.push(now..now),
            }
        }
        self.current_epoch = epoch;
    }

    /// Returns the violations. `requests` must be in the order of their completion.
    pub(crate) fn check(&self, events: &[AuditEvent], requests: &[AuditedRequest]) -> Vec<String> {
        let (by_clients, by_nodes): (Vec<_>, Vec<_>) = events
            .iter()
            .partition(|event| event.field("principal") == self.client_principal);
        let mut violations = missing_events(&by_clients, requests);
        violations.extend(self.missing_acl_creations(&by_clients, requests));
        violations.extend(rejected_changes(&by_clients, requests));
        let unexpected = by_clients
            .into_iter()
            .filter(|event| !self.may_be_denied(event));
        let denials = by_nodes.into_iter().chain(unexpected);
        let denials = denials.filter(|event| event.field("event") == "denied");
        violations.extend(
            denials
                .map(|event| format!("audit log: a permitted request was denied: {}", event.line)),
        );
        violations
    }

    /// Returns whether the denial in this event is expected under the plan.
    fn may_be_denied(&self, event: &AuditEvent) -> bool {
        let is_deniable = |api: &ApiKey| api.name() == event.field("request");
        let is_for_guarded_topic =
            event.field("resource") == Resource::topic(PROTECTED_TOPIC).to_string();
        // Without authentication, nodes are not super users, so a controller denies their requests
        // until it has loaded the ACLs, even with `allow.everyone.if.no.acl.found`.
        let lacked_acls = self.client_principal == ANONYMOUS
            && event.field("resource") == Resource::CLUSTER.to_string()
            && event
                .field("rule")
                .contains("allow.everyone.if.no.acl.found");
        (is_for_guarded_topic && DENIABLE_APIS.iter().any(is_deniable)) || lacked_acls
    }

    /// Returns a violation for each successful `CreateAcls` request without an audit event.
    ///
    /// `CreateAcls` also succeeds if the ACL already exists, so the event may belong to any attempt
    /// since the ACL was last deleted. After a controller failover the event may be missing: a
    /// controller can crash between writing a change and logging it, and a deposed controller can
    /// respond from stale metadata.
    fn missing_acl_creations(
        &self,
        events: &[&AuditEvent],
        requests: &[AuditedRequest],
    ) -> Vec<String> {
        let is_missing = |request: &&AuditedRequest| {
            let period = last_known_absence(request, requests)..request.period.end;
            let mut stable_periods = self.stable_periods.iter();
            stable_periods.any(|stable| stable.start < period.start && period.end < stable.end)
                && !events.iter().any(|event| {
                    period.contains(&event.sequence) && describes_change(event, &request.subject)
                })
        };
        requests
            .iter()
            .filter(|request| request.subject.api == ApiKey::CreateAcls)
            .filter(|request| request.conclusion == RequestOutcome::Succeeded)
            .filter(is_missing)
            .map(|request| format!("audit log: no event for a created ACL: {request:?}"))
            .collect()
    }
}

/// Returns a sequence number at which the ACL of `creation` did not exist yet: the start of its
/// last confirmed deletion, or else of the first attempt to create it.
fn last_known_absence(creation: &AuditedRequest, requests: &[AuditedRequest]) -> u64 {
    let attempts = requests.iter().filter(|it| it.subject == creation.subject);
    let first_attempt = attempts.map(|it| it.period.start).min();
    let deletions = requests.iter().filter(|it| {
        it.subject.acl == creation.subject.acl
            && it.conclusion == RequestOutcome::Changed
            && it.period.end < creation.period.start
    });
    let starts = deletions.map(|it| it.period.start).chain(first_attempt);
    starts.max().unwrap_or(0)
}

/// Returns a violation for each authorization error or confirmed change that has no matching event.
///
/// Each request is matched with the earliest unused event in its period. Since requests are ordered
/// by completion, this finds a matching whenever one exists.
fn missing_events(events: &[&AuditEvent], requests: &[AuditedRequest]) -> Vec<String> {
    let mut used = BTreeSet::new();
    let mut violations = Vec::new();
    for request in requests {
        let (kind, describes): (_, fn(&AuditEvent, &AuditSubject) -> bool) =
            match request.conclusion {
                RequestOutcome::Denied => ("denied", describes_resource),
                RequestOutcome::Changed => ("changed", describes_change),
                RequestOutcome::Succeeded | RequestOutcome::Unknown => continue,
            };
        let first = events.partition_point(|event| event.sequence < request.period.start);
        let is_recorded = events[first..]
            .iter()
            .take_while(|event| event.sequence < request.period.end)
            .filter(|event| event.field("event") == kind && describes(event, &request.subject))
            .any(|event| used.insert(event.sequence));
        if !is_recorded {
            violations.push(format!("audit log: no `{kind}` event for {request:?}"));
        }
    }
    violations
}

/// Returns a violation for each logged change that no request could have caused, because all
/// matching requests were denied or were sent after the event. Also reports a topic creation or
/// deletion that is logged twice for one topic ID, because only one such request can succeed.
fn rejected_changes(events: &[&AuditEvent], requests: &[AuditedRequest]) -> Vec<String> {
    let mut topic_changes = BTreeSet::new();
    let mut violations = Vec::new();
    for event in events.iter().filter(|it| !it.field("action").is_empty()) {
        let mut causes = requests
            .iter()
            .filter(|request| describes_change(event, &request.subject))
            .peekable();
        // Changes that no administrator requested, such as internal topics, are not checked.
        let lacks_cause = causes.peek().is_some()
            && !causes.any(|it| {
                it.period.start < event.sequence && it.conclusion != RequestOutcome::Denied
            });
        let topic_id = event.field("topic_id");
        let is_repeated = event.field("event") == "changed"
            && !topic_id.is_empty()
            && !topic_changes.insert((event.field("action"), topic_id));
        if lacks_cause || is_repeated {
            violations.push(format!(
                "audit log: a rejected change was recorded: {}",
                event.line
            ));
        }
    }
    violations
}

fn describes_resource(event: &AuditEvent, subject: &AuditSubject) -> bool {
    event.field("request") == subject.api.name() && event.field("resource") == subject.resource
}

/// Returns whether the event logs a change to `subject`, either confirmed or unconfirmed.
fn describes_change(event: &AuditEvent, subject: &AuditSubject) -> bool {
    subject.action == Some(event.field("action"))
        && describes_resource(event, subject)
        && subject.acl.is_none_or(|acl| {
            event.field("acl_principal") == acl.principal
                && event.field("permission") == acl.permission.name()
        })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::clients::Acl;
    use RequestOutcome::{Changed, Denied, Succeeded, Unknown};

    fn on_guarded_topic(api: ApiKey, action: Option<&'static str>) -> AuditSubject {
        AuditSubject::new(api, Resource::topic(PROTECTED_TOPIC), action)
    }

    fn request(
        subject: &AuditSubject,
        period: Range<u64>,
        conclusion: RequestOutcome,
    ) -> AuditedRequest {
        AuditedRequest {
            subject: subject.clone(),
            period,
            conclusion,
        }
    }

    fn event(subject: &AuditSubject, sequence: u64, kind: &str) -> AuditEvent {
        let line = json!({
            "event": kind,
            "principal": CLIENT_PRINCIPAL,
            "request": subject.api.name(),
            "resource": subject.resource,
            "action": subject.action.filter(|_| kind != "denied"),
            "acl_principal": subject.acl.map(|acl| acl.principal),
            "permission": subject.acl.map(|acl| acl.permission.name()),
        });
        AuditEvent { sequence, line }
    }

    /// Counts the violations in a history whose controller is stable until sequence number 100.
    fn count_violations(events: &[AuditEvent], requests: &[AuditedRequest]) -> usize {
        let mut checker = AuditChecker::with_authentication();
        checker.stable_periods.push(0..100);
        checker.check(events, requests).len()
    }

    #[test]
    fn each_denial_must_be_logged_before_its_response() {
        let write = on_guarded_topic(ApiKey::Produce, None);
        let requests = [request(&write, 3..6, Denied), request(&write, 1..9, Denied)];
        let denials = |sequences: [u64; 2]| sequences.map(|it| event(&write, it, "denied"));
        assert_eq!(count_violations(&denials([2, 4]), &requests), 0);
        assert_eq!(count_violations(&denials([4, 10]), &requests), 1);
        assert_eq!(count_violations(&denials([2, 4]), &[]), 0, "lost responses");
    }

    #[test]
    fn logging_a_change_for_a_denied_request_is_a_violation() {
        let grow = on_guarded_topic(ApiKey::CreatePartitions, Some("create_partitions"));
        let events = [event(&grow, 2, "denied"), event(&grow, 20, "changed")];
        assert_eq!(
            count_violations(&events, &[request(&grow, 1..3, Denied)]),
            1
        );
        assert_eq!(
            count_violations(&events, &[request(&grow, 1..3, Unknown)]),
            0
        );
        assert_eq!(
            count_violations(&events, &[request(&grow, 19..21, Changed)]),
            0
        );
        assert_eq!(count_violations(&[], &[request(&grow, 19..21, Changed)]), 1);
    }

    #[test]
    fn repeated_topic_creation_is_reported() {
        let create = on_guarded_topic(ApiKey::CreateTopics, Some("create_topic"));
        let mut events = [2, 5].map(|it| event(&create, it, "changed"));
        for event in &mut events {
            event.line["topic_id"] = "1ov3I1WRSMWfVyYwB_sGXw".into();
        }
        let requests = [
            request(&create, 1..3, Changed),
            request(&create, 4..6, Unknown),
        ];
        assert_eq!(count_violations(&events, &requests), 1);
    }

    #[test]
    fn recreating_an_acl_must_be_logged_again_unless_controller_failed_over() {
        let create = AuditSubject::for_acl(ApiKey::CreateAcls, "create_acl", Acl::ALLOW_WRITE);
        let delete = AuditSubject::for_acl(ApiKey::DeleteAcls, "delete_acl", Acl::ALLOW_WRITE);
        let events = [
            event(&create, 2, "change_unconfirmed"),
            event(&delete, 11, "changed"),
        ];
        let mut requests = vec![
            request(&create, 1..3, Unknown),
            request(&create, 4..5, Succeeded),
            request(&delete, 10..12, Changed),
            request(&create, 90..110, Succeeded),
        ];
        assert_eq!(count_violations(&events, &requests), 0);
        requests[3].period = 20..22;
        assert_eq!(count_violations(&events, &requests), 1);
    }

    #[test]
    fn denial_of_node_request_is_reported() {
        let fetch = on_guarded_topic(ApiKey::Fetch, None);
        assert_eq!(count_violations(&[event(&fetch, 1, "denied")], &[]), 1);
        let mut denial = event(&on_guarded_topic(ApiKey::Metadata, None), 1, "denied");
        denial.line["principal"] = "User:broker".into();
        assert_eq!(count_violations(&[denial], &[]), 1);
    }
}
