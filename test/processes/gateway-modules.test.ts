// Goal: an idle gateway that follows a node loads none of the large libraries. Method: a real gateway, in which every thread
// logs the modules that it loads.
// @module-tag slow
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { ENVIRONMENT } from '#deploy/packages/main.ts'
import { SOURCE_LAUNCHER } from './command.ts'
import { call, Fleet } from './processes.ts'

const HOOK = `import { appendFileSync } from 'node:fs'
import { registerHooks } from 'node:module'
registerHooks({
  load(url, context, next) {
    appendFileSync(new URL('modules.txt', import.meta.url), url + '\\n')
    return next(url, context)
  },
})`

/** Containers configure a gateway through variables. These cover every type of option, and those that the image sets for nodes. */
const VARIABLES = {
  ...ENVIRONMENT,
  RAFTWAY_SERVICE_HOST: '10.0.0.1',
  RAFTWAY_STREAM_HOST: '127.0.0.1',
  RAFTWAY_DRAIN: '1s',
  RAFTWAY_ACCESS_LOG_SAMPLE: '0.5',
  RAFTWAY_SHARE_PORT: 'true',
  RAFTWAY_LABEL: 'zone=a,rack=7',
  RAFTWAY_METRICS: 'totals',
}

let fleet: Fleet

beforeEach(() => {
  fleet = new Fleet()
})
afterEach(() => fleet.close())

test('an idle gateway that follows a node loads no yargs, yaml, zod or undici, and only the plugins that it uses', async () => {
  await fleet.form(1)
  const node = fleet.nodes[0]?.url ?? ''
  const spec = {
    routes: [{ path: '/' }],
    plugins: { compress: {} },
    upstream: { targets: [{ url: 'http://127.0.0.1:9' }] },
  }
  await call(`${node}/v1/apis/a`, 'PUT', { spec })
  const hook = join(fleet.dir, 'hook.mjs')
  await writeFile(hook, HOOK)
  const env = { ...VARIABLES, NODE_OPTIONS: `--import=${hook}` }
  // The hook cannot see the modules inside a bundle.
  fleet.launcher = SOURCE_LAUNCHER
  const gateway = await fleet.gateway(['--stop-delay=1s'], fleet.nodes, env)
  await gateway.ready()
  await fleet.connected(1)
  const { body } = await call(`${node}/v1/gateways`)
  expect(body['items']).toMatchObject([{ labels: { zone: 'a', rack: '7' } }])
  const modules = (await readFile(join(fleet.dir, 'modules.txt'), 'utf8')).split('\n')
  expect(modules.some((url) => url.endsWith('gateway/process/worker.ts'))).toBe(true)
  expect(modules.filter((url) => /node_modules\/(yargs|yaml|zod|undici)\//.test(url))).toEqual([])
  const plugins = new Set(
    modules.flatMap((url) => /plugins\/(.+)\/setup\.ts$/.exec(url)?.[1] ?? []),
  )
  expect([...plugins]).toEqual(['compress'])
  expect(modules.filter((url) => /oauth-server\/(?!manifest)|own-tokens/.test(url))).toEqual([])
})
