// Goal: `validate` accepts the requests of a client that openapi-python-client generates from the same document, and Pydantic's durations.
import { execFile } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { temporaryFolder } from '#test/kit/folders.ts'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'
import { bodyBench } from '#test/gateway/support/body-bench.ts'

const form = {
  type: 'object',
  properties: {
    draft: { type: 'boolean', default: false },
    wait: { type: 'string', format: 'duration' },
  },
}
const post = {
  operationId: 'send',
  parameters: [
    { name: 'flag', in: 'path', required: true, schema: { type: 'boolean' } },
    { name: 'at', in: 'path', required: true, schema: { type: 'string', format: 'date-time' } },
    {
      name: 'ids',
      in: 'query',
      explode: false,
      schema: { type: 'array', items: { type: 'integer' } },
    },
  ],
  requestBody: { required: true, content: { 'multipart/form-data': { schema: form } } },
  responses: { 200: { description: 'ok' } },
}
const openapi = JSON.stringify({
  openapi: '3.1.0',
  info: { title: 'shop', version: '1' },
  paths: { '/{flag}/{at}': { post } },
})

const SCRIPT = `
import sys
from datetime import datetime, timedelta
from pydantic import TypeAdapter
from shop import Client
from shop.api.default import send
from shop.models import SendBody

at = datetime.fromisoformat('2026-01-02T03:04:05+01:00')
for seconds, ids in [(0.5, [1, 2]), (-90000.25, [1]), (40000000, [1, 2]), (1, [1, 'x'])]:
    wait = TypeAdapter(timedelta).dump_python(timedelta(seconds=seconds), mode='json')
    response = send.sync_detailed(True, at, client=Client(base_url=sys.argv[1]), ids=ids, body=SendBody(wait=wait))
    print(int(response.status_code))
`

test(
  'the requests of a generated Python client are valid',
  needs('openapi-python-client'),
  async () => {
    const bench = await bodyBench({ validate: { openapi } }, (response) => response.end())
    const cwd = temporaryFolder()
    const python = (...args: string[]) =>
      promisify(execFile)(pathOf('openapi-python-client'), args, { cwd })
    await writeFile(join(cwd, 'openapi.json'), openapi)
    await writeFile(join(cwd, 'config.json'), '{"post_hooks":[]}')
    const generate =
      'generate --path openapi.json --config config.json --meta none --output-path shop'
    await python('-m', 'openapi_python_client', ...generate.split(' '))
    expect((await python('-c', SCRIPT, bench.worker.url)).stdout).toBe('200\n200\n200\n400\n')
  },
)
