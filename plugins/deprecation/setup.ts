import { encodeHeaderValue, pluginErrorReply, type Setup } from 'raftway/plugin'
import plugin from './plugin.ts'

const GONE = pluginErrorReply(plugin, 'GONE')

/** Sends the dates with every response, also with errors of the gateway. */
export const setup: Setup<typeof plugin> = (options, { epochMs }) => {
  const { since, sunset, link, refuse } = options
  const sunsetMs = sunset === undefined ? Infinity : Date.parse(sunset)
  return {
    effects: { responseHeaders: ['Deprecation', 'Sunset', 'Link'] },
    ...(refuse === true && { request: () => (epochMs() < sunsetMs ? undefined : GONE) }),
    response: ({ response: { headers } }) => {
      // RFC 9745 2.1: a date is a structured field, in seconds since 1970.
      if (since !== undefined)
        headers.set('Deprecation', `@${Math.floor(Date.parse(since) / 1_000)}`)
      if (sunset !== undefined) headers.set('Sunset', new Date(sunsetMs).toUTCString())
      if (link !== undefined)
        headers.append('Link', `<${encodeHeaderValue(link)}>; rel="deprecation"`)
    },
  }
}
