// A node and gateways as processes, with plugins that crash or hang on demand.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'vitest'
import { hashOf } from '../gateway/callers/consumers/consumer-texts.ts'
import { eventually, until } from '../kit/until.ts'
import { Command, LAUNCHER } from '../processes/command.ts'
import { call, Fleet, type Json, type Process } from '../processes/processes.ts'

type Gateway = Process & { readonly traffic: string }

/** The faults occur when a worker loads the definition, or at a request for a path that ends in /crash, /hang or /block. */
const PLUGIN = `
import { AsyncResource } from 'node:async_hooks'
import { execFileSync } from 'node:child_process'
import { definePlugin, defineService } from 'raftway/plugin'
import { z } from 'zod'
// Within the scope of a plugin, the gateway would contain the exception.
const crash = AsyncResource.bind(() => process.nextTick(() => { throw new Error('a planned crash') }))
const service = defineService({
  inWorker(_, { config }) {
    config.watch(['Api'], ({ puts }) => {
      const faults = puts.map(({ spec }) => spec.plugins?.faulty?.onLoad)
      if (faults.includes('kill')) process.kill(process.pid, 'SIGKILL')
      if (faults.includes('throw')) crash()
      if (faults.includes('throw later')) setTimeout(crash, 500)
    })
    return {}
  },
})
export default definePlugin({
  name: 'faulty',
  refuses: false,
  options: z.strictObject({ onLoad: z.string().optional() }),
  service,
  setup: () => ({
    request({ request }) {
      if (request.path.endsWith('/crash')) process.exit(1)
      if (request.path.endsWith('/hang')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200_000)
      if (request.path.endsWith('/block')) execFileSync('timeout', ['200', 'tail', '--pid', String(process.pid), '-f', '/dev/null'])
    },
  }),
})`

/** Starts a node with the API `other`, which matches every path. */
export async function startFleet({ onTestFinished }: TestContext) {
  const fleet = new Fleet()
  onTestFinished(() => fleet.close())
  const folder = join(fleet.dir, 'plugins')
  mkdirSync(folder)
  writeFileSync(join(folder, 'faulty.mjs'), PLUGIN)
  await fleet.form(1, ['--plugins', folder])
  const node = await fleet.leader()
  const upstream = { targets: [{ url: await fleet.target('target') }] }
  /** Without a spec, deletes the definition. Confirms a write that the node questions. */
  const write = async (path: string, spec?: object): Promise<Json> => {
    const url = new URL(`${node.url}/v1/${path}`)
    const send = () => call(url.href, spec ? 'PUT' : 'DELETE', spec && { spec })
    let response = await send()
    const digest = /"confirm":"([^"]+)"/.exec(JSON.stringify(response.body))?.[1]
    if (digest !== undefined) {
      url.searchParams.set('confirm', digest)
      response = await send()
    }
    if (response.status >= 300) throw new Error(JSON.stringify(response.body))
    return response.body
  }
  await write('apis/other', { upstream, routes: [{ path: '/' }] })
  return {
    fleet,
    node,
    upstream,
    write,
    putApi: (name: string, plugins: object = {}) =>
      write(`apis/${name}`, { upstream, routes: [{ path: `/${name}` }], plugins }),
    putKey: (name: string) =>
      write(`consumers/${name}`, { credentials: { keys: [{ name, hash: hashOf(name) }] } }),
    addGateway: (workers = 1, env: NodeJS.ProcessEnv = {}) =>
      fleet.gateway(['--plugins', folder, '--workers', String(workers)], [node], env),
    raftway: async (...args: readonly string[]) => {
      const env = { ...process.env, RAFTWAY_CONTROL: node.url }
      const command = new Command(process.execPath, [LAUNCHER, ...args], fleet.dir, env)
      return { code: (await command.ended).code, text: command.out + command.said }
    },
  }
}

/** Returns the error code of a 503, or else the status. Each request has its own connection. */
export async function ask(url: string, key = ''): Promise<string | number> {
  const headers = { connection: 'close', ...(key !== '' && { 'x-api-key': key }) }
  const response = await fetch(url, { headers, signal: AbortSignal.timeout(3_000) })
  const code = /"code":"(\w+)"/.exec(await response.text())?.[1]
  return response.status === 503 && code !== undefined ? code : response.status
}

/** Waits for a result of `ask`, and restarts the gateway meanwhile, as a service manager does. Returns the number of restarts. */
export async function serves(
  gateway: Gateway,
  path: string,
  expected: string | number,
  key = '',
): Promise<number> {
  let restarts = 0
  const probe = async (): Promise<boolean> => {
    if (!gateway.isRunning) {
      restarts += 1
      gateway.start()
    }
    const result = await ask(new URL(path, gateway.traffic).href, key).catch(String)
    if (result === expected) return true
    throw new Error(`${result}\n${gateway.output.slice(-1_500)}`)
  }
  await eventually(`${path} responds with ${expected}`, probe, 100_000)
  return restarts
}

/** Crashes a gateway with one worker by a request, and restarts it. */
export async function crash(gateway: Gateway, path: string): Promise<void> {
  await ask(`${gateway.traffic}${path}/crash`).catch(() => {})
  await until(() => !gateway.isRunning)
  gateway.start()
  await gateway.ready()
}

/** Returns `quarantined` of `/status`. */
export async function listQuarantined({ url }: Gateway): Promise<unknown> {
  return (await call(`${url}/status`)).body['quarantined']
}
