#!/usr/bin/env bash
# A node:http2 server emits `end` for half an upload, if the client cancels it after the response is complete.
#
# One would guess: `end` means that END_STREAM came. A stream that is reset emits `aborted` or `error` instead.
# What happens: the client sends 3 of 10 announced bytes, and then RST_STREAM with CANCEL. The server's stream emits `end`,
# and neither `aborted` nor `error`. With INTERNAL_ERROR it emits `error`, and no `end`.
# Why: `_destroy` in lib/internal/http2/core.js ends the readable side, and does not count CANCEL as an error. `aborted`
# only says that the response was cut short.
# Why it matters: CANCEL is the natural code for a proxy whose client has left. A target that responds with 202 and then
# stores the body keeps half of it as a whole one. So a gateway should reset half a request with another code.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
echo '{"private":true,"type":"module","allowScripts":{"node":true}}' > package.json
npm install --silent --no-audit --no-fund node@26.10.0
cat > run.js <<'JS'
import { once } from 'node:events'
import { connect, createServer } from 'node:http2'

async function eventsAfter(giveUp) {
  const server = createServer()
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const session = connect(`http://127.0.0.1:${server.address().port}`)
  const controller = new AbortController()
  const upload = session.request({ ':method': 'POST', 'content-length': 10 }, { signal: controller.signal })
  upload.on('error', () => {}).write('abc')
  const [stream] = await once(server, 'stream')
  const events = []
  for (const name of ['end', 'aborted', 'error']) stream.on(name, () => events.push(name))
  const closed = new Promise((resolve) => stream.resume().on('close', resolve))
  stream.respond({ ':status': 202 }, { endStream: true })
  await once(upload, 'response')
  giveUp(upload, controller)
  await closed
  session.destroy()
  server.close()
  return `code ${stream.rstCode}: ${events.join(', ')}`
}

const cancelled = await eventsAfter((_upload, controller) => controller.abort())
const failed = await eventsAfter((upload) => upload.destroy(new Error('failed')))
console.log(`node ${process.version}\n  CANCEL,         ${cancelled}\n  INTERNAL_ERROR, ${failed}`)
if (cancelled !== 'code 8: end' || failed !== 'code 2: error') {
  console.error('this has changed')
  process.exit(1)
}
JS
node_modules/.bin/node run.js
