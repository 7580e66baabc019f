#!/bin/sh
# Writes the stores that tests/stores.rs reads, with OpenSSL and Java's keytool. All passwords are "secret", that of the key in
# own-key-password.jks is "other-secret".
set -eu
cd "$(dirname "$0")"
rm -f ./*.jks ./*.p12 ./*.pem
days="-days 36500"
openssl ecparam -name prime256v1 -genkey -noout -out ca.key
openssl req -x509 -new -key ca.key -subj "/CN=Test CA" $days -out ca.pem
openssl ecparam -name prime256v1 -genkey -noout -out node.key
openssl req -new -key node.key -subj "/CN=node1.example" -out node.csr
openssl x509 -req -in node.csr -CA ca.pem -CAkey ca.key -CAcreateserial $days -out node.crt
openssl pkcs8 -topk8 -nocrypt -in node.key -out node.pk8
cat node.pk8 node.crt ca.pem > node.pem
cat node.key node.crt ca.pem > node-sec1.pem
openssl pkcs8 -topk8 -v2 aes256 -in node.key -passout pass:secret -out node.enc
cat node.enc node.crt ca.pem > node-encrypted.pem
openssl pkcs12 -export -inkey node.key -in node.crt -certfile ca.pem -name node -passout pass:secret -out openssl.p12
openssl pkcs12 -export -nokeys -in ca.pem -passout pass:secret -out openssl-trust.p12
from="-srckeystore openssl.p12 -srcstorepass secret -alias node -deststorepass secret"
keytool -importkeystore $from -deststoretype PKCS12 -destkeystore java.p12
keytool -J-Dkeystore.pkcs12.legacy -importkeystore $from -deststoretype PKCS12 -destkeystore java-8.p12
keytool -importkeystore $from -destkeypass secret -deststoretype JKS -destkeystore java.jks
keytool -importkeystore $from -destkeypass other-secret -deststoretype JKS -destkeystore own-key-password.jks
trust="-importcert -noprompt -alias ca -file ca.pem -storepass secret"
keytool $trust -storetype PKCS12 -keystore java-trust.p12
keytool $trust -storetype JKS -keystore java-trust.jks
rm -f ca.key ca.srl node.key node.csr node.crt node.pk8 node.enc
