// Goal: `apply -f` and a gateway's `--definitions` read a folder in the same way, and only the first runs TypeScript.
// @module-tag slow
import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Readable } from 'node:stream'
import { describe, expect, onTestFinished, test } from 'vitest'
import { loadDefinitions } from '#cli/documents/load-definitions.ts'
import { DefinitionsDirectory } from '#gateway/config/sources/definitions-dir.ts'
import { readableJson } from '#shared/text/canonical-json.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { until } from '../kit/until.ts'
import { LAUNCHER, paste } from '../processes/command.ts'
import { raftway } from './terminal.ts'

type Files = Readonly<Record<string, string | { readonly link: string }>>

function write(files: Files, root = temporaryFolder()): string {
  for (const [name, content] of Object.entries(files)) {
    const path = join(root, name)
    mkdirSync(dirname(path), { recursive: true })
    if (typeof content === 'string') writeFileSync(path, content)
    else symlinkSync(content.link, path)
  }
  return root
}

const api = (name: string, route = ''): string =>
  `kind: Api\nname: ${name}\nspec: { upstream: 'http://h', routes: [{ path: /${name}, ${route} }] }\n`

/** Leaves the file `ran` in the root if it is run. */
const TRAP = `import { writeFileSync } from 'node:fs'\nwriteFileSync(import.meta.dirname + '/../ran', '')\nexport default []\n`

/** Both readers get the folder `d`, the file `a.env` and one environment variable. Returns each config that the gateway adopts. */
async function follow(root: string): Promise<unknown[][]> {
  const configs: unknown[][] = []
  const logger = { debug() {}, info() {}, warn() {}, error() {} }
  const variables = { files: [join(root, 'a.env')], names: ['NAME'], environment: { NAME: '007' } }
  const directory = new DefinitionsDirectory(
    join(root, 'd'),
    logger,
    ({ texts }) => void configs.push(texts.map((text) => JSON.parse(text))),
    { variables },
  )
  onTestFinished(() => directory.stop())
  await directory.start()
  return configs
}

async function load(root: string): Promise<unknown[]> {
  const terminal = { stdin: Readable.from([]), env: { NAME: '007' } }
  const args = { variables: [join(root, 'a.env')], env: 'NAME' }
  const loaded = await loadDefinitions([join(root, 'd')], terminal, args)
  return loaded.map(({ definition }) => ({ ...definition, revision: 0, createdRevision: 0 }))
}

describe('the command line and a gateway', () => {
  test('read the same definitions from a folder', async () => {
    const spec = { upstream: 'http://h', routes: [{ path: '/n' }] }
    const root = write({
      'a.env': 'PRIORITY=5',
      'd/a.yaml': api('${NAME}', 'priority: ${PRIORITY}'),
      'd/sub/b.yml': api('b', 'headers: { a: { file: text.yaml } }'),
      'd/sub/text.yaml': 'no definition\n',
      'd/sub/shop.test.json': readableJson({
        kind: 'Api',
        name: 'shop.test',
        spec,
        revision: 0,
        createdRevision: 0,
      }),
      'd/a.test.yaml': 'requests: []',
      'd/a.test.yml': 'requests: []',
      'd/a.test.json': '{"requests": []}',
      'd/raftway.schema.json': '{"oneOf": []}',
      'd/.github/ci.yaml': 'on: push',
      'd/trap.ts': TRAP,
    })
    const loaded = await load(root)
    expect(loaded).toMatchObject([
      { name: '007', spec: { routes: [{ priority: 5 }] } },
      { name: 'b', spec: { routes: [{ headers: { a: 'no definition' } }] } },
      { name: 'shop.test' },
    ])
    expect(await follow(root)).toEqual([loaded])
    expect(existsSync(join(root, 'ran'))).toBe(false)
  })

  test.for<[string, Files]>([
    ['a text outside the folder', { 'd/a.yaml': api('a', 'headers: { a: { file: ../a.env } }') }],
    ['a link that leaves the folder', { 'a.yaml': api('a'), 'd/a.yaml': { link: '../a.yaml' } }],
    [
      'a secret that is an unset variable',
      { 'd/a.yaml': 'kind: Secret\nname: a\nspec: { value: ${A} }' },
    ],
    ['a folder with only tests', { 'd/a.test.yaml': api('a') }],
    ['a folder with only TypeScript', { 'd/trap.ts': TRAP }],
    ['a link to TypeScript', { 'd/trap.ts': TRAP, 'd/a.yaml': { link: 'trap.ts' } }],
    [
      'TypeScript in place of a list',
      { 'd/trap.ts': TRAP, 'd/a.yaml': api('a', 'methods: { file: trap.ts }') },
    ],
  ])('refuse %s for the same reason', async ([, files]) => {
    const root = write({ 'a.env': 'A_=1', ...files })
    const error = await load(root).catch((thrown: unknown) => thrown)
    const { message, issues } = error as Error & { issues?: unknown }
    await expect(follow(root)).rejects.toMatchObject(issues ? { issues } : { message })
    expect(existsSync(join(root, 'ran'))).toBe(false)
  })
})

