import { symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { loadDefinitions, loadVariables } from '#cli/documents/load-definitions.ts'
import { InvalidInput } from '#cli/command/failures.ts'
import { printYaml } from '#cli/command/output.ts'
import { temporaryFolder } from '../kit/folders.ts'

/** Returns the first definition with the variable X, or the messages of its issues. */
async function load(text: string, X: string): Promise<unknown> {
  try {
    const terminal = { stdin: Readable.from([text]), env: { X } }
    return (await loadDefinitions(['-'], terminal, { env: 'X' }))[0]?.definition
  } catch (error) {
    if (!(error instanceof InvalidInput)) throw error
    return error.issues.map(({ message }) => message).join('\n')
  }
}

const api = (route: string): string =>
  `kind: Api\nname: a\nspec:\n  upstream: u\n  routes:\n    - path: /\n      ${route}\n`

function file(text: string): string {
  const path = join(temporaryFolder(), 'a.env')
  writeFileSync(path, text)
  return path
}

test.for([
  ['priority: ${X}', '-5', { priority: -5 }],
  ['implicitHead: ${X}', 'false', { implicitHead: false }],
  ['records: {sample: ${X}}', '0.50', { records: { sample: 0.5 } }],
  ['headers: { a: ${X} }', '007', { headers: { a: '007' } }],
  ['headers: { a.b: ${X} }', '7', { headers: { 'a.b': '7' } }],
  ['headers: { a: ${X} }', 'true', { headers: { a: 'true' } }],
  ['headers: { a: ${X} }', 'null', { headers: { a: 'null' } }],
  ['headers: { a: ${X} }', '{prefix: a}, b: c', { headers: { a: '{prefix: a}, b: c' } }],
  ['headers: { a: ${X}-${other} }', '1', { headers: { a: '1-${other}' } }],
  [
    'priority: &x ${X}\n      bodyBytesMax: *x\n      query: { a: *x }',
    '1',
    { priority: 1, bodyBytesMax: 1, query: { a: '1' } },
  ],
  ['plugins: { cors: ${X} }', 'false', { plugins: { cors: false } }],
  [
    'plugins: { key-auth: { query: ${X} } }',
    'false',
    { plugins: { 'key-auth': { query: false } } },
  ],
  [
    'plugins: { key-auth: { query: "${X}" } }',
    'false',
    { plugins: { 'key-auth': { query: 'false' } } },
  ],
  ['plugins: { key-auth: { query: ${X} } }', '12', { plugins: { 'key-auth': { query: '12' } } }],
  [
    'plugins: { validate: { body: "maxLength: ${X}" } }',
    '3',
    { plugins: { validate: { body: { maxLength: 3 } } } },
  ],
] as const)('%s with %s gets the type of its field', async ([route, value, expected]) => {
  expect(await load(api(route), value)).toMatchObject({ spec: { routes: [expected] } })
})

test.for([
  ['12', 12],
  ['007', '007'],
  ['1.10', '1.10'],
  ['12345678901234567890', '12345678901234567890'],
] as const)(
  'a field that accepts numbers and text keeps all digits of %s',
  async ([value, org]) => {
    const text = api(
      'plugins: { jwt: { keys: [{ jwks: "https://a.example/k" }], issuers: ["https://a.example"], claims: { org: ${X} } } }',
    )
    expect(await load(text, value)).toMatchObject({
      spec: { routes: [{ plugins: { jwt: { claims: { org } } } }] },
    })
  },
)

test.for([
  ['priority: "${X}"', '5', 'must be a number: remove the quotation marks around ${X}'],
  ['priority: ${X}0', '5', 'must be a number: ${X} must be the whole value'],
  ['priority: ${X}', 'ten', 'must be a number (the value comes from ${X})'],
  ['priority: ${X}', '', 'must be a number (the value comes from ${X})'],
  ['bodyBytesMax: ${X}', '-1', 'must be at least 0 (the value comes from ${X})'],
  ['bodyBytesMax: ${X}', '-01', 'must be at least 0 (the value comes from ${X})'],
  ['implicitHead: ${X}', 'yes', 'must be true or false (the value comes from ${X})'],
  ['priority: ${Y}', '5', 'is the literal text ${Y}'],
  ['methods: ${X}', '[GET]', 'must be a list'],
  [
    'plugins: { validate: { body: "title: ${X}" } }',
    'a\ntype: string',
    'could change the structure',
  ],
] as const)('%s with %j is refused', async ([route, value, message]) => {
  expect(await load(api(route), value)).toContain(message)
})

test('JSON has only quoted variables, so they are converted where a field accepts no text', async () => {
  const spec = { upstream: 'u', routes: [{ path: '/', priority: '${X}' }] }
  expect(await load(JSON.stringify({ kind: 'Api', name: '${X}', spec }), '7')).toMatchObject({
    name: '7',
    spec: { routes: [{ priority: 7 }] },
  })
})

const secret = (value: string): string => `kind: Secret\nname: s\nspec:\n  value: ${value}\n`
const header = (value: string): string =>
  api(`plugins:\n        headers:\n          request:\n            set:\n              A: ${value}`)

test.for([
  ['${X:-other}', 'real', 'real'],
  ['$${X} $${Y:-a} $${{ env "Y" }} $$${X}', 'real', '${X} ${Y:-a} ${{ env "Y" }} $${X}'],
  ['$${Y}', 'real', '${Y}'],
  ['pa$$WORD$1$${price}', 'real', 'pa$$WORD$1$${price}'],
  ['${X}', '$ECRET', '$ECRET'],
] as const)('the secret %s with X=%s is %s', async ([written, X, value]) => {
  expect(await load(secret(written), X)).toMatchObject({ spec: { value } })
})

test.for([
  ['${X:-other}', '', 'other'],
  ['${Y:-a, [b]: #c}', 'real', 'a, [b]: #c'],
  ['a${Y:-}-${y:-b}', 'real', 'a-b'],
] as const)(
  '%s with X=%s is %s in a header, but a secret cannot use a default',
  async ([written, X, value]) => {
    expect(JSON.stringify(await load(header(written), X))).toContain(`:"${value}"`)
    expect(await load(secret(written), X)).toContain('is a secret, so it cannot use the default')
  },
)

test('a default needs no variables, and has the type of its field', async () => {
  const stdin = Readable.from([api('records: { sample: ${X:-0.5} }')])
  const [loaded] = await loadDefinitions(['-'], { stdin })
  expect(loaded?.definition).toMatchObject({ spec: { routes: [{ records: { sample: 0.5 } }] } })
})

test.for([
  ['$X', 'write ${X}'],
  ['$(X)', 'write ${X}'],
  ['${X-hunter2}', 'not supported'],
  ['${X:?hunter2}', 'not supported'],
  ['${X:=hunter2}', 'not supported'],
  ['${Y:-${X}}', 'not supported'],
  ['${env:X}', 'not supported'],
  ['${{X}}', 'not supported'],
  ['${{ env "X" }}', 'not supported'],
  ['${Y}', '--env Y'],
] as const)('%s is refused in a secret and in a header', async ([written, message]) => {
  for (const text of [secret(written), header(written)]) {
    expect(await load(text, 'real')).toContain(message)
    expect(await load(text, 'real')).not.toContain('hunter2')
  }
})

test.each(['$Y', 'Bearer ${Y}', '${y}', '"{{ .Values.key }}"'])(
  'the secret %s is refused',
  async (written) => expect(await load(secret(written), 'real')).toMatch(/write|literal text/),
)

test('a variable in a key is refused', async () => {
  expect(await load(api('query: { ${X}: a }'), 'b')).toContain('not replaced in keys')
})

test('an export is read as it was stored, as YAML and as JSON', async () => {
  const body = '${X} $${X} ${A:-b} ${a:-b} ${B:?} $${price} ${price} $1'
  const route = { path: '/', query: { '${X}': '${Y}' }, plugins: { reply: { body } } }
  const stored = { kind: 'Api', name: 'a', spec: { routes: [route] } } as const
  let yaml = ''
  await printYaml({ out: (text) => void (yaml += text) }, [stored])
  expect(await load(yaml, 'real')).toMatchObject(stored)
  const json = JSON.stringify({ definitions: [{ ...stored, revision: 1, createdRevision: 1 }] })
  const [loaded] = await loadDefinitions(['-'], { stdin: Readable.from([json]) })
  expect(loaded?.definition).toMatchObject(stored)
})

test('a cycle of anchors is refused', async () => {
  expect(await load('kind: Api\nname: ${X}\nspec: &a { a: *a }', 'a')).toContain('nested deeper')
})

test('a later file overrides an earlier one, and --env overrides both', async () => {
  const variables = [
    file('# it\'s a comment\nA=1\nB=1 # why\r\nexport C=1\nD="a#\nb"\nE=\n'),
    file('B=2\nC=2'),
  ]
  const read = await loadVariables({ variables, env: 'C' }, { A: '3', C: '3' })
  expect(Object.fromEntries(read)).toEqual({ A: '1', B: '2', C: '3', D: 'a#\nb', E: '' })
})

test.each(['LIMIT: 5', 'A=pass#word', 'A="open', 'A="a"b'])(
  'the line %s is refused',
  async (line) => {
    const variables = [file(`B='1\n2'\n${line}\n`)]
    await expect(loadVariables({ variables }, {})).rejects.toThrow(/a\.env:3: must be NAME=value/)
  },
)

test('a file of variables cannot be a link to another folder', async () => {
  const link = join(temporaryFolder(), 'staging.env')
  symlinkSync(file('TOKEN=a'), link)
  await expect(loadVariables({ variables: [link] }, {})).rejects.toThrow('is not inside')
})
