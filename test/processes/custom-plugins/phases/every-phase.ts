import { definePlugin, type BodyFilter, type Reply } from 'raftway/plugin'
import { z } from 'zod'

const BYTES_MAX = 100_000

/** Converts a body to upper case, either streamed or as a whole. */
function capitals(how: string, rude: Reply): BodyFilter {
  if (how === 'streamed') {
    return {
      data(bytes, from, to, pass) {
        const text = Buffer.from(`${bytes.toString('latin1', from, to).toUpperCase()}!`)
        return pass(text, 0, text.length)
      },
    }
  }
  return {
    bytesMax: BYTES_MAX,
    async whole(body) {
      await new Promise(setImmediate)
      return how === 'refused' ? rude : Buffer.from(`${body.toString().toUpperCase()}.`)
    },
  }
}

export default definePlugin({
  name: 'every-phase',
  summary: 'Changes a request and its response in every phase.',
  example: { request: 'streamed', response: 'whole' },
  options: z.strictObject({
    request: z.enum(['streamed', 'whole', 'refused']),
    response: z.enum(['streamed', 'whole', 'refused']),
    throws: z
      .enum([
        'request',
        'requestHead',
        'requestBody',
        'respond',
        'response',
        'responseBody',
        'done',
        'timer',
        'promise',
        'null',
      ])
      .optional(),
  }),
  errors: { TOO_RUDE: { status: 422, message: 'say please' } },
  setup: (options, { refuse, warn }) => {
    const begin = (phase: string): void => {
      if (options.throws === phase) throw new Error(`by a plugin in ${phase}`)
    }
    return {
      request({ request }) {
        begin('request')
        if (options.throws === 'null') return JSON.parse('null')
        if (options.throws === 'timer' || options.throws === 'promise') {
          if (options.throws === 'timer') setTimeout(() => begin('timer'))
          else void Promise.resolve().then(() => begin('promise'))
          // The callback would have settled it.
          return new Promise(() => {})
        }
        return request.headers.get('x-rude') === 'yes' ? refuse('TOO_RUDE') : undefined
      },
      requestHead({ request: { headers } }) {
        begin('requestHead')
        headers.set('X-Told', headers.get('x-said') ?? '')
        headers.delete('X-Said')
      },
      requestBody() {
        begin('requestBody')
        return capitals(options.request, refuse('TOO_RUDE'))
      },
      respond({ request }) {
        begin('respond')
        return request.headers.get('x-rude') === 'last' ? refuse('TOO_RUDE') : undefined
      },
      response({ response: { headers, status } }) {
        begin('response')
        headers.delete('Server')
        headers.append('X-Status', String(status))
      },
      responseBody() {
        begin('responseBody')
        return capitals(options.response, refuse('TOO_RUDE'))
      },
      done({ response: { status } }) {
        begin('done')
        warn({ status }, 'a request is done')
      },
    }
  },
})
