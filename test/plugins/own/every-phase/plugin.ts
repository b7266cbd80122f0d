import { errorOf, type BodyFilter, type CompilePlugin } from 'raftway/plugin'
import { manifest } from './manifest.ts'
import type { declaration } from './options.ts'

const RUDE = errorOf(manifest, 'TOO_RUDE')
const BYTES_MAX = 100_000

/** Converts a body to upper case, either streamed or as a whole. */
function capitals(how: string): BodyFilter {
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
      return how === 'refused' ? RUDE : Buffer.from(`${body.toString().toUpperCase()}.`)
    },
  }
}

export const compile: CompilePlugin<typeof declaration> = (options, { warn }) => {
  const begin = (phase: string): void => {
    if (options.throws === phase) throw new Error(`by a plugin in ${phase}`)
  }
  return {
    request({ exchange }) {
      begin('request')
      if (options.throws === 'null') return JSON.parse('null')
      if (options.throws === 'timer' || options.throws === 'promise') {
        if (options.throws === 'timer') setTimeout(() => begin('timer'))
        else void Promise.resolve().then(() => begin('promise'))
        // The callback would have settled it.
        return new Promise(() => {})
      }
      return exchange.header('x-rude') === 'yes' ? RUDE : undefined
    },
    requestHead(head) {
      begin('requestHead')
      head.set('X-Told', head.get('x-said') ?? '')
      head.remove('X-Said')
    },
    requestBody() {
      begin('requestBody')
      return capitals(options.request)
    },
    respond({ exchange }) {
      begin('respond')
      return exchange.header('x-rude') === 'last' ? RUDE : undefined
    },
    responseHead(status, head) {
      begin('responseHead')
      head.remove('Server')
      head.add('X-Status', String(status))
    },
    responseBody() {
      begin('responseBody')
      return capitals(options.response)
    },
    done({ status }) {
      begin('done')
      warn({ status }, 'a request is done')
    },
  }
}
