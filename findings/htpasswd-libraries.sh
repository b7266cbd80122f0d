#!/usr/bin/env bash
# The usual npm packages for the hashes of an htpasswd file reject some correct passwords.
#
# One would guess: a hash from `openssl passwd` verifies with unixcrypt ($5$, $6$) and apache-md5 ($apr1$), whatever the password.
# What happens: unixcrypt 3.0.4 rejects a password of 32 or 64 bytes for $5$, and one of 64 bytes for $6$. One byte more or less works.
#   apache-md5 1.1.8 rejects a password with a character outside ASCII.
# Why: unixcrypt repeats a digest while `offset + digestSize < length`, and then adds `length % digestSize` bytes, so it omits the last
#   block if the length is a multiple of the digest size (dist/index.js). apache-md5 hashes the password as "ascii" (src/index.js).
# Why it matters: generated passwords often have exactly 32 or 64 characters, such as those of `openssl rand -hex 16`. After a move from
#   nginx or Apache to a gateway that uses these packages, those users get 401 while all others can log in.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
echo '{"private":true,"type":"module"}' > package.json
npm install --silent --no-audit --no-fund unixcrypt@3.0.4 apache-md5@1.1.8
cat > run.js <<'JS'
import { execFileSync } from 'node:child_process'
import apacheMd5 from 'apache-md5'
import { verify } from 'unixcrypt'

const hashOf = (format, password) =>
  execFileSync('openssl', ['passwd', format, password], { encoding: 'utf8' }).trim()

const rejectedLengths = (format) =>
  [31, 32, 33, 63, 64, 65].filter((length) => {
    const password = 'a'.repeat(length)
    return !verify(password, hashOf(format, password))
  })

const apr1 = ['password', 'pässword'].filter((password) => {
  const hash = hashOf('-apr1', password)
  return apacheMd5(password, hash) !== hash
})

const rejected = JSON.stringify({ sha256: rejectedLengths('-5'), sha512: rejectedLengths('-6'), apr1 })
console.log('correct passwords that are rejected:', rejected)
if (rejected !== '{"sha256":[32,64],"sha512":[64],"apr1":["pässword"]}') throw new Error('this has changed')
JS
node run.js
