//! Names the records that a broker has outside its replicas, before it or a disk is retired.

use client::{ClientError, Cluster};

use crate::cli::output::print_warning;

/// Warns of the records that `broker` has set aside, and of its logs of unknown topics. They may
/// be the only copies, and no reassignment moves them.
pub(super) fn warn_about_kept_records(cluster: &mut Cluster, broker: i32) {
    match describe_kept_records(cluster, broker) {
        Ok(lines) => {
            for line in lines {
                print_warning(&format!(
                    "broker {broker} has records that do not move with its replicas, and may be \
                     the only copy: {line}. Save or delete them before you retire that disk"
                ));
            }
        }
        Err(error) => print_warning(&format!(
            "cannot check whether broker {broker} has set records aside: {error}. Run `highwater \
             storage strays list` there before you retire a disk"
        )),
    }
}

fn describe_kept_records(cluster: &mut Cluster, broker: i32) -> Result<Vec<String>, ClientError> {
    let members = cluster.registered_brokers()?;
    let Some(member) = members.iter().find(|it| it.broker.id == broker) else {
        return Ok(Vec::new());
    };
    let topics = cluster.describe_topics(None)?;
    let names = Vec::from_iter(topics.iter().map(|it| it.name.as_str()));
    let kept = cluster.kept_records(&member.broker, &names)?;
    let set_aside =
        (kept.set_aside.iter()).map(|it| format!("of {}, {}", it.partition, it.description));
    let unknown = (kept.unknown_logs.iter())
        .map(|path| format!("{path} belongs to a topic that the metadata lacks"));
    Ok(set_aside.chain(unknown).collect())
}
