import { isUtf8 } from 'node:buffer'
import { queryValues } from '#shared/routing/match/query-parameters.ts'
import { pathValue } from '#shared/routing/compile/template.ts'
import { parseValueTemplate, type TemplateVariable } from '#shared/text/value-template.ts'
import { getRequestSecrets } from '../../callers/secrets/request-secrets.ts'
import { getClaimText, type Claims } from '#shared/callers/claims.ts'
import { type RequestContext, markAsPersonal } from '../context.ts'
import { errorReply } from '../../http/reply.ts'
import type { PluginServices } from './plugin.ts'
import { requestedHost } from '../../http/host.ts'

/** Length of a header value after its template is rendered. A longer header is not sent. @limit Other plugins */
export const HEADER_VALUE_CHARS_MAX = 64 * 1_024

/** The Secret does not exist, or cannot be decrypted. */
export const UNUSABLE_SECRET = Symbol('unusable secret')

/** Returns the value for a request. Null: all variables of the template are empty. */
export type CompiledValue = (context: RequestContext) => string | null | typeof UNUSABLE_SECRET

type Part = (context: RequestContext) => string | null | typeof UNUSABLE_SECRET

type Services = Pick<PluginServices, 'secrets' | 'warn'>

const NO_SECRET = errorReply('PLUGIN_UNUSABLE.secret')

/**
 * Compiles a template of `parseValueTemplate`. A template that this version cannot parse has no value. `plugin` is for the log.
 *
 * @example
 * const valueOf = compileValue('{{consumer.name}}', host)
 * // In a phase: valueOf(context)
 */
export function compileValue(text: string, services: Services, plugin = ''): CompiledValue {
  const parsed = parseValueTemplate(text)
  if (!parsed.ok) return () => null
  const { template } = parsed
  if (template.every((part) => typeof part === 'string')) return () => text
  const parts = template.map((part) =>
    typeof part === 'string' ? part : compilePart(part, services, plugin),
  )
  return (context) => {
    let value = ''
    let isEmpty = true
    for (const part of parts) {
      const piece = typeof part === 'string' ? part : part(context)
      if (piece === UNUSABLE_SECRET) return UNUSABLE_SECRET
      if (typeof part !== 'string' && piece !== null && piece !== '') isEmpty = false
      value += piece ?? ''
      // A template can reference a long value a hundred times.
      if (value.length > HEADER_VALUE_CHARS_MAX) return null
    }
    return isEmpty ? null : value
  }
}

function compilePart(variable: TemplateVariable, services: Services, plugin: string): Part {
  if (variable.name !== 'secret') return (context) => variableValue(variable, context)
  return (context) => {
    const text = services.secrets.get(variable.of)
    if (text === null) return UNUSABLE_SECRET
    return getRequestSecrets(context, services).add(
      { text, names: [variable.of] },
      { plugin, reply: NO_SECRET },
    )
  }
}

/** Returns the value of a variable, except for Secrets. Null: the request has none. */
export function variableValue(
  { name, of }: TemplateVariable,
  context: RequestContext,
): string | null {
  const { exchange, identity, route } = context
  if (name === 'header' || name === 'client.address') markAsPersonal(context)
  switch (name) {
    case 'client.address':
      return exchange.clientAddress
    case 'consumer.name':
      return identity?.consumer?.name ?? null
    case 'consumer.labels':
      return identity?.consumer?.labels[of] ?? null
    case 'claims':
      return of === '' ? allClaims(context) : getClaimText(findClaims(context), of)
    case 'header':
      return toHeaderText(exchange.header(of.toLowerCase()))
    case 'query':
      return queryValues(exchange.query, of)[0] ?? null
    case 'path':
      return route === null || route.traits.match !== 'template'
        ? null
        : pathValue(route.path, exchange.path, of)
    case 'request.host':
      return formatHost(context)
    case 'request.id':
      return context.requestId
    case 'request.method':
      return exchange.method
    case 'request.path':
      return exchange.path
    case 'request.scheme':
      return exchange.isTls ? 'https' : 'http'
    case 'request.origin':
      return `${exchange.isTls ? 'https' : 'http'}://${exchange.authority}`
    case 'request.uri':
      return exchange.hasQuery ? `${exchange.path}?${exchange.query}` : exchange.path
    default:
      return null
  }
}

/** The host as in a URL. An internal API has a host of its own, so it gets the one that the client called. */
function formatHost({ calledBy, exchange }: RequestContext): string {
  if (calledBy !== null) return formatHost(calledBy)
  const host = requestedHost(exchange)
  return host.includes(':') ? `[${host}]` : host
}

/** With `require: all`, a key may precede the token. */
function findClaims({
  identity,
  access: { others: otherIdentities },
}: RequestContext): Claims | null {
  return identity?.claims ?? otherIdentities.find(({ claims }) => claims !== null)?.claims ?? null
}

/** Encoded like the payload of a token (RFC 7515 3). */
function allClaims(context: RequestContext): string | null {
  const claims = findClaims(context)
  return claims === null ? null : Buffer.from(JSON.stringify(claims)).toString('base64url')
}

/** Header values have one character per byte. Most are ASCII, and others mostly UTF-8. */
function toHeaderText(value: string | undefined): string | null {
  if (value === undefined || /^[\x20-\x7e\t]*$/.test(value)) return value ?? null
  const bytes = Buffer.from(value, 'latin1')
  return isUtf8(bytes) ? bytes.toString() : value
}
