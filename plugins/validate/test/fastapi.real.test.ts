// Goal: with the document that FastAPI generates, `validate` accepts and rejects the same requests as FastAPI itself.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { testPlugin } from 'raftway/testing'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'
import validate from '../plugin.ts'

const SCRIPT = `
import json, sys
from datetime import time
from fastapi import FastAPI, Path
from fastapi.testclient import TestClient
from pydantic import NaiveDatetime
app = FastAPI()
@app.get("/files/{p:path}")
def read(p: str = Path(max_length=3, json_schema_extra={"x-catch-all": True}), at: time | None = None, since: NaiveDatetime | None = None): pass
print(json.dumps([app.openapi(), [TestClient(app).get(url).is_success for url in sys.argv[1:]]]))
`
const URLS = [
  'a/b',
  '',
  'a/b/c',
  'a?at=09:30:00',
  'a?at=25:00:00',
  'a?since=2026-01-02T03:04:05',
].map((rest) => `/files/${rest}`)

test(
  'FastAPI and the gateway agree on catch-all paths and local times',
  needs('fastapi'),
  async () => {
    const { stdout } = await promisify(execFile)(pathOf('fastapi'), ['-c', SCRIPT, ...URLS])
    const [document, expected] = JSON.parse(stdout) as [object, boolean[]]
    await using gateway = await testPlugin(validate, {
      openapi: JSON.stringify(document),
      formats: { 'date-time': false },
    })
    const accepted: boolean[] = []
    for (const url of URLS)
      accepted.push((await gateway.send(`GET ${url} HTTP/1.1\r\n`)).status === 200)
    expect(accepted).toEqual(expected)
  },
)
