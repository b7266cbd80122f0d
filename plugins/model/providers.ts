import { getRequestSecrets } from 'raftway/callers'
import {
  errorReply,
  HttpHeaders,
  NO_HEADERS,
  withHeaders,
  type PluginServices,
  type ReadonlyHeaders,
  type RequestContext,
  toMilliseconds,
} from 'raftway/plugin'
import { definitionKey, type CompiledUpstream, upstreamFor } from 'raftway/routing'
import { NO_RETRY } from './own-responses.ts'
import type { Format } from './endpoints.ts'
import type { ModelOptions } from './options.ts'
import { accountTag } from './provider-state.ts'

/** How long a provider may be silent, unless its upstream has `timeouts`. The providers' own clients wait as long. */
const MODEL_SILENCE_MS_DEFAULT = 600_000

/** A provider that serves calls. */
export type Provider = {
  /** Null: the route's upstream, with the path that the route produces. */
  readonly named: { readonly upstreamKey: string; readonly path: string } | null
  /** Name of the Secret with its key. Null: none. */
  readonly secret: string | null
  readonly keyHeader: string | null
  readonly acceptsStreamOptions: boolean
  /** Null: it supports both. */
  readonly format: Format | null
  /** Identifies the account whose state it accepts. Null: the route's upstream, whose key does. */
  readonly tag: string | null
}

/** A provider, and its name for the model. Null: the name that the client sent. */
export type Choice = { readonly provider: Provider; readonly model: string | null }

/** The providers of one plugin. */
export type Providers = {
  readonly ofRoute: Provider
  readonly named: readonly Provider[]
  /** Calls can go to more than one account, even if the route has no `split`. */
  readonly hasSeveralAccounts: boolean
  /** By the names that clients send. Null: every name goes to the route's upstream. */
  readonly choices: ReadonlyMap<string, readonly Choice[]> | null
}

/** Compiles `providers` and `models` of the options. */
export function compileProviders(options: ModelOptions): Providers {
  const { key, keyHeader = null, models, providers = {} } = options
  const ofRoute = {
    named: null,
    secret: key?.secret ?? null,
    keyHeader,
    format: null,
    tag: null,
    acceptsStreamOptions: options.streamOptions ?? true,
  }
  const byName = new Map<string | undefined, Provider>()
  for (const [name, spec] of Object.entries(providers)) {
    const upstreamKey = definitionKey('Upstream', spec.upstream)
    byName.set(name, {
      named: { upstreamKey, path: (spec.path ?? '/v1').replace(/\/$/, '') },
      secret: spec.key?.secret ?? null,
      keyHeader: spec.keyHeader ?? null,
      format: spec.format ?? null,
      tag: accountTag(spec.account ?? name),
      acceptsStreamOptions: spec.streamOptions ?? true,
    })
  }
  const choices = Object.entries(models ?? {}).map(([name, list]) => {
    const compiled = list.map(({ provider, model = null }): Choice => {
      return { provider: byName.get(provider) ?? ofRoute, model }
    })
    return [name, compiled] as const
  })
  const named = [...byName.values()]
  const tags = new Set(choices.flatMap(([, list]) => list.map(({ provider }) => provider.tag)))
  return {
    ofRoute,
    named,
    hasSeveralAccounts: tags.size > 1,
    choices: models === undefined ? null : new Map(choices),
  }
}

/**
 * Returns an upstream as the request has matched it, with defaults for models. A provider accepts only its own host name, and may think for
 * minutes. Null: the upstream does not exist.
 */
export function providerUpstream(key: string, context: RequestContext): CompiledUpstream | null {
  const upstream = upstreamFor(context, key)
  if (upstream === null) return null
  let fitted = FITTED.get(upstream)
  if (fitted === undefined) {
    const { api, hostHeader, timeouts } = upstream.spec
    fitted = {
      ...upstream,
      hostHeader: hostHeader ?? (api === undefined ? 'target' : 'client'),
      firstByteMs: toMilliseconds(timeouts?.firstByte) ?? MODEL_SILENCE_MS_DEFAULT,
      idleMs: toMilliseconds(timeouts?.idle) ?? MODEL_SILENCE_MS_DEFAULT,
    }
    FITTED.set(upstream, fitted)
  }
  return fitted
}

const FITTED = new WeakMap<CompiledUpstream, CompiledUpstream>()

/** Whether all calls go to the route's upstream with the caller's own key. */
export function usesCallersAccount({ choices, ofRoute }: Providers, plugins: object): boolean {
  if ('upstream-auth' in plugins || ofRoute.secret !== null) return false
  return [...(choices?.values() ?? [])].flat().every(({ provider }) => provider === ofRoute)
}

const NO_KEY = errorReply('PLUGIN_UNUSABLE.secret')
/** The reply when no provider's key can be used. */
export const NO_PROVIDER = withHeaders(NO_KEY, NO_RETRY)
const MODEL = { plugin: 'model', reply: NO_PROVIDER }

/** Returns the header with a placeholder for a provider's key, if it has one. Null: the Secret is missing. */
export function keyHeadersFor(
  { format, provider }: { readonly format: Format; readonly provider: Provider },
  context: RequestContext,
  services: Pick<PluginServices, 'secrets' | 'warn'>,
): ReadonlyHeaders | null {
  const { secret } = provider
  if (secret === null) return NO_HEADERS
  const text = services.secrets.get(secret)?.trim()
  if (text === undefined) return null
  const key = getRequestSecrets(context, services).add({ text, names: [secret] }, MODEL)
  const header = provider.keyHeader ?? (format === 'openai' ? 'Authorization' : 'X-Api-Key')
  const name = header.toLowerCase()
  return new HttpHeaders([[header, name === 'authorization' ? `Bearer ${key}` : key]])
}
