#!/usr/bin/env bash
# Claude Code does not stop at a 400, even with `X-Should-Retry: false`.
#
# One would guess: 400 is the status at which every client gives up.
# What happens: it sends the call about a dozen times, and changes to another model on the way. After 402 it tries other
# models too, but not if the error has the type `billing_error`.
# Why it matters: a gateway that refuses a model with 400 moves the user to an older one, and nobody reads its message.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
echo '{"private":true,"type":"module"}' > package.json
npm install --silent --no-audit --no-fund @anthropic-ai/claude-code@2.1.358
cat > run.js <<'JS'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'

for (const [status, type] of [[400, 'invalid_request_error'], [402, 'permission_error'], [402, 'billing_error']]) {
  const models = []
  const server = createServer(async (request, response) => {
    if (request.method === 'POST') models.push((await json(request)).model)
    response.writeHead(status, { 'Content-Type': 'application/json', 'X-Should-Retry': 'false' })
    response.end(JSON.stringify({ type: 'error', error: { type, message: 'refused' } }))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const env = {
    PATH: process.env.PATH,
    HOME: process.cwd(),
    ANTHROPIC_API_KEY: 'none',
    ANTHROPIC_BASE_URL: `http://127.0.0.1:${server.address().port}`,
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
  }
  await once(spawn('node_modules/.bin/claude', ['-p', 'Hello'], { env, stdio: 'ignore', timeout: 60_000 }), 'exit')
  server.close()
  console.log(`Claude Code 2.1.358 after ${status} ${type}: ${models.length} calls, ${new Set(models).size} models`)
  if (type !== 'billing_error' ? new Set(models).size < 2 : models.length !== 1) throw new Error('this has changed')
}
JS
node run.js
