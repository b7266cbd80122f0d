#!/usr/bin/env bash
# rclone 1.73.3 (`rclone serve s3`) with @aws-sdk/client-s3 3.1194.0.
#
# One would guess: an object that the SDK has stored can be read back in parts with Range.
# What happens: the SDK sends x-amz-checksum-crc32 with the upload. rclone keeps it as metadata, and returns it with every
#   response, also with a 206 for a part. The SDK compares it with the part, and throws "Checksum mismatch".
# Source: seen in a run, with no proxy in between. The SDK validates response checksums by default (responseChecksumValidation).
# Why it matters: the error suggests that something on the path has changed the body, so the gateway is blamed first.
set -euo pipefail
folder=$(mktemp -d)
server=
trap '[ -z "$server" ] || kill "$server"; rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -q -y -p "$PWD/env" -c conda-forge rclone=1.73.3 >/dev/null
npm install --silent --prefix . @aws-sdk/client-s3@3.1194.0
mkdir -p data/bucket
port=$(node -e "const s = net.createServer().listen(0, '127.0.0.1', () => { console.log(String(s.address().port)); s.close() })")
env/bin/rclone serve s3 --config /dev/null --addr "127.0.0.1:$port" --auth-key test,test-secret data 2>/dev/null &
server=$!
curl -s -o /dev/null --retry 20 --retry-connrefused --retry-delay 1 "http://127.0.0.1:$port/"

cat > main.mjs <<'END'
import { GetObjectCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3'
const credentials = { accessKeyId: 'test', secretAccessKey: 'test-secret' }
const client = new S3Client({ endpoint: process.argv[2], credentials, region: 'us-east-1', forcePathStyle: true })
const object = { Bucket: 'bucket', Key: 'a.txt' }
await client.send(new PutObjectCommand({ ...object, Body: 'hello world' }))
for (const Range of [undefined, 'bytes=0-4']) {
  const read = client.send(new GetObjectCommand({ ...object, Range })).then(({ Body }) => Body.transformToString())
  console.log(`${Range ?? 'whole'}: ${await read.catch((error) => error.message.split(':')[0])}`)
}
END
seen=$(node main.mjs "http://127.0.0.1:$port")
echo "$seen"
[ "$seen" = 'whole: hello world
bytes=0-4: Checksum mismatch' ]
