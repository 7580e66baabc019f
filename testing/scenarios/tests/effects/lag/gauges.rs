//! The lag metrics of a coordinator.

use environment_sim::Crash;
use protocol::messages::delete_groups::DeleteGroupsRequest;

use super::*;

/// Returns the number of DescribeConfigs requests in the metrics of a broker.
fn count_queries(text: &str) -> u64 {
    let series = "kafka_network_requestmetrics_requests_total{request=\"DescribeConfigs\"} ";
    let value = text.lines().find_map(|line| line.strip_prefix(series));
    value.map_or(0, |value| value.parse().expect("a number"))
}

#[test]
fn gauges_describe_shrinking_backlog() {
    let mut fixture = start_cluster(Layout::Separate(2), "", &[("retention.ms", "3600000")]);
    let coordinator = find_coordinator(&mut fixture);
    for _ in 0..4 {
        write_records(&mut fixture, 500);
    }
    // Ten records per second are produced and twenty are consumed.
    for second in 1..=70 {
        write_records(&mut fixture, 10);
        commit(&mut fixture, coordinator, (GROUP, TOPIC), second * 20);
        if second == 70 {
            assert_eq!(gauge(&fixture.scrape(coordinator), "lag_records"), None);
        }
        fixture.run_for_ms(1000);
    }
    fixture.run_for_ms(500);
    let text = fixture.scrape(coordinator);
    assert_eq!(gauge(&text, "lag_records"), Some(1300.0));
    assert_near(gauge(&text, "lag_seconds"), 71.0, 3.0);
    assert_near(gauge(&text, "consumed_records_per_second"), 20.0, 1.0);
    assert_near(gauge(&text, "produced_records_per_second"), 10.0, 1.0);
    assert_near(gauge(&text, "catch_up_seconds"), 130.0, 10.0);
    assert_near(gauge(&text, "retention_remaining_seconds"), 3600.0, 3.0);
    assert_eq!(gauge(&text, "lost_records"), Some(0.0));
    assert_eq!(gauge(&text, "lag_unknown_partitions"), None);

    fixture.run_for_ms(80_000);
    let text = fixture.scrape(coordinator);
    assert_eq!(gauge(&text, "catch_up_seconds"), Some(f64::INFINITY));
}

#[test]
fn records_deleted_by_retention_are_reported_as_lost() {
    let configs = [("retention.ms", "10000")];
    let properties = "log.retention.check.interval.ms=1000\n";
    let mut fixture = start_cluster(Layout::Combined(1), properties, &configs);
    let coordinator = find_coordinator(&mut fixture);
    write_records(&mut fixture, 10);
    commit(&mut fixture, coordinator, (GROUP, TOPIC), 4);
    fixture.run_for_ms(40_000);
    let text = scrape_after_refresh(&mut fixture, coordinator);
    assert_eq!(gauge(&text, "lost_records"), Some(6.0));
    assert_eq!(gauge(&text, "retention_remaining_seconds"), None);
}

#[test]
fn leaders_are_asked_only_while_metrics_are_read() {
    let mut fixture = start_cluster(Layout::Separate(2), "", &[]);
    let coordinator = find_coordinator(&mut fixture);
    let leader = 3 - coordinator;
    fixture.first_broker = leader;
    fixture.create_topic("remote", 1, &[]);
    fixture.run_for_ms(1000);
    commit(&mut fixture, coordinator, (GROUP, "remote"), 0);
    fixture.run_for_ms(60_000);
    assert_eq!(count_queries(&fixture.scrape(leader)), 0);
    for _ in 0..58 {
        fixture.scrape(coordinator);
        fixture.run_for_ms(1000);
    }
    assert_eq!(count_queries(&fixture.scrape(leader)), 4);
    fixture.run_for_ms(310_000);
    let total = count_queries(&fixture.scrape(leader));
    fixture.run_for_ms(60_000);
    assert_eq!(count_queries(&fixture.scrape(leader)), total);
    assert!(!fixture.scrape(coordinator).contains("highwater_group_"));
}

#[test]
fn unreachable_leader_makes_lag_unknown_until_it_returns() {
    let mut fixture = start_cluster(Layout::Separate(2), "", &[]);
    let coordinator = find_coordinator(&mut fixture);
    let leader = 3 - coordinator;
    fixture.first_broker = leader;
    fixture.create_topic("remote", 1, &[]);
    fixture.run_for_ms(1000);
    for topic in [TOPIC, "remote"] {
        commit(&mut fixture, coordinator, (GROUP, topic), 0);
    }
    let known = "lag_records{group=\"billing\",topic=\"remote\"} 0\n";
    let unknown = "lag_unknown_partitions{group=\"billing\",topic=\"remote\"} 1\n";
    assert!(scrape_after_refresh(&mut fixture, coordinator).contains(known));

    fixture.cluster.crash(leader, Crash::Machine);
    fixture.run_for_ms(40_000);
    let text = fixture.scrape(coordinator);
    assert!(text.contains(unknown) && !text.contains(known), "{text}");
    assert_eq!(gauge(&text, "lag_records"), Some(0.0));

    fixture.start_node(leader);
    fixture.run_for_ms(40_000);
    let text = fixture.scrape(coordinator);
    assert!(text.contains(known) && !text.contains(unknown), "{text}");
}

#[test]
fn series_move_with_coordinator() {
    let mut fixture = start_cluster(Layout::Separate(2), "", &[]);
    let coordinator = find_coordinator(&mut fixture);
    let other = 3 - coordinator;
    write_records(&mut fixture, 10);
    commit(&mut fixture, coordinator, (GROUP, TOPIC), 4);
    let lags = |fixture: &mut Fixture| {
        [coordinator, other].map(|it| gauge(&scrape_after_refresh(fixture, it), "lag_records"))
    };
    assert_eq!(lags(&mut fixture), [Some(6.0), None]);

    for peer in [0, other] {
        fixture.disconnect(coordinator, peer);
    }
    fixture.run_for_ms(30_000);
    fixture.heal();
    fixture.run_for_ms(20_000);
    assert_eq!(lags(&mut fixture), [None, Some(6.0)]);
}

#[test]
fn group_id_is_escaped_and_disappears_after_deletion() {
    let mut fixture = start_cluster(Layout::Combined(1), "", &[]);
    let coordinator = find_coordinator(&mut fixture);
    let group = "a\"} 1\nb\\";
    commit(&mut fixture, coordinator, (group, TOPIC), 0);
    let text = scrape_after_refresh(&mut fixture, coordinator);
    assert!(text.contains(r#"lag_records{group="a\"} 1\nb\\",topic="orders"} 0"#));
    let request = DeleteGroupsRequest {
        groups_names: vec![group.into()],
    };
    assert_eq!(fixture.send(2, &request).results[0].error_code, 0);
    assert!(!scrape_after_refresh(&mut fixture, coordinator).contains("{group="));
}
