import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { ImportOutput } from '../../source.ts'
import { raftway } from '#test/cli/terminal.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

test.for([
  [
    'server a:81; server b:81 backup;',
    { targets: [{ url: 'http://a:81' }, { url: 'http://b:81', backup: true }] },
  ],
  ['server a:81 down; server b:81 backup;', { targets: [{ url: 'http://b:81' }] }],
  ['least_time header; server a:81;', { balance: 'latency', targets: [{ url: 'http://a:81' }] }],
] as const)('the upstream block "%s" is imported', async ([block, wanted]) => {
  const file = join(temporaryFolder(), 'a.conf')
  await writeFile(
    file,
    `upstream app { ${block} } server { location / { proxy_pass http://app; } }`,
  )
  const { out } = await raftway(['import', 'nginx', file, '-o', 'json'])
  const { definitions } = JSON.parse(out) as ImportOutput
  const specs = definitions.flatMap(({ spec }) => [spec, (spec as { upstream?: object }).upstream])
  expect(specs).toContainEqual(expect.objectContaining(wanted))
})
