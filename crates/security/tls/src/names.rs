//! Formats distinguished names as Java does (RFC 2253). ACLs and mapping rules refer to this text.

use rustls::pki_types::CertificateDer;
use x509_parser::asn1_rs::{Any, Class, Tag, ToDer as _};
use x509_parser::prelude::{AttributeTypeAndValue, RelativeDistinguishedName, X509Name};

use crate::certificate::parse;

/// Maximum number of characters of a name in a message.
const QUOTED_CHARS_MAX: usize = 200;

/// Attribute types that have a keyword. Others are shown by OID.
const KEYWORDS: [(&str, &str); 9] = [
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("2.5.4.9", "STREET"),
    ("0.9.2342.19200300.100.1.25", "DC"),
    ("0.9.2342.19200300.100.1.1", "UID"),
];

/// Returns a certificate's subject, such as `CN=alice,OU=payments,O=Example`, or `None` if the
/// certificate is malformed.
#[must_use]
pub fn subject(certificate: &CertificateDer<'_>) -> Option<String> {
    Some(distinguished_name(parse(certificate)?.subject()))
}

/// Quotes, truncates and escapes a name for a message, because an unauthenticated peer may have
/// chosen it.
pub(crate) fn quote_name(name: &X509Name<'_>) -> String {
    let name = format!("{:.QUOTED_CHARS_MAX$}", distinguished_name(name));
    format!("\"{}\"", name.escape_debug())
}

fn distinguished_name(name: &X509Name<'_>) -> String {
    let mut parts: Vec<String> = name.iter_rdn().map(relative_name).collect();
    parts.reverse();
    parts.join(",")
}

pub(crate) fn relative_name(name: &RelativeDistinguishedName<'_>) -> String {
    let values: Vec<String> = name.iter().map(format_attribute).collect();
    values.join("+")
}

fn format_attribute(attribute: &AttributeTypeAndValue<'_>) -> String {
    let oid = attribute.attr_type().to_id_string();
    let keyword = KEYWORDS.iter().find(|(known_oid, _)| *known_oid == oid);
    match (keyword, attribute_text(attribute.attr_value())) {
        (Some((_, keyword)), Some(text)) => format!("{keyword}={}", escaped(&text)),
        (keyword, _) => {
            let name = keyword.map_or(oid.as_str(), |(_, keyword)| keyword);
            let bytes = attribute.attr_value().to_der_vec().unwrap_or_default();
            let digits: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
            format!("{name}=#{digits}")
        }
    }
}

/// Returns an attribute value as text, or `None` if it is not a string.
pub(crate) fn attribute_text(value: &Any<'_>) -> Option<String> {
    let is_text = value.class() == Class::Universal
        && matches!(
            value.tag(),
            Tag::PrintableString
                | Tag::TeletexString
                | Tag::Ia5String
                | Tag::GeneralString
                | Tag::BmpString
                | Tag::Utf8String
        );
    is_text.then(|| String::from_utf8_lossy(value.data).into_owned())
}

fn escaped(text: &str) -> String {
    let is_space = |character: char| character == ' ' || character == '\r';
    let inner = text.trim_matches(is_space);
    let leading = text.len() - text.trim_start_matches(is_space).len();
    let mut escaped = String::with_capacity(text.len());
    for (index, character) in text.char_indices() {
        let is_outside = index < leading || index >= leading + inner.len();
        if is_outside || ",=+<>#;\"\\".contains(character) {
            escaped.push('\\');
        }
        match character {
            '\0' => escaped.push_str("\\00"),
            other => escaped.push(other),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use rustls::pki_types::pem::PemObject as _;

    use super::*;

    const CERTIFICATE: &str = "\
-----BEGIN CERTIFICATE-----
MIICODCCAd+gAwIBAgIUW5d2i0PaG8U8ZPRao4ZYrs1ZkVEwCgYIKoZIzj0EAwIw
cTELMAkGA1UEBhMCREUxFjAUBgNVBAoMDUV4YW1wbGUsIEluYy4xDjAMBgNVBAsM
BSBvcHMgMRIwEAYJKoZIhvcNAQkBFgNhQGIxJjAQBgoJkiaJk/IsZAEBDAJ1MTAS
BgNVBAMMC2FsK2ljZSMxPcO8MCAXDTI2MTIyMzAzNTcwNFoYDzIxMjYxMTI5MDM1
NzA0WjBxMQswCQYDVQQGEwJERTEWMBQGA1UECgwNRXhhbXBsZSwgSW5jLjEOMAwG
A1UECwwFIG9wcyAxEjAQBgkqhkiG9w0BCQEWA2FAYjEmMBAGCgmSJomT8ixkAQEM
AnUxMBIGA1UEAwwLYWwraWNlIzE9w7wwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNC
AARd3TRGcRJJOrlVfcWOuiInuFdx3FA0QjV9QbyR3yoRUCYpj/acSa1kAJS6iZGq
MkNGE2wS4l8S5dINbFm9xbqMo1MwUTAdBgNVHQ4EFgQUuF3um3QwhSqx1ZbLKBJY
ABWXiVAwHwYDVR0jBBgwFoAUuF3um3QwhSqx1ZbLKBJYABWXiVAwDwYDVR0TAQH/
BAUwAwEB/zAKBggqhkjOPQQDAgNHADBEAiB0yT8lIQdJcvdZDFtdupw2FRv0lETg
qr3AFHJSrqL4FAIgUJUPrtxoIAYpDOKn0UmgvruO7+Bnnmek8elQ+Qztc0Y=
-----END CERTIFICATE-----";

    #[test]
    fn subject_is_formatted_as_in_java() {
        let certificate = CertificateDer::from_pem_slice(CERTIFICATE.as_bytes()).expect("PEM");
        assert_eq!(
            subject(&certificate).as_deref(),
            Some(
                r"UID=u1+CN=al\+ice\#1\=ü,1.2.840.113549.1.9.1=#1603614062,OU=\ ops\ ,O=Example\, Inc.,C=DE"
            )
        );
        assert_eq!(subject(&CertificateDer::from(vec![1, 2])), None);
    }
}
