import type { PluginSet } from '../../../../plugins/schema.ts'
import { CORS_AGE_SECONDS_MAX } from '../../../../shared/limits/access-limits.ts'
import type { Fields } from '../read/fields.ts'
import { limitsOf } from '../limits.ts'
import type { PluginReader } from '../plugin-reader.ts'

/** `cors`. */
export const readCors: PluginReader = (config, draft, { place, remarks }) => {
  const credentials = config.flag('credentials') === true
  const origins = config.texts('origins').map((text) => originOf(text))
  const isAny = origins.length === 0 || origins.includes('*')
  const methods = config.texts('methods').map((method) => method.toUpperCase())
  const [headers, exposed] = [config.texts('headers'), config.texts('exposed_headers')]
  const seconds = config.number('max_age')
  if (config.flag('preflight_continue') === true) {
    remarks.changed(place, 'the gateway responds to preflight requests itself, not the target')
  }
  config.ignore('allow_origin_absent')
  draft.plugins.cors = {
    // Kong names each origin by itself if pages may send credentials.
    origins: isAny ? [credentials ? { regex: '.*' } : '*'] : origins,
    ...(methods.length > 0 && { methods }),
    ...(headers.length > 0 && !headers.includes('*') && { headers: [...headers] }),
    ...(exposed.length > 0 && { exposed: [...exposed] }),
    ...(credentials && { credentials }),
    ...(seconds !== undefined && { maxAgeSeconds: Math.min(seconds, CORS_AGE_SECONDS_MAX) }),
    ...(config.flag('private_network') === true && { privateNetwork: true }),
  }
}

/** An origin with other characters is an expression for the whole of it. */
function originOf(text: string): NonNullable<PluginSet['cors']>['origins'][number] {
  if (text === '*') return '*'
  const isPlain = /^[a-z][a-z\d+.-]*:\/\/[a-z\d.:-]+$/i.test(text)
  return isPlain ? text : { regex: `(?i)${text}` }
}

/** `rate-limiting`: one limit for each period. */
export const readRateLimiting: PluginReader = (config, draft, { plugin, place, remarks }) => {
  const { limits, quotas, isHidden } = limitsOf(config, {
    isForAll: plugin.service === null && plugin.route === null,
    onLost: (text) => remarks.changed(place, text),
  })
  draft.plugins['rate-limit'] = { limits: [...limits], ...(isHidden && { headers: 'none' }) }
  if (quotas.length > 0) draft.plugins.quota = { quotas: [...quotas] }
}

/** `request-termination`: a response without the target. */
export const readTermination: PluginReader = (config, draft) => {
  const status = config.number('status_code') ?? 503
  const message = config.text('message')
  const type = config.text('content_type')
  const body = config.text('body') ?? messageBody(message ?? usualMessage(status))
  config.ignore('echo')
  const isBare = status === 204 || status === 205
  draft.plugins.reply = {
    status,
    ...(type !== undefined && { headers: { 'Content-Type': type } }),
    ...(!isBare && { body: body.replaceAll('{{', '{ {') }),
  }
}

/** The JSON that Kong sends with a message. */
function messageBody(message: string): string {
  return JSON.stringify({ message })
}

function usualMessage(status: number): string {
  const known: Readonly<Record<number, string>> = {
    401: 'Unauthorized',
    403: 'Forbidden',
    404: 'Not found',
    503: 'Service unavailable',
  }
  return known[status] ?? 'Error'
}

/** `redirect`. */
export const readRedirect: PluginReader = (config, draft, { place, remarks }) => {
  const location = config.text('location') ?? ''
  const status = config.number('status_code') ?? 301
  const keepsPath = config.flag('keep_incoming_path') === true
  if (!URL.canParse(location)) {
    remarks.lost(place, `"${location}" is no address to send clients to`)
    draft.closedBy ??= 'the address of the plugin redirect'
    return
  }
  const { origin } = new URL(location)
  const redirect = keepsPath ? `${origin}{{request.uri}}` : location
  const isKnown = [301, 302, 303, 307, 308].includes(status)
  draft.plugins.reply = { redirect, ...(isKnown && status !== 307 && { status }) }
}

const CACHED_SECONDS = 300

/** `proxy-cache`. */
export const readCache: PluginReader = (config, draft, { place, remarks }) => {
  const seconds = config.number('cache_ttl') ?? CACHED_SECONDS
  const key = [
    ...config.texts('vary_headers').map((name) => `{{header.${name.toLowerCase()}}}`),
    ...config.texts('vary_query_params').map((name) => `{{query.${name}}}`),
  ]
  if (config.flag('cache_control') !== true) {
    remarks.note(
      `${place}: \`Cache-Control\` of targets decides now what is stored, and for how long`,
    )
  }
  config.ignore(
    'response_code',
    'request_method',
    'content_type',
    'strategy',
    'memory',
    'storage_ttl',
  )
  config.ignore('ignore_uri_case', 'response_headers')
  draft.plugins.cache = { defaultSeconds: seconds, ...(key.length > 0 && { key }) }
}

/** Plugins whose work is that of the gateway's own options. */
export function optionOfGateway(text: string): PluginReader {
  return (config: Fields, _draft, { remarks }) => {
    config.ignore(...config.names)
    remarks.note(text)
  }
}
