//! Why the client has no answer, and what to do about it.

use std::time::Duration;

use protocol::ErrorCode;

/// A request that did not succeed.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ClientError {
    /// None of the bootstrap addresses answers.
    #[error("cannot reach a broker at {addresses}: {reason}")]
    Unreachable { addresses: String, reason: String },
    /// A connection ended.
    #[error("the connection to {address} ended: {reason}")]
    Disconnected { address: String, reason: String },
    /// No answer came in time.
    #[error("{what}: no answer within {:.1} s", .limit.as_secs_f64())]
    TimedOut { what: String, limit: Duration },
    /// The broker answered with an error.
    #[error("{what}: {}", describe(*.code, .message.as_deref()))]
    Refused {
        what: String,
        code: ErrorCode,
        message: Option<String>,
    },
    /// The broker does not offer what is asked for.
    #[error("{what}: {address} supports no version that this client supports")]
    Unsupported { what: String, address: String },
    /// The other side does not speak as expected.
    #[error("{what}: {reason}")]
    Protocol { what: String, reason: String },
    /// The broker does not let this client in.
    #[error("cannot log in at {address} as {user}: {reason}")]
    LoginRefused {
        address: String,
        user: String,
        reason: String,
    },
}

impl ClientError {
    pub fn refused(what: impl Into<String>, code: i16, message: Option<&str>) -> Self {
        let code = ErrorCode::from_code(code).unwrap_or(ErrorCode::UnknownServerError);
        let message = match code {
            // Kafka's words are about the server, and sound as if another one had the topic.
            _ if is_unknown_topic(code) => Some("there is no such topic"),
            _ => message.filter(|text| !text.is_empty()),
        };
        Self::Refused {
            what: what.into(),
            code,
            message: message.map(str::to_owned),
        }
    }

    /// The broker's error, if it answered with one.
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            Self::Refused { code, .. } => Some(*code),
            _ => None,
        }
    }

    /// Whether the broker does not offer what is asked for.
    pub fn is_unsupported(&self) -> bool {
        matches!(self, Self::Unsupported { .. })
    }

    /// Whether the ACLs deny the request.
    pub fn is_denied(&self) -> bool {
        matches!(
            self.code(),
            Some(ErrorCode::ClusterAuthorizationFailed | ErrorCode::TopicAuthorizationFailed)
        )
    }

    /// Whether the same request may succeed a moment later.
    pub fn is_retriable(&self) -> bool {
        match self {
            Self::Refused { code, .. } => code.is_retriable(),
            Self::Disconnected { .. } => true,
            Self::Unreachable { .. }
            | Self::TimedOut { .. }
            | Self::Unsupported { .. }
            | Self::Protocol { .. }
            | Self::LoginRefused { .. } => false,
        }
    }

    /// Whether the cluster understood the request and says no. A topic that is not there is an answer, though a client may ask
    /// again.
    pub fn is_refusal(&self) -> bool {
        matches!(self, Self::Refused { code, .. } if is_unknown_topic(*code)
            || !code.is_retriable() && *code != ErrorCode::UnknownServerError)
    }

    /// What to do next, where that is known.
    pub fn remedy(&self) -> Option<&'static str> {
        let code = match self {
            Self::Unreachable { .. } => {
                return Some(
                    "Start a broker with `highwater dev`, or name a running one with \
                     --bootstrap-server HOST:PORT.",
                );
            }
            Self::Disconnected { .. } => {
                return Some("See the broker's log for why it closed the connection.");
            }
            Self::TimedOut { .. } => return Some("Allow more with --request-timeout SECONDS."),
            Self::Unsupported { .. } => {
                return Some("It needs a newer broker; see ApiVersions for what this one offers.");
            }
            Self::Protocol { .. } => {
                return Some("Check that the address is a Kafka listener without TLS.");
            }
            Self::LoginRefused { .. } => {
                return Some(
                    "Check sasl.mechanism and sasl.jaas.config in the file of --command-config.",
                );
            }
            Self::Refused { code, .. } => *code,
        };
        Some(match code {
            ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId => {
                "`highwater topic list` shows the topics; `highwater topic create` creates one."
            }
            ErrorCode::TopicAlreadyExists => "Use --if-not-exists to accept an existing topic.",
            ErrorCode::InvalidReplicationFactor => {
                "`highwater cluster describe` shows how many brokers are running."
            }
            ErrorCode::GroupIdNotFound => "`highwater group list` shows the groups.",
            ErrorCode::NonEmptyGroup | ErrorCode::UnknownMemberId => {
                "Stop the group's consumers first; `highwater group describe` shows them."
            }
            ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => {
                "Raise the topic's max.message.bytes, or send smaller batches with --batch-bytes."
            }
            ErrorCode::NotEnoughReplicas | ErrorCode::NotEnoughReplicasAfterAppend => {
                "Too few replicas are in sync; `highwater topic describe` shows which."
            }
            ErrorCode::PreferredLeaderNotAvailable => {
                "The first replica must be up and in sync; `highwater explain` says why it is not."
            }
            ErrorCode::EligibleLeadersNotAvailable => {
                "No replica is up; `highwater explain` shows which broker must return."
            }
            ErrorCode::InvalidReplicaAssignment => {
                "`highwater cluster describe` shows the brokers."
            }
            ErrorCode::OffsetOutOfRange => {
                "These records are deleted or not written yet; use --offset earliest or latest."
            }
            ErrorCode::InvalidConfig => "`highwater config describe` shows settings and values.",
            ErrorCode::PolicyViolation => "A setting of the broker forbids it.",
            _ => return None,
        })
    }
}

fn is_unknown_topic(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId
    )
}

/// Formats an error code after the broker's message, if there is one.
fn describe(code: ErrorCode, message: Option<&str>) -> String {
    match message {
        Some(message) => format!("{message} ({})", code.name()),
        None => code.name().to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_that_is_not_there_is_a_refusal_that_says_so() {
        let kafkas = "This server does not host this topic-partition.";
        for message in [None, Some(kafkas)] {
            let code = ErrorCode::UnknownTopicOrPartition;
            let error = ClientError::refused("deleting topic a", code.code(), message);
            assert!(error.is_refusal());
            assert_eq!(
                error.to_string(),
                format!("deleting topic a: there is no such topic ({})", code.name())
            );
        }
        let moving = ErrorCode::NotLeaderOrFollower.code();
        assert!(!ClientError::refused("reading a-0", moving, None).is_refusal());
    }
}
