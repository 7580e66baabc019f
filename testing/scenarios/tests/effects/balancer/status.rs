//! Failures of the status query.

use environment_sim::Crash;
use protocol::ErrorCode;
use scenarios::{STORES, Store};

use super::{balancer_status, query_status, start};
use crate::audit::start_permissive_cluster;
use crate::permissions::deny_test_client;

#[test]
fn status_requires_permission_to_describe_cluster_configs() {
    for store in STORES {
        let mut fixture = start_permissive_cluster(store, 1);
        assert_eq!(balancer_status(&mut fixture).mode, "advise");
        deny_test_client(&mut fixture);
        let result = query_status(&mut fixture);
        let denied = ErrorCode::ClusterAuthorizationFailed.code();
        assert_eq!((result.error_code, result.configs.len()), (denied, 0));
    }
}

#[test]
fn status_without_active_controller_is_retriable_error() {
    let mut fixture = start(Store::Kraft, (3, 3), "");
    for member in [1, 2] {
        fixture.cluster.crash(member, Crash::Process);
    }
    fixture.run_for_ms(3000);
    let result = query_status(&mut fixture);
    assert_eq!(result.error_code, ErrorCode::NotController.code());
}
