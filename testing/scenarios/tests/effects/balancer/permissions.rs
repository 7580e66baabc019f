//! The permissions that changes of the balancer's settings require.

use protocol::ErrorCode;
use protocol::messages::alter_configs::{
    AlterConfigsRequest, AlterConfigsResource, AlterableConfig,
};
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};

use super::{STORES, cluster_default};
use crate::audit::start_permissive_cluster;
use crate::fixture::{BROKER_RESOURCE, Fixture};

const MODE: &str = "highwater.balancer.mode";
const DENIED: ErrorCode = ErrorCode::ClusterAuthorizationFailed;

/// Allows every operation on the cluster except `Alter`.
fn deny_alter(fixture: &mut Fixture) {
    let (all, alter, deny, allow) = (2, 7, 2, 3);
    let creation = |(operation, permission_type)| AclCreation {
        resource_type: 4,
        resource_name: "kafka-cluster".into(),
        resource_pattern_type: 3,
        principal: "User:*".into(),
        host: "*".into(),
        operation,
        permission_type,
    };
    let creations = [(all, allow), (alter, deny)].map(creation).to_vec();
    let response = fixture.send(3, &CreateAclsRequest { creations });
    assert!(response.results.iter().all(|it| it.error_code == 0));
    fixture.run_for_ms(1000);
}

#[test]
fn mode_drains_and_requests_require_alter_on_the_cluster() {
    for store in STORES {
        let mut fixture = start_permissive_cluster(store, 1);
        fixture.set_default(MODE, "repair");
        deny_alter(&mut fixture);
        for (key, value) in [
            (MODE, "full"),
            ("highwater.balancer.drain.brokers", "1"),
            ("highwater.balancer.request", "balance"),
        ] {
            let (error, message) = fixture.try_alter_config((BROKER_RESOURCE, ""), key, value);
            assert_eq!(error, DENIED.code(), "{key}: {message}");
        }
        fixture.set_default(MODE, "repair");
        fixture.set_default("highwater.balancer.bytes.per.second", "1000");

        // AlterConfigs removes the settings that it omits.
        let min_isr = AlterableConfig {
            name: "min.insync.replicas".into(),
            value: Some("1".into()),
        };
        let request = AlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type: BROKER_RESOURCE,
                resource_name: "".into(),
                configs: vec![min_isr],
            }],
            validate_only: false,
        };
        let response = fixture.send(2, &request).responses.remove(0);
        assert_eq!(response.error_code, DENIED.code(), "{response:?}");
        let mode = cluster_default(&fixture.committed(), MODE);
        assert_eq!(mode.as_deref(), Some("repair"));
    }
}
