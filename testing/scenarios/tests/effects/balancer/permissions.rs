//! The permissions that changes of the balancer's settings require.

use protocol::ErrorCode;
use scenarios::{
    ACL_CLUSTER, ALTER, BROKER_RESOURCE, STORES, allow_all_except, replace_configs_request,
};

use super::cluster_default;
use crate::audit::start_permissive_cluster;

const MODE: &str = "highwater.balancer.mode";
const DENIED: ErrorCode = ErrorCode::ClusterAuthorizationFailed;

#[test]
fn mode_drains_and_requests_require_alter_on_the_cluster() {
    for store in STORES {
        let mut fixture = start_permissive_cluster(store, 1);
        fixture.set_cluster_default(MODE, "repair");
        fixture.create_acls(allow_all_except(ACL_CLUSTER, ALTER));
        fixture.run_for_ms(1000);
        for (key, value) in [
            (MODE, "full"),
            ("highwater.balancer.drain.brokers", "1"),
            ("highwater.balancer.request", "balance"),
        ] {
            let (error, message) = fixture.try_alter_config((BROKER_RESOURCE, ""), key, value);
            assert_eq!(error, DENIED.code(), "{key}: {message}");
        }
        fixture.set_cluster_default(MODE, "repair");
        fixture.set_cluster_default("highwater.balancer.bytes.per.second", "1000");

        // AlterConfigs removes the settings that it omits.
        let request =
            replace_configs_request((BROKER_RESOURCE, ""), &[("min.insync.replicas", "1")]);
        let response = fixture.send(2, &request).responses.remove(0);
        assert_eq!(response.error_code, DENIED.code(), "{response:?}");
        let mode = cluster_default(&fixture.image(), MODE);
        assert_eq!(mode.as_deref(), Some("repair"));
    }
}
