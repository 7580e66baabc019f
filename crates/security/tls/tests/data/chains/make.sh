#!/bin/sh
# Writes the certificates, keys and revocation lists that the handshake tests read. Needs OpenSSL 3.0, whose `x509 -req` writes
# version 1 without extensions, and Java's keytool. NAME.crt is a certificate followed by its chain. It belongs to NAME.key if that
# file exists, and otherwise to shared.key. All passwords are "secret".
set -eu
cd "$(dirname "$0")"
out=$PWD
rm -f ./*.crt ./*.key ./*.crl ./*.jks ./*.p12
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
CA=basicConstraints=critical,CA:TRUE
LEAF=basicConstraints=CA:FALSE

ec() { openssl genpkey -quiet -algorithm EC -pkeyopt "ec_paramgen_curve:${2:-P-256}" -out "$1.key"; }
rsa() { openssl genpkey -quiet -algorithm RSA -pkeyopt "rsa_keygen_bits:$2" -out "$1.key"; }
key() { if [ -f "$1.key" ]; then echo "$1.key"; else echo shared.key; fi; }

# issue NAME ISSUER EXTENSIONS [OPTION...]: self-signed if ISSUER is NAME; version 1 without extensions.
issue() {
    name=$1 issuer=$2 extensions=$3
    shift 3
    openssl req -new -key "$(key "$name")" -subj "/CN=${subject:-$name}" -out request
    subject=
    if [ -n "$extensions" ]; then
        printf '%b\n' "$extensions" > extensions
        set -- -extfile extensions "$@"
    fi
    if [ "$issuer" = "$name" ]; then
        openssl x509 -req -in request -key "$(key "$name")" -days 36500 "$@" -out "$name.crt"
    else
        openssl x509 -req -in request -CA "$issuer.crt" -CAkey "$(key "$issuer")" -days 36500 "$@" -out "$name.crt"
        [ "$issuer" = root ] || cat "$issuer.crt" >> "$name.crt"
    fi
}

# signer NAME ISSUER EXTENSIONS [OPTION...]: also issues by-NAME.
signer() {
    [ -f "$1.key" ] || ec "$1"
    issue "$@"
    issue "by-$1" "$1" "$LEAF"
}

# list NAME ISSUER DAYS EXTENSIONS [REVOKED...]: version 1 without extensions.
list() {
    name=$1 issuer=$2 days=$3 extensions=$4
    shift 4
    : > index
    printf '[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=sha256\n[extensions]\n%b\n' "$extensions" > ca.cnf
    ca="openssl ca -config ca.cnf -cert $issuer.crt -keyfile $issuer.key"
    for revoked; do $ca -revoke "$revoked.crt"; done
    $ca -gencrl -crldays "$days" ${extensions:+-crlexts extensions} -out "$name.crl"
}

ec shared
ec root
issue root root "$CA"
issue plain root "$LEAF"

# Signers that are CAs, and signers that are not.
signer intermediate root "$CA"
signer v1-root v1-root ""
signer not-ca not-ca "$LEAF"
signer no-constraints no-constraints subjectKeyIdentifier=hash
signer no-cert-sign root "$CA\nkeyUsage=digitalSignature"
signer v1 root ""
subject=root signer v1-named-root root ""
subject=root signer other-root other-root "$CA"
ec last-ca
issue last-ca root "$CA,pathlen:0"
signer too-deep last-ca "$CA"
signer constrained root "$CA\nnameConstraints=critical,permitted;DNS:example.com,permitted;email:example.com"
issue inside constrained subjectAltName=DNS:a.example.com
issue outside constrained subjectAltName=DNS:a.example.org
signer policy-ca root "$CA\ncertificatePolicies=critical,1.2.3.4\ninhibitAnyPolicy=critical,0"

# Unusual certificates that Java accepts.
issue any-purpose root extendedKeyUsage=anyExtendedKeyUsage
issue policy root certificatePolicies=critical,1.2.3.4
issue long-serial root "$LEAF" -set_serial 0xabababababababababababababababababababababab
issue p256-sha512 root "$LEAF" -sha512
ec p384 P-384
issue p384 root "$CA"
issue p384-sha512 p384 "$LEAF" -sha512
ec p521 P-521
signer p521 root "$CA"
issue p521-sha384 p521 "$LEAF" -sha384
issue p521-sha512 p521 "$LEAF" -sha512
rsa rsa 2048
signer rsa root "$CA"
issue pss rsa "$LEAF" -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest
issue ip-only root subjectAltName=IP:127.0.0.1
# Java omits the public key from an EC private key.
keytool -genkeypair -keyalg EC -groupname secp256r1 -dname CN=keytool -validity 36500 -storepass secret -keystore keytool.p12
keytool -importcert -noprompt -file no-constraints.crt -storetype JKS -storepass secret -keystore no-constraints.jks

# Certificates that are rejected.
issue expired root "$LEAF" -days 1
issue server-only root extendedKeyUsage=serverAuth
issue client-only root extendedKeyUsage=clientAuth
issue unknown-extension root 1.2.3.4=critical,ASN1:NULL
issue sha1 rsa "$LEAF" -sha1
issue pss-long-salt rsa "$LEAF" -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:max
rsa rsa1024 1024
signer rsa1024 root "$CA"
openssl dsaparam -genkey -noout 2048 | openssl pkey -out dsa.key
issue dsa root "$LEAF"
ec secp256k1 secp256k1
issue secp256k1 root "$LEAF"

# Revocation lists.
list root root 36500 ""
list root-revokes root 36500 authorityKeyIdentifier=keyid plain v1 long-serial intermediate
openssl crl -in root-revokes.crl -outform DER -out root-revokes-der.crl
list root-expired root 1 ""
list other-root other-root 36500 ""
list intermediate intermediate 36500 ""
list root-only-cas root 36500 'issuingDistributionPoint=critical,@point\n[point]\nonlyCA=TRUE'
list root-part-1 root 36500 'issuingDistributionPoint=critical,@point\n[point]\nfullname=URI:http://ca.example/1.crl'
list root-delta root 36500 2.5.29.27=critical,ASN1:INTEGER:1
issue in-part-1 root crlDistributionPoints=URI:http://ca.example/1.crl
issue in-part-2 root crlDistributionPoints=URI:http://ca.example/2.crl

# A third level below the revoked intermediate CA, and key usages of end entities.
signer issuing intermediate "$CA"
list issuing issuing 36500 ""
issue signs intermediate keyUsage=digitalSignature
issue does-not-sign intermediate keyUsage=keyAgreement

# shared.key, encrypted in several ways.
encrypt="-in shared.key -passout pass:secret"
openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES $encrypt -out shared-3des.key
openssl pkcs8 -topk8 -v1 PBE-SHA1-2DES $encrypt -out shared-2des.key
openssl ec -aes256 $encrypt -out shared-traditional.key

cp ./*.crt ./*.crl ./*.jks ./*.p12 shared*.key v1.key intermediate.key not-ca.key p384.key p521.key rsa.key rsa1024.key dsa.key \
    secp256k1.key "$out"
cd "$out"
rm last-ca.crt too-deep.crt constrained.crt by-constrained.crt policy-ca.crt other-root.crt
chmod 644 ./*.key
