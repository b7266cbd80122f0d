// Goal: a command goes to the cluster that the user expects, and a saved token goes nowhere else.
// @module-tag slow
import { once } from 'node:events'
import { readFile, rm, stat, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest'
import { loadCommands } from '#cli/parse/command-tree.ts'
import { readTrust } from '#cli/trust.ts'
import { startCluster } from '../nodes/cluster.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { CommandBench } from './command-bench.ts'
import { raftway, type Around, type Ran } from './terminal.ts'

let staging: CommandBench
let other: CommandBench
let token: string
let home: string
let login: Ran

beforeAll(async () => {
  ;[staging, other] = await Promise.all([CommandBench.open(), CommandBench.open()])
  token = (await staging.run('token create --role admin --name ada')).out.trim()
  await staging.run('consumer create in-staging')
  await other.run('consumer create in-other')
})
afterAll(() => Promise.all([staging.close(), other.close()]))
beforeEach(async () => {
  home = temporaryFolder()
  login = await run(`login ${staging.url} --name staging --token ${token}`)
})

const run = (line: string, around: Around = {}): Promise<Ran> =>
  raftway(line.split(' '), { ...around, env: { HOME: home, ...around.env } })
const file = (): string => join(home, '.config/raftway/contexts.json')

test('login saves the token for its owner only, and no command shows it', async () => {
  expect(login).toMatchObject({ exit: 0, out: `logged in to ${staging.url} as ada (admin)\n` })
  expect((await stat(file())).mode & 0o777).toBe(0o600)
  expect(await readFile(file(), 'utf8')).toContain(token)
  expect((await run('context list')).out).toMatch(/^ {2}default .* none\n\* staging .* saved\n/m)
  for (const line of [
    'context list',
    'context current',
    'context use staging',
    'context delete staging',
  ])
    expect(JSON.stringify(await run(`${line} -o json`))).not.toContain(token)
  expect(await readFile(file(), 'utf8')).not.toContain(token)
  expect((await run('context current')).out).toBe('default\n')
})

test('flags take precedence over variables, and variables over the current context', async () => {
  const consumers = async (flags: string, env = {}): Promise<string> =>
    (await run(`get consumers${flags}`, { env })).out
  await run(`login ${other.url} --name other`)
  expect(await consumers('')).toContain('in-other')
  expect(await consumers('', { RAFTWAY_CONTEXT: 'staging' })).toContain('in-staging')
  await run('context use staging')
  expect(await consumers('')).toContain('in-staging')
  const variables = { RAFTWAY_CONTROL: other.url }
  expect(await consumers('', variables)).toContain('in-other')
  expect((await run('context current', { env: variables })).out).toBe(`${other.url}\n`)
  expect(
    await consumers(' --context staging', { ...variables, RAFTWAY_TOKEN: 'of-other' }),
  ).toContain('in-staging')
  expect(await consumers(` --control ${other.url}`, { RAFTWAY_CONTEXT: 'staging' })).toContain(
    'in-other',
  )
  expect(await run(`get consumers --context staging --control ${other.url}`)).toMatchObject({
    exit: 2,
  })
  expect(await run('get consumers --context stagin')).toMatchObject({
    exit: 5,
    said: 'there is no context "stagin", did you mean "staging"?',
  })
})

test('a saved token is never sent to a server that a flag or a variable names', async () => {
  const seen: (string | undefined)[] = []
  const server = createServer((request, response) => {
    seen.push(request.headers.authorization)
    response.writeHead(403).end()
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  await run(`get apis --control ${url}`)
  await run('get apis', { env: { RAFTWAY_CONTROL: url } })
  await run(`--get-completions get api --control ${url} `)
  await run(`login ${url} --name staging`)
  const ofStaging = { RAFTWAY_CONTROL: staging.url, RAFTWAY_TOKEN: token }
  await run(`login ${url} --name new`, { env: ofStaging })
  expect(seen).toEqual([undefined, undefined, undefined, undefined, undefined])
})

test('a write says which cluster it goes to, unless the command line shows it', async () => {
  expect((await run('consumer create a')).said).toContain(
    `cluster: ${staging.url} (context "staging")`,
  )
  expect((await run('history -o json')).out).toContain('ada')
  const env = { RAFTWAY_CONTROL: other.url }
  expect((await run('consumer create b', { env })).said).toContain(
    `cluster: ${other.url} (RAFTWAY_CONTROL)`,
  )
  expect((await run(`consumer create c --control ${other.url}`)).said).not.toContain('cluster:')
  expect((await run('get consumers')).said).toBe('')
  const stdin = 'kind: Plan\nname: free\nspec: {}\n'
  expect((await run(`apply -f - --control ${other.url}`, { stdin })).said).toContain(
    `cluster: ${other.url}\n`,
  )
})

test('login asks for the token of a cluster with TLS, and a context keeps its authority', async () => {
  const cluster = await startCluster(1, { tls: 'on', auth: 'on' })
  onTestFinished(() => cluster.close())
  const [url, { adminToken }] = [cluster.url(0), cluster]
  expect((await run(`login ${url} --name tls`)).said).toContain('requires a token')
  expect((await run(`login ${url} --name tls`, { typed: [adminToken] })).exit).toBe(0)
  expect((await run('get apis')).exit).toBe(0)

  const ca = join(home, 'ca.pem')
  await writeFile(ca, (await readTrust({ ca: undefined, token: adminToken, urls: [url] })) ?? '')
  expect((await run(`login --name tls --ca ${ca}`, { stdin: `${adminToken}\n` })).exit).toBe(0)
  await rm(ca)
  expect(await readFile(file(), 'utf8')).toContain('BEGIN CERTIFICATE')
  expect((await run('get apis')).exit).toBe(0)
  expect((await run(`get apis --control ${url}`)).said).toContain('is not trusted')
})

test('a failed login changes nothing', async () => {
  const before = await readFile(file(), 'utf8')
  expect((await run(`login ${other.url} --name staging --token ${token}`)).exit).toBe(7)
  expect((await run(`login ${other.url} --name default`)).exit).toBe(2)
  expect(await readFile(file(), 'utf8')).toBe(before)
})

test('a damaged file is an error, not a reason to use another cluster', async () => {
  await writeFile(file(), `{"token": ${token}`)
  expect(await run('get apis')).toMatchObject({
    exit: 1,
    said: `${file()} is damaged: repair it, or delete it and log in again`,
  })
})

test('nodes and gateways have no context', async () => {
  const commands = [...(await loadCommands('server')), ...(await loadCommands('gateway', 'start'))]
  expect(commands.filter(({ options }) => 'context' in options)).toEqual([])
})

test.for([
  ['get consumer in-', 'in-staging'],
  ['edit -m why consumers in-', 'in-staging'],
  ['key create in-', 'in-staging'],
  ['consumer delete in-', 'in-staging'],
  ['consumer create in-', ''],
  ['token revoke a', 'ada'],
  ['traffic stats --filter consumer:in', 'consumer:in-staging'],
  ['traffic stats --filter consu', 'consumer:'],
  ['traffic top --by api,consu', 'api,consumer'],
  ['context use ', 'default staging'],
  ['apply --context s', 'staging'],
  ['schema plan prio', 'priority'],
  ['schema api spec.routes.meth', 'spec.routes.methods'],
  ['get api --control http://127.0.0.1:1 ', ''],
] as const)('completion of "%s" offers "%s"', async ([line, expected]) => {
  const { exit, out, said } = await run(`--get-completions ${line}`)
  expect([exit, out.trim().replaceAll('\n', ' '), said]).toEqual([0, expected, ''])
})

test('the address of a node in RAFTWAY_API is not taken for the name of an API', async () => {
  const env = { RAFTWAY_API: '0.0.0.0:7400' }
  expect(await run('consumer plan create gold', { env })).toMatchObject({ exit: 0 })
})
