//! Matches the certificate of a server against the host that the client connected to.

use rustls::CertificateError;
use rustls::pki_types::{CertificateDer, ServerName};
use x509_parser::prelude::{GeneralName, X509Certificate};

/// Maximum number of a certificate's names that an error lists.
const LISTED_NAMES_MAX: usize = 10;

/// Checks that the host is among the subject alternative names. As in Java, the common name is used
/// if there are no DNS names.
pub(crate) fn check_host(
    certificate: &X509Certificate<'_>,
    host: &ServerName<'_>,
) -> Result<(), CertificateError> {
    let extension = certificate
        .subject_alternative_name()
        .map_err(|_| CertificateError::BadEncoding)?;
    let (mut dns_names, mut addresses) = (Vec::new(), Vec::new());
    for name in extension.iter().flat_map(|it| &it.value.general_names) {
        match name {
            GeneralName::DNSName(name) => dns_names.push((*name).to_owned()),
            GeneralName::IPAddress(bytes) => addresses.extend(format_ip_address(bytes)),
            _ => {}
        }
    }
    let common_name = certificate.subject().iter_common_name().last();
    let common_name = common_name.and_then(|name| crate::names::attribute_text(name.attr_value()));
    let is_address = matches!(host, ServerName::IpAddress(_));
    let mut names = match is_address {
        true => addresses.clone(),
        false => dns_names.clone(),
    };
    if dns_names.is_empty() && names.is_empty() {
        names.extend(common_name.clone());
    }
    let text = host.to_str();
    let text = text.strip_suffix('.').unwrap_or(&text);
    if names.iter().any(|name| {
        name.eq_ignore_ascii_case(text) || (!is_address && matches_wildcard(name, text))
    }) {
        return Ok(());
    }
    let common_name = common_name.filter(|_| dns_names.is_empty());
    let presented = dns_names
        .iter()
        .chain(&addresses)
        .chain(&common_name)
        .take(LISTED_NAMES_MAX);
    Err(CertificateError::NotValidForNameContext {
        expected: host.to_owned(),
        presented: presented
            .map(|name| format!("{name:.253}").escape_debug().to_string())
            .collect(),
    })
}

/// Returns a certificate's subject alternative names, in lower case and with control characters
/// escaped.
#[must_use]
pub fn alternative_names(certificate: &CertificateDer<'_>) -> Vec<String> {
    let certificate = crate::certificate::parse(certificate);
    let extension = certificate
        .as_ref()
        .and_then(|it| it.subject_alternative_name().ok()?);
    let names = extension.iter().flat_map(|it| &it.value.general_names);
    names
        .map(|name| match name {
            GeneralName::DNSName(name) => format!("dns:{name}"),
            GeneralName::IPAddress(bytes) => {
                format!("ip:{}", format_ip_address(bytes).unwrap_or_default())
            }
            other => other.to_string(),
        })
        .map(|name| name.to_lowercase().escape_debug().to_string())
        .collect()
}

fn format_ip_address(bytes: &[u8]) -> Option<String> {
    let v4 = <[u8; 4]>::try_from(bytes).map(std::net::IpAddr::from);
    let address = v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(std::net::IpAddr::from));
    Some(address.ok()?.to_string())
}

/// Returns whether `name` is a wildcard that matches `host`. `*.` matches exactly one label.
fn matches_wildcard(name: &str, host: &str) -> bool {
    let both = name.strip_prefix("*.").zip(host.split_once('.'));
    both.is_some_and(|(domain, (_, rest))| rest.eq_ignore_ascii_case(domain))
}

#[cfg(test)]
mod tests {
    use rustls::pki_types::pem::PemObject as _;

    use super::*;

