// Opens streams and tunnels with a credential, and revokes it.
import type { Socket } from 'node:net'
import { expect, onTestFinished } from 'vitest'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { KEY_AUTH } from '../../kit/key-plugin.ts'
import { consumer, T0, withKey } from '../support/plugin-bench.ts'
import { api, targets } from '../support/definitions.ts'
import { startImpatientWorker, type OneWorker } from '../support/one-worker.ts'
import { openRaw, readToEnd, readUntil } from '../support/raw-client.ts'
import { startRawTarget, type TestTarget } from '../support/target.ts'
import { until } from '../../kit/until.ts'

/** Upgrades clients that request it, streams to the others, and repeatedly sends `tick` to all of them. */
export async function tickingTarget(): Promise<TestTarget> {
  const target = await startRawTarget((socket, data) => {
    const isTunnel = data.includes('Upgrade: echo')
    const head = isTunnel
      ? '101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: echo'
      : '200 OK\r\nTransfer-Encoding: chunked'
    socket.write(`HTTP/1.1 ${head}\r\n\r\n`)
    const tick = (): void => void socket.write(isTunnel ? 'tick' : '4\r\ntick\r\n')
    const timer = setInterval(tick, 20)
    socket.once('close', () => clearInterval(timer))
  })
  onTestFinished(() => target.close())
  return target
}

type Stage = {
  readonly gateway: OneWorker
  readonly clock: { nowMs: number }
  readonly url: string
}

export async function stage(
  plugins: PluginSet,
  ...definitions: readonly DefinitionInput[]
): Promise<Stage> {
  const { url } = await tickingTarget()
  const clock = { nowMs: T0 }
  const records = { gateway: 'gw', format: '{path} {code}', query: 'none', sample: 1 } as const
  const gateway = await startImpatientWorker(
    { epochMs: () => clock.nowMs, records },
    api('a', '/', targets(url), { plugins }),
    ...definitions,
  )
  onTestFinished(() => gateway.stop({ drainMs: 0 }))
  return { gateway, clock, url }
}

/** A stream and a tunnel with some credentials, both open. */
export async function open(
  gateway: Pick<OneWorker, 'port'>,
  name: string,
  fields: string,
): Promise<readonly Socket[]> {
  const upgrade = 'Connection: Upgrade\r\nUpgrade: echo\r\n'
  const sockets = [await openRaw(gateway.port), await openRaw(gateway.port)]
  for (const [at, socket] of sockets.entries()) {
    socket.write(`GET /${name} HTTP/1.1\r\nHost: x\r\n${fields}${at === 0 ? '' : upgrade}\r\n`)
    await ticks(socket)
  }
  return sockets
}

/** Waits for the next tick. */
export function ticks(socket: Socket): Promise<string> {
  return readUntil(socket, (text) => text.includes('tick'))
}

export const KEY = 'a-key-that-eve-has-and-nobody-else'

export const KEY_FIELD = `X-Api-Key: ${KEY}\r\n`

export const EVE = consumer('eve', withKey(KEY))

export type Case = {
  readonly what: string
  readonly plugins: PluginSet
  readonly eve: DefinitionInput
  readonly fields: string
  readonly takeBack: (stage: Stage) => void
}

/** Revokes Eve's credential, and expects that only her streams end. */
export async function expectStreamsToEnd(each: Case): Promise<void> {
  const { plugins, eve, fields, takeBack } = each
  const staged = await stage(plugins, eve, consumer('bob', withKey('the-key-of-bob')))
  const { gateway, url } = staged
  gateway.adopt(api('b', '/bob', targets(url), { plugins: { [KEY_AUTH]: {} } }))
  const eves = await open(gateway, 'eve', fields)
  const bobs = await open(gateway, 'bob', 'X-Api-Key: the-key-of-bob\r\n')
  // A change that revokes nothing.
  gateway.adopt(consumer('carol'))
  for (const socket of [...eves, ...bobs]) await ticks(socket)
  const ended = eves.map(readToEnd)
  takeBack(staged)
  const areEnded = (): boolean => eves.every((socket) => socket.readableEnded || socket.destroyed)
  // The ticks share the gateway's event loop, so they slow down with it.
  for (let tick = 0; tick < 100 && !areEnded(); tick++) await Promise.all(bobs.map(ticks))
  expect(areEnded()).toBe(true)
  for (const text of await Promise.all(ended)) expect(text).not.toContain('\r\n0\r\n')
  for (const socket of bobs) await ticks(socket)
  await until('both records', () => gateway.records.length === 2)
  expect(gateway.records).toEqual(Array(2).fill('/eve ACCESS_REVOKED'))
  for (const socket of bobs) socket.destroy()
}
