import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { raftway } from '#test/cli/terminal.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

const LOGIN = { plugins: [{ name: 'basic-auth', config: { hide_credentials: false } }] }
const HIDDEN = { plugins: [{ name: 'basic-auth', config: { hide_credentials: true } }] }

test.each([
  [{ plugins: [...LOGIN.plugins, { name: 'rate-limiting', config: { year: 9 } }] }, {}, true],
  [LOGIN, {}, false],
  [LOGIN, LOGIN, false],
  [HIDDEN, {}, false],
])('an import notes if a route loses a credential: %j beside %j', async (admin, open, isNoted) => {
  const routes = [
    { name: 'admin', paths: ['/admin'], ...admin },
    { name: 'open', paths: ['/open'], ...open },
  ]
  const services = [{ name: 'shop', url: 'http://shop.internal', routes }]
  const file = join(temporaryFolder(), 'kong.json')
  await writeFile(file, JSON.stringify({ _format_version: '3.0', services }))
  const { exit, said } = await raftway(['import', 'kong', file])
  const note = 'note: the API shop forwards Authorization (basic) only on the routes that verify it'
  expect([exit, said.includes(note)]).toEqual([0, isNoted])
})
