// Goal: no call between services fails while certificates are renewed, the root is rotated, sidecars restart or reload, and all nodes
// are gone. Method: three nodes and two services of three sidecars, as processes, with short-lived certificates. Clients of undici and
// grpc-js call in both directions all the time, without retries of their own. Only a call that grpc-js never sent is repeated.
// @module-tag processes
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Agent, request } from 'undici'
import { expect, onTestFinished, test } from 'vitest'
import type { Service } from '../contracts.ts'
import { raftway } from '#test/cli/terminal.ts'
import { freePort } from '#test/free-port.ts'
import { eventually, until } from '#test/kit/until.ts'
import { isGone } from '#test/processes/command.ts'
import { call, Fleet, type Process } from '#test/processes/processes.ts'
import { callThrough, connectGrpc, startApplication, startGrpcApplication } from './applications.ts'

const SERVICES = ['orders', 'payments'] as const

type Sidecar = { readonly process: Process; readonly group: string; readonly outbound: number }

/**
 * grpc-js read GOAWAY before it had written the call. No server can prevent that: see findings/grpc-js-refuses-own-call.sh. A server's
 * refusal has another text, as long as the message is small enough to be written at once.
 */
const NEVER_SENT =
  '14 UNAVAILABLE: Write error: Stream closed with error code NGHTTP2_REFUSED_STREAM'

/** Calls the other service through a sidecar until it is stopped. */
class Caller {
  calls = 0
  /** Its sidecar is about to send one GOAWAY, which may catch one call. */
  expectsGoAway = false
  readonly #done: Promise<unknown>
  #isStopped = false

  constructor({ group, outbound }: Sidecar, failures: string[]) {
    const other = SERVICES.find((name) => name !== group) ?? ''
    const dispatcher = new Agent()
    const grpc = connectGrpc(outbound, other)
    const post = async (): Promise<string> => {
      const options = {
        method: 'POST',
        body: 'hello',
        headers: { host: other },
        dispatcher,
      } as const
      const text = await (await request(`http://127.0.0.1:${outbound}/`, options)).body.text()
      const { body, headers } = JSON.parse(text)
      return body === undefined ? text : `${headers['x-caller-service']}: ${body}`
    }
    const unary = async (): Promise<string> => {
      const result = await grpc.unary('hello')
      if (result !== NEVER_SENT || !this.expectsGoAway) return result
      this.expectsGoAway = false
      return grpc.unary('hello')
    }
    const repeat = async (send: () => Promise<string>): Promise<void> => {
      while (!this.#isStopped) {
        const result = await send().catch(String)
        if (result === `${group}: hello`) this.calls++
        else failures.push(`${new Date().toISOString()} ${group}: ${result}`)
      }
    }
    this.#done = Promise.all([repeat(post), repeat(unary)]).then(() => {
      grpc.close()
      return dispatcher.close()
    })
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#done
  }
}

async function startMesh() {
  const fleet = new Fleet()
  onTestFinished(() => fleet.close())
  await fleet.form(3, ['--mesh-certificate-lifetime', '42s'])
  const control = fleet.nodes[0]?.url ?? ''
  const addSidecar = async (group: string, more: readonly string[] = []): Promise<Sidecar> => {
    const [inbound, outbound] = [await freePort(), await freePort()]
    const ports = ['--mesh', `127.0.0.1:${inbound}`, '--outbound', `127.0.0.1:${outbound}`]
    const process = await fleet.gateway(['--group', group, ...ports, '--drain', '4s', ...more])
    await process.ready()
    return { process, group, outbound }
  }
  const sidecars: Sidecar[] = []
  for (const name of SERVICES) {
    const [port, grpcPort] = [await freePort(), await freePort()]
    const [http, grpc] = [await startApplication(name, port), await startGrpcApplication(grpcPort)]
    onTestFinished(() => (grpc.close(), http.close()))
    const routes = [
      { path: '/' },
      { path: '/test.Echo/', upstream: `http://127.0.0.1:${grpcPort}` },
    ]
    const spec = {
      groups: [name],
      callers: SERVICES.filter((each) => each !== name),
      routes,
      upstream: `http://127.0.0.1:${port}`,
    }
    expect((await call(`${control}/v1/apis/${name}`, 'PUT', { spec })).status).toBe(201)
    sidecars.push(
      await addSidecar(name),
      await addSidecar(name),
      await addSidecar(name, ['--workers', '2']),
    )
  }
  const whenAllReady = () =>
    eventually('six ready replicas', async () => {
      const items = (await call(`${control}/v1/services`)).body['items'] as Service[]
      const replicas = items.filter(({ name }) => name !== 'third').flatMap((each) => each.replicas)
      return replicas.filter(({ ready }) => ready).length === 6
    })
  await whenAllReady()
  return { fleet, control, sidecars, addSidecar, whenAllReady }
}

