//! Replacing the replicas of brokers that stay down.

use balancer_core::{Activity, ObstacleKind};
use scenarios::{ConfigSource, STORES};
use types::BrokerId;

use super::{
    assert_no_moves_for, assignments, balancer_status, cluster_default, create_assigned,
    fill_partitions, is_moving, is_replicated, kill, partitions, replicas_on, start, start_broker,
    wait_for_image,
};

const REPAIR: &str = "highwater.balancer.mode=repair\n";
const REPAIR_SOON: &str =
    "highwater.balancer.mode=repair\nhighwater.balancer.repair.after.ms=5000\n";
const VERY_SLOW: &str = "highwater.balancer.bytes.per.second=100\n";
const REQUEST: &str = "highwater.balancer.request";

#[test]
fn replicas_are_replaced_when_the_repair_delay_ends() {
    let sources = ConfigSource::for_broker_setting("highwater.balancer.repair.after.ms", "10000");
    for (store, source) in STORES.into_iter().zip(sources) {
        let properties = format!("{REPAIR}{}", source.properties_line());
        let mut fixture = start(store, (4, 4), &properties);
        fixture.apply(&source);
        create_assigned(&mut fixture, &[&[4, 1, 2], &[2, 4, 3]]);
        fill_partitions(&mut fixture);
        kill(&mut fixture, 4);
        assert_no_moves_for(&mut fixture, 9);
        fixture.run_for_ms(3000);
        let image = fixture.image();
        assert!(replicas_on(&image, 4) == 0 && is_replicated(&image, 3));
        assert!(image.broker(BrokerId(4)).is_some());
    }
}

#[test]
fn repair_is_cancelled_if_the_broker_returns_first() {
    for store in STORES {
        let mut fixture = start(store, (4, 4), &format!("{REPAIR_SOON}{VERY_SLOW}"));
        create_assigned(&mut fixture, &[&[1, 2, 4]]);
        fill_partitions(&mut fixture);
        kill(&mut fixture, 4);
        wait_for_image(&mut fixture, "a repair", is_moving);
        start_broker(&mut fixture, 4);
        wait_for_image(&mut fixture, "a cancellation", |image| !is_moving(image));
        assert_eq!(assignments(&fixture.image()), [[1, 2, 4]]);
    }
}

#[test]
fn move_to_dead_broker_gets_another_target() {
    for store in STORES {
        let mut fixture = start(store, (6, 6), &format!("{REPAIR_SOON}{VERY_SLOW}"));
        create_assigned(&mut fixture, &[&[1, 2, 3, 4]]);
        fill_partitions(&mut fixture);
        kill(&mut fixture, 4);
        wait_for_image(&mut fixture, "a repair", is_moving);
        let image = fixture.image();
        let target = partitions(&image)
            .next()
            .expect("a partition")
            .adding_replicas[0]
            .0;
        kill(&mut fixture, target);
        fixture.set_cluster_default("highwater.balancer.bytes.per.second", "1000000");
        wait_for_image(&mut fixture, "a repair", |image| is_replicated(image, 4));
    }
}

#[test]
fn repair_during_wide_outage_waits_for_request() {
    for store in STORES {
        let mut fixture = start(store, (7, 7), REPAIR_SOON);
        create_assigned(&mut fixture, &[&[1, 5, 6], &[2, 7, 3]]);
        for broker in 5..=7 {
            kill(&mut fixture, broker);
        }
        assert_no_moves_for(&mut fixture, 10);
        let status = balancer_status(&mut fixture);
        assert_eq!(status.activity, Activity::Blocked);
        assert!(
            status
                .obstacles
                .iter()
                .any(|it| it.kind == ObstacleKind::WideOutage)
        );
        fixture.set_cluster_default(REQUEST, "repair:5,6,7");
        wait_for_image(&mut fixture, "the end", |image| {
            cluster_default(image, REQUEST).is_none()
        });
        assert!(is_replicated(&fixture.image(), 3));
    }
}

#[test]
fn repair_request_covers_later_failure_only_if_it_is_repeated() {
    for store in STORES {
        let mut fixture = start(store, (6, 6), VERY_SLOW);
        create_assigned(&mut fixture, &[&[1, 2, 4], &[1, 2, 3]]);
        fill_partitions(&mut fixture);
        kill(&mut fixture, 4);
        fixture.set_cluster_default(REQUEST, "repair:4");
        wait_for_image(&mut fixture, "a repair", is_moving);
        kill(&mut fixture, 2);
        fixture.run_for_ms(5000);
        assert_eq!(assignments(&fixture.image())[1], [1, 2, 3]);
        fixture.set_cluster_default(REQUEST, "repair:2,4");
        wait_for_image(&mut fixture, "another repair", |image| {
            assignments(image)[1] != [1, 2, 3]
        });
    }
}
