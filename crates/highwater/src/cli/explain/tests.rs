//! Tests the output for given partition states.

use views::explain::fixtures::{log, snapshot_with_logs, with_problem};

use super::*;

/// A truncation as a broker reports it.
const LOSS_LINE: &str = "at.ms=1000 partition=orders-3 topic.id=AAAAAAAAAAAAAAAAAAAAAQ leader=2 \
                         leader.epoch=7 first.offset=50 last.offset=99 committed.below=90 \
                         records=50 bytes=3400 first.timestamp=0 last.timestamp=999 \
                         unclean.election=true";

#[test]
fn text_output_has_all_sections_in_order() {
    let mut behind = log(&[5, 5]);
    behind.high_watermark = Some(2);
    let mut leader = log(&[5, 5, 7]);
    leader.high_watermark = Some(3);
    let facts = snapshot_with_logs(2, &[2], [Some(behind), Some(leader), None]);
    let output = as_text(&PartitionExplanation::new(&facts));
    assert_eq!(
        output,
        "orders-3: under min ISR\n\
         leader 2, epoch 7, in sync 2; min.insync.replicas=2, \
         unclean.leader.election.enable=false\n\n\
         BROKER  ROLE         STATE           START  END  LAG  COMMITTED  EPOCH  SIZE\n\
         1       out of sync  live            0      2    1    2          5      200 bytes\n\
         2       leader       live            0      3    0    3          7      300 bytes\n\
         3       out of sync  fenced, silent  -      -    -    -          -      -\n\n\
         reasons\n  Writes with acks=all are refused: only replica 2 is in sync, \
         min.insync.replicas=2 asks for 2.\n  Replica 1 is not in sync: it is 1 record behind, at \
         offset 2 of 3; it joins again when it has caught up.\n  Replica 3 is not in sync: fenced, \
         and its address does not answer: nobody listens there.\n\n\
         possible leaders\n  broker 2 is the leader\n  broker 1 requires an unclean election: \
         offsets 2 to 2 of broker 2 would be lost (1 record, about 100 bytes, all committed), with \
         timestamps up to 1970-01-01T00:00:00.000Z\n  broker 3 is down and may lack records: the \
         number of lost records is unknown\n\n\
         what to do\n  Bring broker 3 back: it follows and rejoins without further ado. Of one \
         that is gone for good, move the replicas: `highwater topic reassign orders-3 --brokers \
         …`.\n"
    );
    let value = views::to_json(&PartitionExplanation::new(&facts));
    assert_eq!(value["candidates"][1]["loss"]["records"], 1);
    assert_eq!(
        value["replicas"][2]["log_end_offset"],
        serde_json::Value::Null
    );
}

#[test]
fn offline_replica_of_empty_partition_loses_nothing() {
    let text_for = |epochs: &[i32]| {
        let facts = snapshot_with_logs(1, &[1, 2], [Some(log(epochs)), Some(log(epochs)), None]);
        as_text(&PartitionExplanation::new(&facts))
    };
    let empty = text_for(&[]);
    assert!(
        empty.contains("broker 3 is down; the partition is empty, so no records would be lost"),
        "{empty}"
    );
    assert!(text_for(&[5]).contains("broker 3 is down and may lack records"));
}

#[test]
fn recorded_losses_are_listed_newest_first() {
    let with = |lines: &str| {
        let mut log = log(&[5, 7]);
        log.losses = client::Loss::parse_all(lines);
        Some(log)
    };
    let earlier = LOSS_LINE.replace("leader.epoch=7", "leader.epoch=6");
    let unexplained = LOSS_LINE
        .replace("committed.below=90", "committed.below=100")
        .replace("at.ms=1000", "at.ms=2000")
        .replace("election=true", "election=false");
    let logs = [
        with(&format!("{earlier}\n{LOSS_LINE}")),
        with(""),
        with(&unexplained),
    ];
    let facts = snapshot_with_logs(1, &[1, 2, 3], logs);
    let output = as_text(&PartitionExplanation::new(&facts));
    let (_, output) = output
        .split_once("lost records\n")
        .expect("a section on lost records");
    assert_eq!(
        output,
        "  offsets 50 to 99 of broker 3 (50 records, 3.4 KB, all committed), with timestamps \
         1970-01-01T00:00:00.000Z to 1970-01-01T00:00:00.999Z: broker 2 became leader without \
         them in epoch 7, without a known unclean election; truncated at \
         1970-01-01T00:00:02.000Z\n  offsets 50 to 99 of broker 1 (50 records, 3.4 KB, 40 known \
         to be committed), with timestamps 1970-01-01T00:00:00.000Z to 1970-01-01T00:00:00.999Z: \
         broker 2 became leader without them in epoch 7, after an unclean election; truncated at \
         1970-01-01T00:00:01.000Z\n  offsets 50 to 99 of broker 1 (50 records, 3.4 KB, 40 known \
         to be committed), with timestamps 1970-01-01T00:00:00.000Z to 1970-01-01T00:00:00.999Z: \
         broker 2 became leader without them in epoch 6, after an unclean election; truncated at \
         1970-01-01T00:00:01.000Z\n"
    );
    let value = views::to_json(&PartitionExplanation::new(&facts));
    assert_eq!(value["lost"][1]["committed"], 40);
    assert_eq!(value["lost"][2]["leader_epoch"], 6);
}

#[test]
fn replica_taken_offline_by_its_broker_is_not_reported_as_disk_or_broker_failure() {
    // Older brokers take a replica offline without reporting why.
    for problem in ["3 disk_full its disk is full", ""] {
        let mut facts = with_problem(2, &[2, 3], problem);
        facts.state.offline = vec![1];
        let text = as_text(&PartitionExplanation::new(&facts));
        assert!(text.starts_with("orders-3: under-replicated"), "{text}");
        assert!(text.contains("its broker has withdrawn it"), "{text}");
        assert_eq!(text.contains("its disk is full"), !problem.is_empty());
        for unexpected in ["directory is offline", "is down", "Bring broker"] {
            assert!(!text.contains(unexpected), "{text}");
        }
    }
}
