// Runs the files of docs/guides/opentofu.md with OpenTofu and the generic provider, against a node that requires tokens.
import { randomBytes } from 'node:crypto'
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readSealKeys } from '#shared/definitions/secrets/seal.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { startCluster } from '../nodes/cluster.ts'
import { addToken, callAs } from '../nodes/tokens.ts'
import { blocksOf } from '../pages.ts'
import { Command } from '../processes/command.ts'
import { pathOf } from '../programs.ts'
import { needs } from '../skips/needs.ts'

const FILES = new Map(blocksOf('docs/guides/opentofu.md').map(({ mark, text }) => [mark, text]))
const OPTIONS = { ...needs('tofu', 'restapi-provider'), timeout: 600_000 }

/** Starts a node, and prepares a folder with the provider and these files of the guide. */
async function startProject(...files: readonly string[]) {
  const read = readSealKeys(randomBytes(32).toString('base64'))
  const cluster = await startCluster(1, { auth: 'on', sealKeys: read.ok ? read.keys : [] })
  onTestFinished(() => cluster.close())
  const folder = temporaryFolder()
  const mirror = join(folder, 'mirror/registry.opentofu.org/mastercard/restapi/3.0.0')
  const provider = join(pathOf('restapi-provider'), '3.0.0')
  mkdirSync(mirror, { recursive: true })
  for (const platform of readdirSync(provider))
    symlinkSync(realpathSync(join(provider, platform)), join(mirror, platform))
  const env = {
    TF_CLI_ARGS: '-no-color',
    TF_INPUT: '0',
    TF_VAR_raftway_url: cluster.url(0),
    TF_VAR_raftway_token: await addToken(cluster, 'tofu', { role: 'editor' }),
    TF_VAR_login_secret: 'first-value',
    HOME: folder,
  }
  const tofu = async (code: number, ...args: readonly string[]): Promise<string> => {
    const command = new Command(pathOf('tofu'), args, folder, env)
    const ended = await command.ended
    if (ended.code !== code)
      throw new Error(`exit code ${ended.code}:\n${command.out}${command.said}`)
    return command.out + command.said
  }
  const add = (file: string) => writeFileSync(join(folder, file), FILES.get(file)!)
  for (const file of ['provider.tf', ...files]) add(file)
  await tofu(0, 'init', '-plugin-dir=mirror')
  const admin = (line: string, json?: unknown) =>
    callAs(cluster.adminToken, cluster.url(0), line, { json })
  return {
    tofu,
    add,
    admin,
    edit: (file: string, from: string | RegExp, to: string) =>
      writeFileSync(
        join(folder, file),
        readFileSync(join(folder, file), 'utf8').replaceAll(from, to),
      ),
    /** Applies, and requires the next plan to be empty. */
    apply: async (...args: readonly string[]): Promise<string> => {
      const out = await tofu(0, 'apply', '-auto-approve', ...args)
      await tofu(0, 'plan', '-detailed-exitcode', ...args)
      return out
    },
    names: async (plural: string) =>
      (await admin(`GET /v1/${plural}`)).body.items.map(({ name }: { name: string }) => name),
  }
}

test('creates, repairs, moves, renames and destroys an API', OPTIONS, async () => {
  const { tofu, add, admin, edit, apply, names } = await startProject('shop.tf')
  expect(await apply()).toContain('2 added')
  const { spec } = (await admin('GET /v1/apis/shop')).body
  expect(spec).toMatchObject({ upstream: 'shop-v1', plugins: { 'key-auth': {} } })

  for (const plugins of [{}, { 'key-auth': {}, cache: {} }]) {
    expect((await admin('PUT /v1/apis/shop', { spec: { ...spec, plugins } })).status).toBe(200)
    await tofu(2, 'plan', '-detailed-exitcode')
    await apply()
    expect((await admin('GET /v1/apis/shop')).body.spec).toEqual(spec)
  }

  // See findings/restapi-provider-deleted-object.sh.
  await admin('DELETE /v1/apis/shop')
  expect(await tofu(1, 'plan')).toContain('Error Parsing Plan Data')
  await tofu(0, 'state', 'rm', 'restapi_object.shop')
  expect(await apply()).toContain('1 added')

  edit('shop.tf', /(?<=shop[-_])v1/g, 'v2')
  await apply()
  const moved = (await admin('GET /v1/apis/shop')).body
  expect([moved.spec.upstream, await names('upstreams')]).toEqual(['shop-v2', ['shop-v2']])

  edit('shop.tf', '"restapi_object" "shop"', '"restapi_object" "store"')
  add('moved.tf')
  expect(await apply()).toContain('0 added, 0 changed, 0 destroyed')
  expect((await admin('GET /v1/apis/shop')).body).toEqual(moved)

  edit('shop.tf', /"shop(-v2)?"/g, '"store$1"')
  await tofu(
    0,
    'apply',
    '-auto-approve',
    '-replace=restapi_object.store',
    '-replace=restapi_object.shop_v2',
  )
  await tofu(0, 'plan', '-detailed-exitcode')
  expect([await names('apis'), await names('upstreams')]).toEqual([['store'], ['store-v2']])

  await tofu(0, 'destroy', '-auto-approve')
  expect([await names('apis'), await names('upstreams')]).toEqual([[], []])
})

test('imports an API without replacing it', OPTIONS, async () => {
  const { admin, apply } = await startProject('import.tf')
  const upstream = { targets: [{ url: 'http://10.0.0.8:9000' }] }
  const { body } = await admin('PUT /v1/apis/blog', {
    spec: { routes: [{ path: '/blog' }], upstream },
  })
  expect(await apply()).toContain('1 imported, 0 added')
  expect((await admin('GET /v1/apis/blog')).body).toEqual({ ...body, revision: expect.any(Number) })
})

test('a Secret causes no endless diff, can be rotated, and is not printed', OPTIONS, async () => {
  const { admin, apply } = await startProject('secret.tf')
  expect(await apply()).not.toContain('first-value')
  const first = (await admin('GET /v1/secrets/login')).body
  expect(first.spec).toEqual({ value: { redacted: expect.any(String) } })
  expect(await apply('-var=login_secret=second-value')).not.toMatch(/(first|second)-value/)
  const second = (await admin('GET /v1/secrets/login')).body
  expect(second.spec).not.toEqual(first.spec)
  expect(second.createdRevision).toBe(first.createdRevision)
})
