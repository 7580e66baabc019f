//! Serializes principals for Envelope requests and delegation tokens, like Kafka's
//! `DefaultKafkaPrincipalBuilder`.

use bytes::Bytes;
use codec::{DecodeError, EncodeError, Message as _, Reader, Writer};
use types::Principal;

use crate::records::principal::DefaultPrincipalData;

/// Encodes a principal, prefixed with the format version. Fails if its type or name is too long.
pub fn encode_principal(principal: &Principal) -> Result<Bytes, EncodeError> {
    let data = DefaultPrincipalData {
        r#type: (&*principal.kind).into(),
        name: (&*principal.name).into(),
        token_authenticated: principal.token_authenticated,
    };
    let version = DefaultPrincipalData::HIGHEST_VERSION;
    let mut writer = Writer::new();
    writer.i16(version);
    data.encode(&mut writer, version)?;
    // This cannot fail, because the frame contains no file range.
    Ok(writer.finish().into_bytes().unwrap_or_default())
}

/// Decodes the output of [`encode_principal`].
pub fn decode_principal(bytes: Bytes) -> Result<Principal, DecodeError> {
    let mut reader = Reader::new(bytes);
    let version = reader.i16("DefaultPrincipalData version")?;
    let data = DefaultPrincipalData::decode(&mut reader, version)?;
    Ok(Principal {
        kind: data.r#type.as_str().into(),
        name: data.name.as_str().into(),
        token_authenticated: data.token_authenticated,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn principal_encoding_matches_kafka() {
        let anonymous = encode_principal(&Principal::anonymous()).expect("short");
        assert_eq!(&anonymous[..], b"\0\0\x05User\x0aANONYMOUS\0\0");
        let alice = Principal {
            token_authenticated: true,
            ..Principal::user("alice")
        };
        let read = decode_principal(encode_principal(&alice).expect("short")).expect("read");
        assert_eq!(read.to_string(), "User:alice");
        assert!(read.token_authenticated);
    }

    #[test]
    fn malformed_principal_is_rejected() {
        for bytes in [&b""[..], b"\0", b"\0\x07\x05User\x02a\0\0", b"\0\0\x7fUser"] {
            assert!(decode_principal(Bytes::from_static(bytes)).is_err());
        }
    }
}
