import { STATUS_CODES } from 'node:http'
import type { PluginSet } from '#shared/registry/schema.ts'
import { compileRegex, quoteRegex } from '#shared/routing/compile/regex.ts'
import { formatDuration } from '#shared/text/duration.ts'
import { missingIn } from '../read/placeholders.ts'
import type { Fields } from '../read/fields.ts'
import { convertLimits } from '../limits.ts'
import type { KongPlugin } from '../read/entities.ts'
import type { PluginReader } from '../plugin-reader.ts'

/** As in the plugin `cors`. */
const CORS_AGE_SECONDS_MAX = 86_400

/** `cors`. */
export const readCors: PluginReader = (config, draft, { place, remarks }) => {
  const credentials = config.flag('credentials') === true
  const given = config.texts('origins')
  const isAny = given.length === 0 || given.includes('*')
  const origins = given.flatMap((text) => convertOrigins(text, (why) => remarks.lost(place, why)))
  const methods = splitNames(config.texts('methods')).map((method) => method.toUpperCase())
  const headers = splitNames(config.texts('headers'))
  const exposed = splitNames(config.texts('exposed_headers'))
  const seconds = config.number('max_age')
  if (config.flag('preflight_continue') === true) {
    remarks.changed(place, 'the gateway now responds to preflight requests, instead of the target')
  }
  config.ignore('allow_origin_absent')
  if (!isAny && origins.length === 0) return
  draft.plugins.cors = {
    // Kong echoes each origin if credentials are allowed.
    origins: isAny ? [credentials ? { regex: '.*' } : '*'] : origins,
    ...(methods.length > 0 && !methods.includes('*') && { methods }),
    ...(headers.length > 0 && !headers.includes('*') && { headers: [...headers] }),
    ...(exposed.length > 0 && { exposed: [...exposed], exposedOnly: true }),
    ...(credentials && { credentials }),
    ...(seconds !== undefined && {
      maxAge: formatDuration(
        Math.min(Math.max(Math.floor(seconds), 0), CORS_AGE_SECONDS_MAX) * 1_000,
      ),
    }),
    ...(config.flag('private_network') === true && { privateNetwork: true }),
  }
}

/** Reads `grpc-web`, after `cors`. The route reads `pass_stripped_path`: see `keepsWholePath`. */
export const readGrpcWeb: PluginReader = (config, draft, { place, remarks }) => {
  config.ignore('pass_stripped_path')
  draft.plugins['grpc-web'] = {}
  if (config.text('proto') !== undefined) {
    remarks.lost(
      place,
      'proto: JSON is not converted to Protocol Buffers; clients must send what the target accepts',
    )
  }
  const origin = config.text('allow_origin_header') ?? '*'
  draft.plugins.cors ??= { origins: [origin] }
}

/** Whether a plugin makes Kong ignore `strip_path`. */
export function keepsWholePath({ name, config }: KongPlugin): boolean {
  return name === 'grpc-web' && config['pass_stripped_path'] !== true
}

/** Users put several names into one item, and Kong passes it on unchanged. */
function splitNames(texts: readonly string[]): readonly string[] {
  return texts.flatMap((text) => text.split(/[\s,]+/)).filter((word) => word !== '')
}

/** An origin with special characters is a regex for the whole origin. Returns none if it cannot be parsed. */
function convertOrigins(
  text: string,
  lose: (why: string) => void,
): NonNullable<PluginSet['cors']>['origins'] {
  if (text === '' || missingIn(text).length > 0) return []
  // Kong compares scheme, host and port.
  const [, plain] = /^(\*|[a-z][a-z\d+.-]*:\/\/[a-z\d.:-]+)(?:\/[a-z\d./-]*)?$/i.exec(text) ?? []
  if (plain !== undefined) return [plain.replace(/^(http:.*):80$|^(https:.*):443$/, '$1$2')]
  // A name without a scheme matches every scheme.
  const regex = /^[a-z\d.:-]+$/i.test(text) ? `([a-z]+://)?${quoteRegex(text)}` : text
  if (compileRegex(regex).ok) return [{ regex: `(?i)${regex}` }]
  lose(`the origin ${text} is not a supported expression; write it as https://*.example.com`)
  return []
}

/** `rate-limiting` and `rate-limiting-advanced`: one limit for each period. */
export const readRateLimiting: PluginReader = (config, draft, site) => {
  const { plugin, place, remarks, buckets } = site
  const onChanged = (text: string): void => remarks.changed(place, text)
  const bucket = buckets.get(place)
  const { limits, quotas, isHidden } = convertLimits(plugin.name, config, { bucket, onChanged })
  if (plugin.name !== 'rate-limiting') {
    onChanged('only its limits and windows carry over; refused requests do not count here')
  }
  const before = draft.plugins['rate-limit']?.limits ?? []
  if (limits.length > 0) {
    const all = [...before, ...limits]
    draft.plugins['rate-limit'] = { limits: all, ...(isHidden && { headers: 'none' }) }
  }
  if (quotas.length === 0) return
  draft.plugins.quota = { quotas: [...quotas] }
  draft.quotaPlace = place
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
    404: 'Not found',
    405: 'Method not allowed',
    500: 'An unexpected error occurred',
    502: 'Bad Gateway',
    503: 'Service unavailable',
  }
  return known[status] ?? STATUS_CODES[status] ?? 'Error'
}

/** `redirect`. */
export const readRedirect: PluginReader = (config, draft, { place, remarks }) => {
  const location = config.text('location') ?? ''
  const status = config.number('status_code') ?? 301
  const keepsPath = config.flag('keep_incoming_path') === true
  if (!URL.canParse(location)) {
    remarks.lost(place, `"${location}" is not a valid redirect address`)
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
  const heedsTarget = config.flag('cache_control') === true
  if (!heedsTarget) {
    remarks.note(
      `${place}: \`Cache-Control\` from targets now decides what is stored, and for how long`,
    )
  }
  const listOf = (name: string, usual: readonly string[]): readonly string[] =>
    config.names.includes(name) ? config.texts(name) : usual
  const statuses = listOf('response_code', ['200', '301', '404'])
    .map(Number)
    .filter((status) => status >= 200 && status < 600)
  const types = listOf('content_type', ['text/plain', 'application/json']).map((type) =>
    type.replace(/\s*;.*/, '').toLowerCase(),
  )
  const given = listOf('request_method', ['GET', 'HEAD'])
  const methods = (['GET', 'HEAD'] as const).filter((method) => given.includes(method))
  config.ignore('strategy', 'memory', 'storage_ttl')
  config.ignore('ignore_uri_case', 'response_headers')
  if (statuses.length === 0 || types.length === 0 || methods.length === 0) return
  draft.plugins['cache'] = {
    statuses,
    types: [...new Set(types)],
    ...(methods.length === 1 && { methods }),
    ...(!heedsTarget && { defaultTtl: formatDuration(seconds * 1_000) }),
    ...(key.length > 0 && { key }),
  }
}

/** Plugins that correspond to gateway options. */
export function optionOfGateway(text: string): PluginReader {
  return (config: Fields, _draft, { remarks }) => {
    config.ignore(...config.names)
    remarks.note(text)
  }
}