    /// The common name zk1.example, and no alternative names.
    const COMMON_NAME_ONLY: &str = "\
-----BEGIN CERTIFICATE-----
MIIBLjCB1KADAgECAhRpaojOGqLlqBMvZTakhD5SU2PtSDAKBggqhkjOPQQDAjAW
MRQwEgYDVQQDDAt6azEuZXhhbXBsZTAgFw0yNjEyMTgwNDA5MzlaGA8yMTI2MTEy
NDA0MDkzOVowFjEUMBIGA1UEAwwLemsxLmV4YW1wbGUwWTATBgcqhkjOPQIBBggq
hkjOPQMBBwNCAASYhxPiWvs+waWXdor9OgtASEEN7U+LvalMGbRtyJh6nMbji1v0
2X8oKxjke8MB2oLa5n205M1ocJK3yjWR5CwcMAoGCCqGSM49BAMCA0kAMEYCIQDs
uU88V3gMI/nea2oICTmgKiqoQG9PgY5xjO3bI5OFggIhAJyVBUcx2u8iqYWaT8O+
/l+zRb5BkMV6jA4IVZTayQyc
-----END CERTIFICATE-----";
    /// The common name *.example, and no alternative names.
    const WILDCARD_CERT: &str = "\
-----BEGIN CERTIFICATE-----
MIIBKTCB0KADAgECAhQPwY8/BYofWc8DN+n2cIElyp33/TAKBggqhkjOPQQDAjAU
MRIwEAYDVQQDDAkqLmV4YW1wbGUwIBcNMjYxMjE4MDQwOTM5WhgPMjEyNjExMjQw
NDA5MzlaMBQxEjAQBgNVBAMMCSouZXhhbXBsZTBZMBMGByqGSM49AgEGCCqGSM49
AwEHA0IABJiHE+Ja+z7BpZd2iv06C0BIQQ3tT4u9qUwZtG3ImHqcxuOLW/TZfygr
GOR7wwHagtrmfbTkzWhwkrfKNZHkLBwwCgYIKoZIzj0EAwIDSAAwRQIgVcsAeC82
gD6SgT2RhKkbL804a2H2ceMiMmlalGMbAngCIQDL7EVlYLCzzJnWA7aPpslANZbB
CjW8YSkbJ2klVJ4NkA==
-----END CERTIFICATE-----";
    /// The common name zk1.example, and the alternative name zk2.example.
    const ALT_NAME_CERT: &str = "\
-----BEGIN CERTIFICATE-----
MIIBSjCB8KADAgECAhRJflizLaHnNn1Jyh7RJHgXSbovTDAKBggqhkjOPQQDAjAW
MRQwEgYDVQQDDAt6azEuZXhhbXBsZTAgFw0yNjEyMTgwNDA5MzlaGA8yMTI2MTEy
NDA0MDkzOVowFjEUMBIGA1UEAwwLemsxLmV4YW1wbGUwWTATBgcqhkjOPQIBBggq
hkjOPQMBBwNCAASYhxPiWvs+waWXdor9OgtASEEN7U+LvalMGbRtyJh6nMbji1v0
2X8oKxjke8MB2oLa5n205M1ocJK3yjWR5CwcoxowGDAWBgNVHREEDzANggt6azIu
ZXhhbXBsZTAKBggqhkjOPQQDAgNJADBGAiEAtEEOL9utKEeJo6Dve0U2CfvxV9zm
kBxr86hOwx/iEBkCIQDHhmuWepkfenA5SKFm0YYM6i8V/i8LJjyHTmu6RNY4eQ==
-----END CERTIFICATE-----";

    #[test]
    fn common_name_is_used_only_without_alternative_names() {
        let cases = [
            (COMMON_NAME_ONLY, "zk1.example", true),
            (COMMON_NAME_ONLY, "ZK1.example", true),
            (COMMON_NAME_ONLY, "zk2.example", false),
            (COMMON_NAME_ONLY, "127.0.0.1", false),
            (WILDCARD_CERT, "zk7.example", true),
            (WILDCARD_CERT, "example", false),
            (WILDCARD_CERT, "a.zk7.example", false),
            (ALT_NAME_CERT, "zk2.example", true),
            (ALT_NAME_CERT, "zk1.example", false),
        ];
        for (certificate, host, accepted) in cases {
            let der = CertificateDer::from_pem_slice(certificate.as_bytes()).expect("PEM");
            let certificate = crate::certificate::parse(&der).expect("a certificate");
            let name = ServerName::try_from(host).expect("a name");
            assert_eq!(check_host(&certificate, &name).is_ok(), accepted, "{host}");
        }
    }
}
