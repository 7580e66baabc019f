//! Parsing and formatting of the four SCRAM messages.

use base64ct::{Base64, Encoding as _};

/// The client-first message, which names the user.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ClientFirst<'a> {
    /// The authorization ID. Empty if the client acts as itself.
    pub(super) authorization_id: String,
    pub(super) user: String,
    pub(super) nonce: &'a str,
    /// Set by `tokenauth=true`: `user` is a delegation token ID.
    pub(super) is_token: bool,
    /// The signed part of the message.
    pub(super) bare: &'a str,
}

/// Unescapes a name: `=2C` is a comma and `=3D` an equals sign.
fn unescape_name(text: &str) -> Option<String> {
    let mut parts = text.split('=');
    let mut name = parts.next()?.to_owned();
    for part in parts {
        let (sign, rest) = match (part.strip_prefix("2C"), part.strip_prefix("3D")) {
            (Some(rest), _) => (',', rest),
            (_, Some(rest)) => ('=', rest),
            (None, None) => return None,
        };
        name.push(sign);
        name.push_str(rest);
    }
    (!name.is_empty()).then_some(name)
}

fn escape_name(name: &str) -> String {
    name.replace('=', "=3D").replace(',', "=2C")
}

pub(super) fn base64(bytes: &[u8]) -> String {
    Base64::encode_string(bytes)
}

fn parse_nonce(part: &str) -> Option<&str> {
    let nonce = part.strip_prefix("r=")?;
    let is_printable = nonce.bytes().all(|byte| byte.is_ascii_graphic());
    (is_printable && !nonce.is_empty()).then_some(nonce)
}

impl<'a> ClientFirst<'a> {
    /// Parses `n,[a=AUTHZID],n=USER,r=NONCE[,EXTENSIONS]`. As in Kafka, channel binding is not
    /// supported.
    pub(super) fn read(message: &'a str) -> Option<Self> {
        let (authorization_id, bare) = message.strip_prefix("n,")?.split_once(',')?;
        let authorization_id = match authorization_id {
            "" => String::new(),
            text => unescape_name(text.strip_prefix("a=")?)?,
        };
        let mut parts = bare.split(',');
        let mut first = parts.next()?;
        if first.starts_with("m=") {
            first = parts.next()?;
        }
        Some(Self {
            authorization_id,
            user: unescape_name(first.strip_prefix("n=")?)?,
            nonce: parse_nonce(parts.next()?)?,
            is_token: parts.any(|part| part.eq_ignore_ascii_case("tokenauth=true")),
            bare,
        })
    }

    /// Formats the signed part. The full message has the prefix `n,,`.
    pub(super) fn write(user: &str, nonce: &str, is_token: bool) -> String {
        let extension = if is_token { ",tokenauth=true" } else { "" };
        format!("n={},r={nonce}{extension}", escape_name(user))
    }
}

/// The server-first message, with the parameters for salting the password.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ServerFirst<'a> {
    pub(super) nonce: &'a str,
    pub(super) salt: Vec<u8>,
    pub(super) iterations: u32,
}

impl<'a> ServerFirst<'a> {
    pub(super) fn read(message: &'a str) -> Option<Self> {
        let mut parts = message.split(',');
        let nonce = parse_nonce(parts.next()?)?;
        let salt = parts.next()?.strip_prefix("s=")?;
        let iterations = parts.next()?.strip_prefix("i=")?;
        Some(Self {
            nonce,
            salt: Base64::decode_vec(salt).ok()?,
            iterations: iterations.parse().ok()?,
        })
    }

    pub(super) fn write(nonce: &str, salt: &[u8], iterations: u32) -> String {
        format!("r={nonce},s={},i={iterations}", base64(salt))
    }
}

/// The client-final message, with the client's proof.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ClientFinal<'a> {
    pub(super) nonce: &'a str,
    pub(super) proof: Vec<u8>,
    /// The signed part of the message.
    pub(super) without_proof: &'a str,
}

impl<'a> ClientFinal<'a> {
    /// Parses `c=CHANNEL,r=NONCE[,EXTENSIONS],p=PROOF`.
    pub(super) fn read(message: &'a str) -> Option<Self> {
        let (without_proof, proof) = message.rsplit_once(",p=")?;
        let mut parts = without_proof.split(',');
        let channel = parts.next()?.strip_prefix("c=")?;
        Base64::decode_vec(channel).ok()?;
        Some(Self {
            nonce: parse_nonce(parts.next()?)?,
            proof: Base64::decode_vec(proof).ok()?,
            without_proof,
        })
    }

    /// Formats the signed part. The channel binding is the GS2 header `n,,`.
    pub(super) fn write(nonce: &str) -> String {
        format!("c={},r={nonce}", base64(b"n,,"))
    }
}

/// Parses the server-final message into its signature or its error.
pub(super) fn parse_server_signature(message: &str) -> Result<Vec<u8>, String> {
    let first = message.split(',').next().unwrap_or_default();
    if let Some(error) = first.strip_prefix("e=") {
        return Err(error.to_owned());
    }
    let signature = first.strip_prefix("v=").map(Base64::decode_vec);
    match signature {
        Some(Ok(signature)) => Ok(signature),
        _ => Err("the final SCRAM message of the server is malformed".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commas_and_equals_signs_in_names_round_trip() {
        let bare = ClientFirst::write("a,b=c", "xyz", true);
        assert_eq!(bare, "n=a=2Cb=3Dc,r=xyz,tokenauth=true");
        let message = format!("n,a=me,{bare}");
        let read = ClientFirst::read(&message).expect("a message");
        assert_eq!(
            (&*read.user, &*read.authorization_id, read.nonce),
            ("a,b=c", "me", "xyz")
        );
        assert!(read.is_token);
    }

    #[test]
    fn malformed_messages_are_rejected() {
        for message in [
            "",
            "n",
            "n,",
            "n,,",
            "n,,n=a",
            "n,,n=,r=x",
            "n,,n=a,r=",
            "n,,n=a=2,r=x",
            "y,,n=a,r=x",
            "p=tls-unique,,n=a,r=x",
            "n,b,n=a,r=x",
            "n,,r=x,n=a",
            "n,,m=1",
            "n,,n=a,r=é",
        ] {
            assert_eq!(ClientFirst::read(message), None, "{message}");
        }
        for message in [
            "",
            "r=x",
            "r=x,s=!,i=1",
            "r=x,s=YQ==,i=-1",
            "r=x,s=YQ==,i=99999999999",
        ] {
            assert_eq!(ServerFirst::read(message), None, "{message}");
        }
        for message in [
            "",
            "c=biws,r=x",
            "c=biws,p=YQ==",
            "c=!,r=x,p=YQ==",
            "r=x,c=biws,p=YQ==",
        ] {
            assert_eq!(ClientFinal::read(message), None, "{message}");
        }
        assert_eq!(
            parse_server_signature("e=other-error"),
            Err("other-error".to_owned())
        );
        assert!(parse_server_signature("v=!").is_err());
        assert_eq!(parse_server_signature("v=YQ==,x=1"), Ok(b"a".to_vec()));
    }
}
