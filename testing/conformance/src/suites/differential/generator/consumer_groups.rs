//! Generates sequences that exercise consumer groups (KIP-848).
//!
//! The sequences avoid everything that makes an assignment depend on chance: the `range` assignor
//! orders dynamic members by ID, so only static members let the coordinator generate theirs.

use super::groups::{list_request, random_number};
use super::{Random, random_partitions, random_send_step};
use crate::suites::differential::Topology;
use crate::suites::differential::context::{MISSING_TOPIC, TOPIC_COUNT};
use crate::suites::differential::spec::{
    ClassicJoin, ConsumerHeartbeat, DISJOINT_TOPICS_GROUP, EpochSpec, GroupRequest, Identity,
    MemberAction, MemberRef, OwnedPartitions, RegexSpec, RequestSpec, SHARED_TOPICS_GROUP,
    STABLE_TOPIC_PARTITIONS, Step,
};

const STEP_COUNT: usize = 80;
/// Number of the dynamic member that only uses the classic protocol.
const DYNAMIC_CLASSIC_MEMBER: u8 = 4;
/// Number of the static member that switches between the protocols.
const STATIC_CLASSIC_MEMBER: u8 = 1;

pub(super) fn generate_sequence(random: &mut Random, topology: Topology) -> Vec<Step> {
    let mut steps: Vec<Step> = (0..TOPIC_COUNT)
        .map(|topic| random_send_step(random, topology, create_topic(topic)))
        .collect();
    // A small group is often empty or left with only its classic member.
    let member_count = random.choose(&[2, 3, 4]);
    let classic_member = MemberRef {
        group: SHARED_TOPICS_GROUP,
        index: random.choose(&[DYNAMIC_CLASSIC_MEMBER, STATIC_CLASSIC_MEMBER]),
    };
    while steps.len() < STEP_COUNT {
        let member = random_member(random, member_count);
        let step = match random.below(100) {
            0..60 => {
                let heartbeat = random_heartbeat(random, member, steps.len());
                Step::Member(MemberAction::Heartbeat(heartbeat))
            }
            60..68 => Step::Member(MemberAction::ClassicJoin(ClassicJoin {
                member: classic_member,
                version: random.version(5, 9),
                sync_version: random.version(0, 5),
                is_restart: classic_member.is_static() && random.chance_percent(50),
            })),
            68..72 => {
                let spec = change_topic(random);
                random_send_step(random, topology, spec)
            }
            _ => {
                let member = random.choose(&[member, member, classic_member]);
                let spec = RequestSpec::Group(group_request(random, member));
                random_send_step(random, topology, spec)
            }
        };
        steps.push(step);
    }
    steps
}

fn create_topic(topic: u8) -> RequestSpec {
    RequestSpec::CreateTopic {
        topic,
        partitions: STABLE_TOPIC_PARTITIONS - i32::from(topic),
        replicas: 1,
        assignments: Vec::new(),
        settings: Vec::new(),
        validate_only: false,
    }
}

/// Grows topic 1, or deletes or recreates topic 2. The topics that match the regular expression
/// stay the same, because it is resolved again only after ten seconds.
fn change_topic(random: &mut Random) -> RequestSpec {
    match random.below(3) {
        0 => RequestSpec::CreatePartitions {
            topic: 1,
            count: random.choose(&[4, 5, 7]),
            assignments: Vec::new(),
            validate_only: false,
        },
        1 => RequestSpec::DeleteTopics {
            topics: vec![2],
            by_id: false,
        },
        _ => create_topic(2),
    }
}

fn random_member(random: &mut Random, member_count: usize) -> MemberRef {
    match random.chance_percent(80) {
        true => MemberRef {
            group: SHARED_TOPICS_GROUP,
            index: random_number(random, member_count),
        },
        false => MemberRef {
            group: DISJOINT_TOPICS_GROUP,
            index: random_number(random, 2),
        },
    }
}