test('a gateway follows referenced files and variables', async () => {
  const root = write({
    'a.env': 'PRIORITY=1',
    'd/a.yaml': api('a', 'priority: ${PRIORITY}, headers: { a: { file: a.txt } }'),
    'd/a.txt': 'first',
  })
  const configs = await follow(root)
  write({ 'd/a.txt': 'second' }, root)
  await until('the text', () => JSON.stringify(configs).includes('second'))
  write({ 'a.env': 'PRIORITY=22' }, root)
  await until('the variable', () => JSON.stringify(configs).includes('"priority":22'))
  expect(configs).toHaveLength(3)
})

test('a skipped or misplaced file is explained', async () => {
  const root = write({ 'd/a.yaml': api('a'), 'd/b.test.yaml': api('b'), 't/trap.ts': TRAP })
  const said = async (path: string) => (await raftway(['validate', '-f', join(root, path)])).said
  expect(await said('d')).toContain('b.test.yaml is skipped because of its name')
  expect(await said('d/b.test.yaml')).toContain('run it with "raftway test -f DEFINITIONS')
  expect(await said('t')).toContain(`only if the command line names it: -f ${root}/t/trap.ts`)
})

describe('a TypeScript file', () => {
  const run = (line: string, root: string) =>
    paste(`${process.execPath} ${LAUNCHER} ${line} 2>&1`, root)

  test.each(['{}', '{"type": "commonjs"}'])(
    'runs with its imports beside the package.json %s',
    async (manifest) => {
      const root = write({
        'package.json': manifest,
        'a.env': 'LIMIT=5',
        'plan.ts': `export const plan = (name: string, limit: number) => ({ kind: 'Plan', name, labels: undefined, spec: { quotas: [{ name, limit, period: 'day' }] } })`,
        'one.ts': `import { plan } from './plan.ts'\nexport default plan('a', 1)`,
        'many.ts': `import { defineConfig } from 'raftway/config'\nimport { plan } from './plan.ts'\nexport default async ({ LIMIT }) => defineConfig([plan('b', Number(LIMIT)), plan('c', 1)])`,
      })
      const { code, out } = await run('validate -f one.ts -f many.ts --variables a.env', root)
      expect([code, out]).toEqual([0, '3 definitions with 0 routes are valid\n'])
    },
  )

  test('has errors that name the file, and the definition or the line', async () => {
    const root = write({
      'a.ts': `export default [{ kind: 'Plan', name: 'a', spec: { quota: [] } }, { kind: 'Plan', name: 'b', spec: { limit: NaN } }, undefined]`,
      'b.ts': `\nexport default (variables) => variables.AUTH`,
      'c.ts': `export const a = 1`,
      'd.ts': `\n\nexport default {{`,
    })
    const { code, text } = await run('validate -f a.ts -f b.ts -f c.ts -f d.ts', root)
    expect(code).toBe(8)
    expect(text).toContain('a.ts (Plan/a): spec.quota: unknown field')
    expect(text).toContain('a.ts (Plan/b): "limit" is NaN')
    expect(text).toContain('a.ts (definition 3): must be an object')
    expect(text).toContain('b.ts:2: the variable AUTH is not set')
    expect(text).toContain('c.ts: its default export must be')
    expect(text).toContain('d.ts:3: ')
  })

  test('is refused by a gateway', async () => {
    const root = write({ 'd/trap.ts': TRAP })
    const ports = '--http 127.0.0.1:0 --status 127.0.0.1:0 --data-dir data --workers 1'
    const { code, text } = await run(`gateway start ${ports} --definitions d/trap.ts`, root)
    expect(code).not.toBe(0)
    expect(text).toContain('which a gateway never runs')
    expect(existsSync(join(root, 'ran'))).toBe(false)
  })
})

test('a TypeScript file that only RAFTWAY_FILE names does not run', async () => {
  const path = join(temporaryFolder(), 'raftway.ts')
  writeFileSync(path, "throw new Error('it has run')")
  const { exit, said } = await raftway(['validate'], { env: { RAFTWAY_FILE: path } })
  expect([exit, said]).toEqual([2, expect.stringContaining('unset RAFTWAY_FILE')])
})

test.each([
  ['routes: [{ path: "/${PREFIX}/admin" }]', []],
  [
    'routes: [{ path: / }], plugins: { acl: { deny: [{ label: team, values: ["${TEAM}"] }] } }',
    ['--env', 'OTHER'],
  ],
])('a variable that is not set is an error in %s', async (fields, flags) => {
  const stdin = `{ kind: Api, name: a, spec: { upstream: 'http://a', ${fields} } }`
  const { exit, said } = await raftway(['validate', '-f', '-', ...flags], {
    stdin,
    env: { OTHER: '1' },
  })
  expect([exit, said]).toEqual([8, expect.stringMatching(/\$\{(PREFIX|TEAM)\}.*--variables/)])
})

test.each([
  [
    'leaves a timer running',
    'setInterval(() => {}, 1000); export default { kind: "Plan", name: "a", spec: {} }',
    0,
  ],
  ['never finishes', 'export default new Promise(() => {})', 8],
])('the command ends if a TypeScript file %s', async (_name, text, code) => {
  const folder = temporaryFolder()
  writeFileSync(join(folder, 'a.ts'), text)
  expect(await paste(`${process.execPath} ${LAUNCHER} validate -f a.ts`, folder)).toMatchObject({
    code,
  })
})
