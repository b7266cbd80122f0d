import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, type TestContext } from 'vitest'
import type { Server } from '#control-plane/main.ts'
import { fleetEvents } from '#shared/definitions/events.ts'
import { call } from '#test/conformance/api-client.ts'

type Told = { readonly id: string; readonly event: string; readonly [field: string]: unknown }

/** A receiver of events. `refused` has those that it answered with 500. */
export async function receiver({ onTestFinished }: TestContext) {
  const taken: Told[] = []
  const refused: Told[] = []
  const state = { isDown: false }
  const server = createServer((request, response) => {
    let text = ''
    request.on('data', (piece: Buffer) => {
      text += piece.toString()
    })
    request.on('end', () => {
      const { events } = JSON.parse(text) as { readonly events: readonly Told[] }
      ;(state.isDown ? refused : taken).push(...events)
      response.writeHead(state.isDown ? 500 : 204).end()
    })
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => {
    server.closeAllConnections()
    server.close()
  })
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  return { url, taken, refused, state }
}

/** Adds a Webhook for all events of the fleet. */
export async function subscribe(server: Server, url: string): Promise<void> {
  const json = { spec: { url, events: fleetEvents() } }
  expect((await call(server.apiUrl, 'PUT /v1/webhooks/on-call', { json })).status).toBe(201)
}