fn random_heartbeat(random: &mut Random, member: MemberRef, step: usize) -> ConsumerHeartbeat {
    let epoch = match random.below(20) {
        0..6 => EpochSpec::Join(step),
        6..8 if member.is_static() => EpochSpec::Leave(-2),
        6..9 => EpochSpec::Leave(random.choose_mostly(&[-1], &[-2, -3])),
        _ => EpochSpec::Delta(random.choose(&[0, 0, 0, 0, 0, 0, 0, -1, -2, 1])),
    };
    let is_joining = matches!(epoch, EpochSpec::Join(_));
    // A joining member must send most fields, and a few requests omit one of them.
    let field_percent = if is_joining { 95 } else { 20 };
    let version = random.version(0, 1);
    let is_shared = member.group == SHARED_TOPICS_GROUP;
    let has_regex = version >= 1 && is_shared && random.chance_percent(25);
    let regexes = [RegexSpec::Valid, RegexSpec::Valid, RegexSpec::Empty];
    let has_topics = random.chance_percent(if has_regex { 30 } else { field_percent });
    let assignors = match is_shared {
        true => [None, None, Some("range")],
        false => [None, Some("uniform"), Some("uniform")],
    };
    let owned = match is_joining {
        true => [OwnedPartitions::Empty; 2],
        false => [OwnedPartitions::Assigned; 2],
    };
    let unexpected_owned = [OwnedPartitions::Empty, OwnedPartitions::WholeTopic];
    ConsumerHeartbeat {
        member,
        version,
        epoch,
        has_rebalance_timeout: random.chance_percent(field_percent),
        topics: has_topics.then(|| random_subscription(random, member)),
        regex: has_regex.then(|| random.choose_mostly(&regexes, &[RegexSpec::Invalid])),
        assignor: random.choose_mostly(&assignors, &[None, Some("unknown"), Some("")]),
        rack: random.choose_mostly(&[None], &[Some("rack"), Some("rack"), Some("")]),
        owned: random
            .chance_percent(field_percent.max(75))
            .then(|| random.choose_mostly(&owned, &unexpected_owned)),
        identity: random_identity(random, member, is_joining),
    }
}

fn random_subscription(random: &mut Random, member: MemberRef) -> Vec<u8> {
    let subscriptions = match member.group {
        SHARED_TOPICS_GROUP => vec![vec![0], vec![0], vec![0, 1], vec![1, 2], vec![0, 1, 2]],
        _ => vec![vec![member.index + 1]],
    };
    random.choose_mostly(&subscriptions, &[vec![], vec![MISSING_TOPIC]])
}

fn random_identity(random: &mut Random, member: MemberRef, is_joining: bool) -> Identity {
    let mut unusual = vec![Identity::EmptyGroupId, Identity::EmptyInstanceId];
    if member.is_static() || !is_joining {
        unusual.push(Identity::EmptyMemberId);
    }
    if !is_joining {
        unusual.extend([Identity::UnknownMemberId, Identity::NoInstanceId]);
    }
    random.choose_mostly(&[Identity::Correct], &unusual)
}

/// Returns an offset, admin or classic request for the group of `member`.
fn group_request(random: &mut Random, member: MemberRef) -> GroupRequest {
    let group = member.group;
    let epoch_delta = random.choose(&[0, 0, 0, -1, -2, 1]);
    match random.below(16) {
        0..4 => GroupRequest::Commit {
            member,
            generation_delta: epoch_delta,
            offsets: random_partitions(random)
                .into_iter()
                .map(|partition| (partition, random.choose(&[0, 5])))
                .collect(),
            metadata: None,
        },
        4..7 => GroupRequest::FetchOffsets {
            group,
            partitions: random.chance_percent(50).then(|| random_partitions(random)),
            member: random.chance_percent(80).then_some((member, epoch_delta)),
        },
        7 => GroupRequest::DeleteOffsets {
            group,
            partitions: random_partitions(random),
        },
        8 => GroupRequest::Delete(vec![group]),
        9 => list_request(random),
        10 => GroupRequest::Describe {
            groups: vec![group],
            operations: false,
        },
        11 => GroupRequest::DescribeConsumerGroups {
            groups: vec![0, SHARED_TOPICS_GROUP, DISJOINT_TOPICS_GROUP],
            operations: random.chance_percent(50),
        },
        12 | 13 => GroupRequest::Heartbeat(member, epoch_delta),
        _ => {
            let other = MemberRef {
                group,
                index: (member.index + 1) % 3,
            };
            GroupRequest::Leave(random.choose(&[vec![member], vec![member, other]]))
        }
    }
}
