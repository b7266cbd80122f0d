#!/usr/bin/env bash
# Node 26.10 loses tls.createSecureContext if toLegacyObject() of a certificate is called before node:tls is loaded.
#
# One would guess: the order in which a program uses node:crypto and node:tls does not matter.
# What happens: the function is undefined for the rest of the process, and calling it raises a TypeError. Reading the
# certificate's `subject`, `raw` or `publicKey` has no such effect.
# Why: lib/internal/crypto/x509.js loads internal/tls/common, which loads node:tls in a cycle. node:tls copies the
# function from the exports of internal/tls/common before they are set.
# Why it matters: a gateway that loads TLS lazily works at its first start, and fails at the second one, when it finds its
# certificate on disk and reads it first.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
echo '{"private":true,"allowScripts":{"node":true}}' > package.json
npm install --silent --no-audit --no-fund node@26.10.0
node=node_modules/.bin/node
"$node" -p "require('node:tls').rootCertificates[0]" > root.pem
cat > run.js <<'JS'
const { X509Certificate } = require('node:crypto')
const certificate = new X509Certificate(require('node:fs').readFileSync('root.pem'))
if (process.argv[2] === 'legacy') certificate.toLegacyObject()
else void certificate.subject
console.log(typeof require('node:tls').createSecureContext)
JS
seen="subject: $("$node" run.js subject), toLegacyObject: $("$node" run.js legacy)"
echo "$("$node" --version): $seen"
[ "$seen" = 'subject: function, toLegacyObject: undefined' ]
