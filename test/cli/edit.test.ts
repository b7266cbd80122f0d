// Goal: `raftway edit` writes what the user saved, or keeps it. Method: the editor is a shell script.
// @module-tag slow
import { randomBytes } from 'node:crypto'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { deriveSealKey } from '#shared/definitions/secrets/seal.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { CommandBench } from './command-bench.ts'
import type { Ran } from './terminal.ts'

const DEFINITIONS = `
kind: Secret
name: password
spec: { value: hunter2, description: old }
---
kind: Consumer
name: alice
spec: { roles: [old] }
`

let node: CommandBench
let folder: string
beforeAll(async () => {
  node = await CommandBench.open([deriveSealKey(randomBytes(32))])
})
afterAll(() => node.close())
beforeEach(async () => {
  folder = temporaryFolder()
  await node.empty()
  await node.run('apply -f -', { stdin: DEFINITIONS })
})

/** Each round is the shell command of one editor session. `seen-N` in `folder` is what session N was shown. */
async function edit(what: string, ...rounds: readonly string[]): Promise<Ran> {
  const cases = rounds.map((round, at) => `${at}) ${round} ;;`).join('\n')
  const script = `cd ${folder}; n=$(ls | grep -c seen); cp "$1" seen-$n\ncase $n in\n${cases}\n*) exit 9 ;;\nesac\n`
  await writeFile(join(folder, 'editor'), script)
  const env = { PATH: process.env['PATH'] ?? '', VISUAL: `sh ${folder}/editor`, EDITOR: 'false' }
  return node.run(`edit ${what}`, { env })
}

const replace = (from: string, to: string): string =>
  `sed 's/${from}/${to}/' "$1" >new && cp new "$1"`
const stored = async (what: string): Promise<string> => (await node.run(`get ${what} -o yaml`)).out

async function keptText({ said }: Ran): Promise<string> {
  const file = /kept in (\S+)/.exec(said)?.[1] ?? 'none'
  const text = await readFile(file, 'utf8')
  await rm(dirname(file), { recursive: true })
  return text
}

test('a secret keeps its value, which the editor never sees', async () => {
  const before = await stored('secret password')
  expect(await edit('secret password', replace('old', 'new'))).toMatchObject({
    exit: 0,
    out: 'Secret/password changed\n',
  })
  expect(await stored('secret password')).toBe(before.replace('old', 'new'))
  expect(await readFile(join(folder, 'seen-0'), 'utf8')).not.toContain('hunter2')
  expect(
    (await node.run('apply -f -', { stdin: DEFINITIONS.replace('old }', 'new }') })).out,
  ).toContain('Secret/password unchanged')
})

test('the keys of a consumer stay', async () => {
  await node.run('key create alice --name laptop')
  const before = await stored('consumer alice')
  expect((await edit('consumer alice', replace('- old', '- new'))).exit).toBe(0)
  expect(await stored('consumer alice')).toBe(before.replace('- old', '- new'))
})

test.for(['true', ': >"$1"', 'echo "# note" >>"$1"'])(
  'nothing is written after: %s',
  async (round) => {
    expect(await edit('consumer alice', round)).toMatchObject({
      exit: 0,
      out: 'Consumer/alice unchanged\n',
    })
  },
)

test('errors of syntax, schema and references reopen the editor, with their lines and the changes', async () => {
  await node.run('apply -f -', {
    stdin:
      'kind: Api\nname: shop\nspec: { routes: [{ path: / }], upstream: pets }\n---\nkind: Upstream\nname: pets\nspec: { targets: [{ url: "http://a" }] }',
  })
  const lines = [
    'upstream: pets',
    'upstream: a: b',
    'upstrem: none',
    'upstream: none',
    'upstream: http:\\/\\/b',
  ]
  const ran = await edit(
    'api shop',
    ...lines.slice(1).map((to, at) => replace(lines[at] ?? '', to)),
  )
  expect(ran.exit).toBe(0)
  for (const round of [1, 2, 3]) {
    const seen = await readFile(join(folder, `seen-${round}`), 'utf8')
    const marked = Array.from(
      seen.matchAll(/^#\| +line (\d+)/gm),
      ([, line]) => seen.split('\n')[Number(line) - 1],
    )
    expect(marked).toContain(`  ${lines[round]}`)
  }
  expect(await stored('api shop')).toContain('http://b')
})

test.for([
  ['giving up on an error', [replace('roles:', 'mine:'), 'true'], 8],
  ['giving up on another name', [replace('name: alice', 'name: mine'), 'true'], 8],
  ['a failing editor', [`${replace('- old', '- mine')}; exit 1`], 1],
] as const)('the changes are kept after %s', async ([, rounds, exit]) => {
  const before = await stored('consumers')
  const ran = await edit('consumer alice', ...rounds)
  expect(ran.exit).toBe(exit)
  expect(await keptText(ran)).toContain('mine')
  expect(await stored('consumers')).toBe(before)
})

test('a concurrent change is not overwritten', async () => {
  const editing = edit(
    'consumer alice',
    `mkfifo go; touch open; cat go; ${replace('- old', '- mine')}`,
  )
  await expect.poll(() => readFile(join(folder, 'open'), 'utf8')).toBe('')
  await node.run('apply -f -', { stdin: DEFINITIONS.replace('[old]', '[theirs]') })
  await writeFile(join(folder, 'go'), '')
  const ran = await editing
  expect([ran.exit, ran.said]).toEqual([4, expect.stringContaining('while you were editing')])
  expect(await keptText(ran)).toContain('- mine')
  expect(await stored('consumer alice')).toContain('- theirs')
})

test('a key that is revoked during the edit is a conflict, and stays revoked', async () => {
  await node.run('key create alice --name laptop')
  const editing = edit(
    'consumer alice',
    `mkfifo go; touch open; cat go; ${replace('- old', '- mine')}`,
  )
  await expect.poll(() => readFile(join(folder, 'open'), 'utf8')).toBe('')
  await node.run('key revoke alice laptop')
  await writeFile(join(folder, 'go'), '')
  const ran = await editing
  expect(ran.exit).toBe(4)
  expect(await keptText(ran)).toContain('- mine')
  expect(await stored('consumer alice')).not.toContain('laptop')
})

test('a Token is edited only with --access', async () => {
  await node.run('token create --role viewer --name edited')
  const promote = replace('role: viewer', 'role: admin')
  expect(await edit('token edited', promote)).toMatchObject({ exit: 2 })
  expect(await edit('token edited --access', promote)).toMatchObject({ exit: 0 })
  expect(await stored('token edited')).toContain('role: admin')
})
