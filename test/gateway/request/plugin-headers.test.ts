// Goal: `request.headers` and `response.headers` behave the same in every phase. Method: a plugin in a real worker edits and reads them,
// and a target returns the headers that it got.
import '../../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { reply } from '#gateway/http/reply.ts'
import type { RequestContext } from '#gateway/request/context.ts'
import type { CompiledPlugin } from '#gateway/request/phases/plugin.ts'
import { loadPluginCode } from '#gateway/request/phases/code.ts'
import { api, targets } from '../support/definitions.ts'
import { startImpatientWorker } from '../support/one-worker.ts'
import { startTarget } from '../support/target.ts'

async function send(plugin: CompiledPlugin, headers: Record<string, string> = {}) {
  const pluginCode = new Map(await loadPluginCode()).set('test-code', () => plugin)
  const target = await startTarget((request, response) =>
    request.resume().on('end', () => {
      response.setHeader('X-Target', 'yes').setHeader('Vary', 'A').setHeader('X-Hidden', 'yes')
      response.end(JSON.stringify(request.headers))
    }),
  )
  const plugins = { 'test-code': {} }
  const worker = await startImpatientWorker(
    { pluginCode },
    api('a', '/', targets(target.url), { plugins }),
  )
  const response = await fetch(`http://127.0.0.1:${worker.port}/`, {
    method: 'POST',
    headers,
    body: 'a',
  })
  return { status: response.status, headers: response.headers, text: await response.text() }
}

const PHASES = ['request', 'requestHead', 'requestBody', 'respond', 'credential'] as const

test.each(PHASES)('the target gets the headers that a plugin has left in %s', async (phase) => {
  let seen: Record<string, string> = {}
  let values: unknown[] = []
  const edit = ({ request: { headers, receivedHeaders } }: RequestContext) => {
    headers.set('X-User', 'ann')
    headers.append('X-List', '2')
    headers.delete('x-GONE')
    headers.set('X-Forwarded-Proto', 'gopher')
    seen = Object.fromEntries(headers)
    values = ['X-User', 'x_user', 'X-List', 'X-Gone', 'X-Forwarded-Proto'].map((name) =>
      headers.get(name),
    )
    values.push(receivedHeaders.get('X-User'))
    return phase === 'requestBody' || phase === 'credential' ? null : undefined
  }
  const sent = { 'X-User': 'eve', X_User: 'eve', 'X-List': '1', 'X-Gone': 'yes' }
  const { text } = await send({ [phase]: edit }, sent)
  const { host: _, connection: __, 'content-length': ___, ...received } = JSON.parse(text)
  expect(values).toEqual(['ann', null, '1, 2', null, 'gopher', 'eve'])
  expect(received).toEqual(seen)
})

test.each([200, 403])('early edits of the response apply to the status %i', async (status) => {
  const { headers, ...response } = await send({
    request({ response: { headers: own } }) {
      own.append('Vary', 'B')
      own.delete('X-Hidden')
      const given = { 'X-Target': 'yes', Vary: 'A', 'X-Hidden': 'yes' }
      return status === 200 ? undefined : reply({ status, headers: given })
    },
    response({ response: { headers: own, status: seen } }) {
      own.set('X-Seen', `${seen} ${own.get('x-target')} ${own.get('vary')} ${own.has('x-hidden')}`)
    },
  })
  expect(response.status).toBe(status)
  expect(headers.get('x-seen')).toBe(`${status} yes A, B false`)
  expect([headers.get('vary'), headers.get('x-hidden')]).toEqual(['A, B', null])
})

test('an edit that can no longer take effect throws', async () => {
  const errors: string[] = []
  const attempt = (edit: () => void): void => {
    try {
      edit()
    } catch (error) {
      errors.push(String(error))
    }
  }
  await send({
    response: ({ request }) => attempt(() => request.headers.set('X-Late', '1')),
    responseBody({ response }) {
      attempt(() => response.headers.delete('X-Target'))
      return null
    },
  })
  expect(errors).toEqual([
    expect.stringMatching(/^TypeError: the request headers can no longer/),
    expect.stringMatching(/^TypeError: the response headers can no longer/),
  ])
})
