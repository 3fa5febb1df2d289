#!/usr/bin/env bash
# Regenerates the fixtures in this directory with OpenSSL 3.0 and a JDK. The keys protect nothing, the certificates are
# valid for 100 years, and every password is "changeit".
set -euo pipefail
cd "$(dirname "$0")"
rm -f ./*.der ./*.pem ./*.key ./*.p12 ./*.jks ./*.txt
days=36500 pass=pass:changeit
ec=(-newkey ec -pkeyopt ec_paramgen_curve:P-256)
leaf=(-addext basicConstraints=CA:FALSE -CA ca.pem -CAkey ca.key)
certificate() { openssl req -x509 -nodes -days $days -keyout "$1.key" -out "$1.pem" "${@:2}"; }
store() { keytool -J-XX:TieredStopAtLevel=1 -noprompt -storepass changeit "$@"; }

certificate ca "${ec[@]}" -subj /CN=ca
certificate ec "${ec[@]}" "${leaf[@]}" -subj /CN=ec -addext subjectAltName=DNS:localhost
# No subject alternative name.
certificate rsa -newkey rsa:2048 "${leaf[@]}" -subj /CN=localhost
certificate self-signed "${ec[@]}" -subj /CN=self -addext basicConstraints=critical,CA:TRUE
openssl req -new -key ec.key -subj /CN=v1 | openssl x509 -req -days $days -CA ca.pem -CAkey ca.key -out v1.pem

openssl rsa -in rsa.key -traditional -out rsa-pkcs1.key
openssl ec -in ec.key -out ec-sec1.key
openssl ec -in ec.key -aes128 -passout $pass -out ec-traditional-encrypted.key
openssl pkcs8 -topk8 -in ec.key -passout $pass -out ec-pbes2.key
openssl pkcs8 -topk8 -in ec.key -passout $pass -v1 PBE-SHA1-3DES -out ec-pbes1.key

openssl pkcs12 -export -in ec.pem -inkey ec.key -certfile ca.pem -passout $pass -out openssl.p12
openssl pkcs12 -export -legacy -in ec.pem -inkey ec.key -passout $pass -out openssl-legacy.p12
openssl pkcs12 -export -nokeys -in ca.pem -passout $pass -out openssl-trust.p12
# A self-signed key entry and a trusted certificate entry.
store -genkeypair -keystore keytool.p12 -keyalg EC -dname CN=keytool -ext san=dns:localhost -validity $days
store -importcert -keystore keytool.p12 -alias ca -file ca.pem
store -importcert -keystore trust.jks -storetype JKS -file ca.pem
store -importkeystore -srckeystore openssl.p12 -srcstorepass changeit -destkeystore ec.jks -deststoretype JKS

# names.txt is how Java prints the subject of names.der.
certificate names "${ec[@]}" -utf8 -multivalue-rdn -subj \
  '/DC=org/C=DE/ST=a=b#c/L=Köln/street=<1>;/O=Acme, "Inc."/OU=x\+y\\z+UID=7/title=Dr/CN=  two  /emailAddress=a@b.c'
jshell -s --execution local - <<'JAVA'
var factory = java.security.cert.CertificateFactory.getInstance("X.509");
var certificate = (java.security.cert.X509Certificate) factory.generateCertificate(new FileInputStream("names.pem"));
Files.writeString(Path.of("names.txt"), certificate.getSubjectX500Principal().getName() + "\n");
JAVA
openssl x509 -in names.pem -outform DER -out names.der
rm ca.key names.key names.pem