async function readState({
  process,
}: Sidecar): Promise<{ credential: { chain: string }; trust: { roots: string[] } }> {
  return JSON.parse(await readFile(join(process.dataDir, 'mesh.json'), 'utf8'))
}

test(
  'no call fails across renewals, a root rotation, a rolling restart, a reload and a time without nodes',
  { timeout: 400_000 },
  async () => {
    const { fleet, control, sidecars, addSidecar, whenAllReady } = await startMesh()
    const failures: string[] = []
    // The first sidecar of each service carries the calls. It is reloaded, while the others are restarted.
    const [callingSidecars, others] = [
      sidecars.filter((_, at) => at % 3 === 0),
      sidecars.filter((_, at) => at % 3 > 0),
    ]
    const callers = callingSidecars.map((sidecar) => new Caller(sidecar, failures))
    onTestFinished(async () => void (await Promise.all(callers.map((caller) => caller.stop()))))
    const keepCalling = async (): Promise<void> => {
      const before = callers.map(({ calls }) => calls)
      await until(
        () =>
          failures.length > 0 || callers.every(({ calls }, at) => calls > (before[at] ?? 0) + 200),
      )
      expect(failures.slice(0, 5)).toEqual([])
    }
    const renewals = ({ process }: Sidecar): number =>
      process.output.split('the mesh has issued').length - 1
    const grpc = connectGrpc(sidecars[0]?.outbound ?? 0, 'payments')
    onTestFinished(grpc.close)
    const chat = grpc.chat()

    const [firstRoot] = (
      await eventually('a stored state', () => readState(sidecars[0] as Sidecar))
    ).trust.roots
    await until(() => sidecars.every((sidecar) => renewals(sidecar) > 3))
    await keepCalling()
    chat.end(Buffer.from('still open'))
    expect((await chat.toArray()).join()).toBe('still open')

    const env = { RAFTWAY_CONTROL: control }
    expect(
      (await raftway(['cluster', 'rotate', 'mesh-root', '--retire-after', '10s'], { env })).exit,
    ).toBe(0)
    await until(async () =>
      (await Promise.all(sidecars.map(readState))).every(
        ({ trust }) => !trust.roots.includes(firstRoot ?? ''),
      ),
    )
    await keepCalling()

    for (const { process } of others) {
      expect(await process.kill('SIGTERM')).toBe(0)
      process.start()
      await process.ready()
    }
    await whenAllReady()
    await keepCalling()

    const third = await addSidecar('third')
    expect(await callThrough(third.outbound, 'http://payments/')).toMatchObject({
      status: 403,
      code: 'CALLER_NOT_ALLOWED',
    })

    // Without nodes, a sidecar restarts from its data directory, and its callers find out by themselves.
    await Promise.all(fleet.nodes.map((node) => node.kill('SIGKILL')))
    const [restarted] = others as [Sidecar]
    expect(await restarted.process.kill('SIGTERM')).toBe(0)
    await keepCalling()
    restarted.process.start()
    await restarted.process.ready()
    expect((await callThrough(restarted.outbound, 'http://payments/')).status).toBe(200)
    for (const node of fleet.nodes) node.start()
    await whenAllReady()
    await keepCalling()

    for (const caller of callers) caller.expectsGoAway = true
    for (const { process } of callingSidecars) {
      const { out } = await raftway([
        'gateway',
        'reload',
        '--data-dir',
        process.dataDir,
        '-o',
        'json',
      ])
      const { pid } = JSON.parse(out)
      onTestFinished(
        async () => void (globalThis.process.kill(pid, 'SIGKILL'), await until(() => isGone(pid))),
      )
      await until(() => !process.isRunning)
    }
    await keepCalling()
    for (const caller of callers) caller.expectsGoAway = false

    expect(
      (await raftway(['gateway', 'drain', '--data-dir', restarted.process.dataDir])).exit,
    ).toBe(0)
    expect((await call(`${restarted.process.url}/readyz`)).status).toBe(503)
    expect((await callThrough(restarted.outbound, 'http://payments/')).status).toBe(200)
    await keepCalling()
  },
)
