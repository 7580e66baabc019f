//! Errors of key stores and trust stores.

/// The reason why a store cannot be used. Never includes the store's contents.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum StoreError {
    #[error("the file is empty")]
    Empty,
    /// The first bytes match no supported format.
    #[error("it is neither PEM nor PKCS12 nor JKS")]
    UnknownFormat,
    /// The store is in the JCEKS format, which is meant for secret keys.
    #[error(
        "JCEKS is not supported. Convert it with keytool -importkeystore -deststoretype PKCS12"
    )]
    Jceks,
    #[error("it has no private key")]
    NoKey,
    /// The store has no certificate, or none for its key.
    #[error("it has no certificate that can be used")]
    NoCertificate,
    #[error("it is encrypted, and no password is set")]
    PasswordMissing,
    /// The password is wrong or the file is corrupt. The two cases are indistinguishable.
    #[error("the password is wrong, or the file is corrupt")]
    PasswordWrong,
    /// The key type or encryption is not supported. The text includes the remedy.
    #[error("{0}")]
    Unsupported(String),
    #[error("it is corrupt: {0}")]
    Corrupt(String),
}
