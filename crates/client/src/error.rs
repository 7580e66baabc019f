//! Client errors and their suggested remedies.

use std::time::Duration;

use protocol::ErrorCode;

/// Ends the reason of a plaintext connection that the broker closed before its first response.
pub(crate) const TLS_HINT: &str = "If the listener has TLS, set security.protocol to SSL, or to \
                                   SASL_SSL if it requires authentication, in the file of \
                                   --command-config";

/// A failed request.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ClientError {
    /// No bootstrap address responded.
    #[error("cannot reach a broker at {addresses}: {reason}")]
    Unreachable { addresses: String, reason: String },
    /// The connection could not be opened or was closed.
    #[error("the connection to {address} ended: {reason}")]
    Disconnected { address: String, reason: String },
    #[error("{context}: no answer within {:.1} s", .limit.as_secs_f64())]
    TimedOut { context: String, limit: Duration },
    /// The broker responded with an error code.
    #[error("{context}: {}", format_error_code(*.code, .message.as_deref()))]
    Rejected {
        context: String,
        code: ErrorCode,
        message: Option<String>,
    },
    /// The broker and the client have no version of this API in common.
    #[error("{context}: {address} supports no version that this client supports")]
    Unsupported { context: String, address: String },
    /// A request could not be encoded, or a response is malformed.
    #[error("{context}: {reason}")]
    Protocol { context: String, reason: String },
    #[error("cannot log in at {address} as {user}: {reason}")]
    AuthenticationFailed {
        address: String,
        user: String,
        reason: String,
    },
    #[error("{address} belongs to cluster {actual}, not to cluster {expected}")]
    OtherCluster {
        address: String,
        actual: String,
        expected: String,
    },
}

impl ClientError {
    pub fn rejected(context: impl Into<String>, code: i16, message: Option<&str>) -> Self {
        let code = ErrorCode::from_code(code).unwrap_or(ErrorCode::UnknownServerError);
        let message = match code {
            // Replace Kafka's message: its words "this server" wrongly suggest that another broker
            // has the topic.
            _ if is_unknown_topic(code) => Some("there is no such topic"),
            _ => message.filter(|text| !text.is_empty()),
        };
        Self::Rejected {
            context: context.into(),
            code,
            message: message.map(str::to_owned),
        }
    }

    /// Returns the error code if the broker responded with one.
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            Self::Rejected { code, .. } => Some(*code),
            _ => None,
        }
    }

    /// Returns whether the broker does not support the request.
    pub fn is_unsupported(&self) -> bool {
        matches!(self, Self::Unsupported { .. })
    }

    /// Returns whether the ACLs denied the request.
    pub fn is_denied(&self) -> bool {
        matches!(
            self.code(),
            Some(ErrorCode::ClusterAuthorizationFailed | ErrorCode::TopicAuthorizationFailed)
        )
    }

    /// Returns whether the request may succeed if it is retried.
    pub fn is_retriable(&self) -> bool {
        match self {
            Self::Rejected { code, .. } => code.is_retriable(),
            Self::Disconnected { .. } => true,
            Self::Unreachable { .. }
            | Self::TimedOut { .. }
            | Self::Unsupported { .. }
            | Self::Protocol { .. }
            | Self::OtherCluster { .. }
            | Self::AuthenticationFailed { .. } => false,
        }
    }

    /// Returns whether the cause may pass, so that a long wait should continue. Unlike
    /// [`ClientError::is_retriable`], this includes timeouts.
    pub fn is_transient(&self) -> bool {
        self.is_retriable() || matches!(self, Self::Unreachable { .. } | Self::TimedOut { .. })
    }

    /// Returns whether the cluster definitively rejected the request. This includes an unknown
    /// topic, although that error is retriable.
    pub fn is_rejection(&self) -> bool {
        matches!(self, Self::Rejected { code, .. } if is_unknown_topic(*code)
            || !code.is_retriable() && *code != ErrorCode::UnknownServerError)
    }

    /// Returns a suggested remedy, if one is known.
    pub fn remedy(&self) -> Option<&'static str> {
        let code = match self {
            // A broker is running, and the reason already contains the remedy.
            Self::Unreachable { reason, .. } if reason.ends_with(TLS_HINT) => return None,
            Self::Unreachable { .. } => {
                return Some(
                    "Start a broker with `highwater dev`, or specify a running one with \
                     --bootstrap-server HOST:PORT.",
                );
            }
            Self::Disconnected { .. } => {
                return Some("See the broker's log for why it closed the connection.");
            }
            Self::TimedOut { .. } => {
                return Some("Increase the timeout with --request-timeout SECONDS.");
            }
            Self::Unsupported { .. } => {
                return Some(
                    "This command requires a newer broker. ApiVersions lists the versions that \
                     this broker supports.",
                );
            }
            Self::Protocol { .. } => {
                return Some("Check that the address is a Kafka listener without TLS.");
            }
            Self::AuthenticationFailed { .. } => {
                return Some(
                    "Check sasl.mechanism and sasl.jaas.config in the --command-config file.",
                );
            }
            Self::OtherCluster { .. } => {
                return Some(
                    "If the cluster was replaced, restart this command. Otherwise set \
                     advertised.listeners of each broker to an address at which this machine \
                     reaches it.",
                );
            }
            Self::Rejected { code, .. } => *code,
        };
        remedy_for_code(code)
    }
}

fn remedy_for_code(code: ErrorCode) -> Option<&'static str> {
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
            "The first replica must be up and in sync; `highwater explain` shows why it is not."
        }
        ErrorCode::EligibleLeadersNotAvailable => {
            "No replica can lead; `highwater explain` shows why, and the remedy."
        }
        ErrorCode::InvalidReplicaAssignment => "`highwater cluster describe` shows the brokers.",
        ErrorCode::OffsetOutOfRange => {
            "The records have been deleted or do not exist yet; use --offset earliest or \
                 latest."
        }
        ErrorCode::InvalidConfig => "`highwater config describe` shows settings and values.",
        ErrorCode::DelegationTokenRequestNotAllowed => {
            "Authenticate with a password or a certificate to manage tokens."
        }
        ErrorCode::DelegationTokenAuthDisabled => "Set delegation.token.secret.key on all nodes.",
        ErrorCode::PolicyViolation => "A broker policy does not allow this request.",
        _ => return None,
    })
}

fn is_unknown_topic(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId
    )
}

/// Formats an error code after the broker's message, if there is one.
fn format_error_code(code: ErrorCode, message: Option<&str>) -> String {
    match message {
        Some(message) => format!("{message} ({})", code.name()),
        None => code.name().to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tls_hint_is_not_followed_by_advice_to_start_broker() {
        let unreachable = |reason: &str| ClientError::Unreachable {
            addresses: "localhost:9092".to_owned(),
            reason: reason.to_owned(),
        };
        assert!(unreachable("connection refused").remedy().is_some());
        assert_eq!(unreachable(&format!("closed. {TLS_HINT}")).remedy(), None);
    }

    #[test]
    fn unknown_topic_error_counts_as_rejection() {
        let kafka_message = "This server does not host this topic-partition.";
        for message in [None, Some(kafka_message)] {
            let code = ErrorCode::UnknownTopicOrPartition;
            let error = ClientError::rejected("deleting topic a", code.code(), message);
            assert!(error.is_rejection());
            assert_eq!(
                error.to_string(),
                format!("deleting topic a: there is no such topic ({})", code.name())
            );
        }
        let not_leader = ErrorCode::NotLeaderOrFollower.code();
        assert!(!ClientError::rejected("reading a-0", not_leader, None).is_rejection());
    }
}
