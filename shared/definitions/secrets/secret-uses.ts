import { certificateIssuers } from '../certificate-issuers.ts'
import { kindRules, type Definition, type DefinitionInput } from '../kinds.ts'
import type { NamedSecret } from '../../registry/plugin.ts'
import { findReferences, listPluginRules } from '../../registry/sections.ts'
import { findMember, type FoundMember, type SpecMember } from '../spec-member.ts'
import { discoveryProviders } from '../upstreams/discovery-providers.ts'
import { listUpstreamLocations, placesOfStream } from '../upstreams/upstream-locations.ts'

// No schemas here, so that gateways can load this file.

/** One place where a definition uses a Secret. Paths begin at the definition: `spec.authorization`. */
export type SecretUse = {
  /** Name of the Secret. */
  readonly secret: string
  readonly path: string
  /**
   * The URL that receives the value, and the path of that URL in the definition. Null: the value stays in the process.
   */
  readonly sentTo: SentTo | null
  /** Only nodes use the value, so no gateway receives it for this reference. */
  readonly isForNodes?: true
  /** See `NamedSecret`. */
  readonly isSigningKey?: true
  /** The receiver is known only when the value is sent. */
  readonly isCheckedWhenSent?: true
  /** A plugin sends the value to the targets of whichever route it runs on. */
  readonly isForTargets?: true
}

/** Prefix for the name of an Upstream, used in place of its target URLs. */
export const NAMED_UPSTREAM = 'upstream:'

type SentTo = { readonly url: string; readonly path: string }

/** Finds the Secrets that a definition references. */
export function findSecretUses(definition: Definition | DefinitionInput): readonly SecretUse[] {
  const uses: SecretUse[] = []
  const { kind, spec } = definition
  if (kind === 'Certificate') return usesOfMember(findMember(certificateIssuers(), spec), 'spec')
  const rules = kindRules().get(kind)
  if (rules?.referencesSecrets !== undefined) {
    const found: SecretUse[] = []
    collectAll({ value: spec, path: 'spec' }, found)
    const targets = rules.targets?.(spec as never) ?? [] // The rules of a kind accept its spec.
    const servers = targets.filter(({ isWithoutSecrets }) => isWithoutSecrets !== true)
    sendTo(servers, found, uses)
  }
  if (kind === 'Upstream') collectUpstream(spec, 'spec', uses)
  if (kind === 'Stream') {
    for (const { path, upstream } of placesOfStream(spec))
      collectUpstream(upstream, `spec.${path}`, uses)
  }
  if (kind !== 'Api' && kind !== 'Defaults') return uses
  if (kind === 'Defaults') {
    collectPlugins({ value: spec.plugins, path: 'spec.plugins' }, [], uses)
    return uses
  }
  collectPlugins({ value: spec.plugins, path: 'spec.plugins' }, targetsOfApi(spec), uses)
  collectUpstream(spec.upstream, 'spec.upstream', uses)
  for (const [at, route] of spec.routes.entries()) {
    for (const { path, upstream } of listUpstreamLocations(route))
      collectUpstream(upstream, `spec.routes.${at}.${path}`, uses)
    if (route.plugins === undefined) continue
    const path = `spec.routes.${at}`
    const root = { value: route.plugins, path: `${path}.plugins` }
    collectPlugins(root, targetsOfRoute(route, path, spec), uses)
  }
  return uses
}

/** Whether a use only sends the value to a server that the `hosts` of the Secret allow. Other teams may not do more with it. */
export function isOnlySent(use: SecretUse): boolean {
  const isSent = use.sentTo !== null || (use.isForTargets ?? use.isCheckedWhenSent) === true
  return isSent && use.isSigningKey !== true
}

/** Like `findSecretUses`, without the Secrets that only nodes use. */
export function findGatewaySecretUses(definition: DefinitionInput): readonly SecretUse[] {
  return findSecretUses(definition).filter(({ isForNodes }) => isForNodes !== true)
}

/** The key of a client certificate stays in the gateway, but `hosts` still decide which targets may see the identity. */
function collectUpstream(upstream: ApiPart['upstream'], path: string, uses: SecretUse[]): void {
  if (typeof upstream !== 'object') return
  if (upstream.discover !== undefined)
    uses.push(
      ...usesOfMember(findMember(discoveryProviders(), upstream.discover), `${path}.discover`),
    )
  const certificate = upstream.tls?.clientCertificate
  if (certificate === undefined || !('secret' in certificate)) return
  const targets = (upstream.targets ?? []).map(({ url }, at) => ({
    url,
    path: `${path}.targets.${at}.url`,
  }))
  sendTo(
    targets,
    [{ secret: certificate.secret, path: `${path}.tls.clientCertificate`, sentTo: null }],
    uses,
  )
}

function usesOfMember(found: FoundMember<SpecMember<unknown>> | null, parent: string): SecretUse[] {
  const base = `${parent}.${found?.name}`
  return (found?.member.secrets?.(found.options) ?? []).map((use) => ({
    ...use,
    path: `${base}.${use.path}`,
    sentTo: use.sentTo && { url: use.sentTo.url, path: `${base}.${use.sentTo.path}` },
  }))
}

type ApiPart = Pick<Extract<DefinitionInput, { kind: 'Api' }>['spec'], 'plugins' | 'upstream'>
type RoutePart = ApiPart & { readonly split?: unknown }

/** The targets that are certain to receive an API's headers. A route may have another upstream, or plugins that change this. */
function targetsOfApi(spec: ApiPart & { readonly routes: readonly RoutePart[] }): SentTo[] {
  const isPlain = ({ plugins, split, upstream }: RoutePart): boolean =>
    plugins === undefined && split === undefined && upstream === undefined
  return alwaysResponds(spec.plugins) || !spec.routes.some(isPlain) ? [] : listTargets(spec, 'spec')
}

function targetsOfRoute(route: RoutePart, path: string, api: ApiPart): SentTo[] {
  if (alwaysResponds({ ...api.plugins, ...route.plugins }) || route.split !== undefined) return []
  return route.upstream === undefined ? listTargets(api, 'spec') : listTargets(route, path)
}

function alwaysResponds(plugins: object | undefined): boolean {
  return listPluginRules(plugins).some(({ rules, options }) => rules.fixedResponse?.(options))
}

function listTargets({ upstream }: ApiPart, path: string): SentTo[] {
  if (upstream === undefined) return []
  if (typeof upstream === 'string')
    return [{ url: `${NAMED_UPSTREAM}${upstream}`, path: `${path}.upstream` }]
  // A Secret with `hosts` is never passed from one API to another.
  if (upstream.api !== undefined)
    return [{ url: `api:${upstream.api}`, path: `${path}.upstream.api` }]
  const targets = upstream.targets ?? []
  return targets.map(({ url }, at) => ({ url, path: `${path}.upstream.targets.${at}.url` }))
}

/** `targets` receive the request headers. */
function collectPlugins(
  { value: plugins, path }: LocatedValue,
  targets: readonly SentTo[],
  uses: SecretUse[],
): void {
  for (const [name, value] of Object.entries(plugins ?? {})) {
    const at = `${path}.${name}`
    const named = findReferences(name, value).secrets
    if (named === undefined) collectAll({ value, path: at }, uses)
    for (const { path: inner, secret, sentTo, ...traits } of named ?? []) {
      if (secret === undefined) continue
      const use = { secret, path: `${at}.${inner}`, sentTo: null, ...traits }
      if (sentTo === 'requests') uses.push({ ...use, isCheckedWhenSent: true })
      else if (sentTo === 'targets') sendTo(targets, [{ ...use, isForTargets: true }], uses)
      else sendTo(listServers(sentTo, at), [use], uses)
    }
  }
}

function listServers(
  sentTo: Exclude<NamedSecret['sentTo'], string>,
  at: string,
): readonly SentTo[] {
  if (sentTo === undefined) return []
  const url = 'upstream' in sentTo ? NAMED_UPSTREAM + sentTo.upstream : sentTo.url
  return url === undefined ? [] : [{ url, path: `${at}.${sentTo.path}` }]
}

/** Adds each use once for every server that gets the value. */
function sendTo(servers: readonly SentTo[], found: readonly SecretUse[], uses: SecretUse[]): void {
  for (const use of found) {
    if (servers.length === 0) uses.push(use)
    for (const sentTo of servers) uses.push({ ...use, sentTo })
  }
}

/**
 * Finds every `{secret: NAME}` in the options of a plugin whose manifest does not list them. Operators' own plugins may use one
 * anywhere.
 */
function collectAll({ value, path }: LocatedValue, uses: SecretUse[]): void {
  if (value === null || typeof value !== 'object') return
  for (const [key, member] of Object.entries(value)) {
    if (key === 'secret' && typeof member === 'string') {
      uses.push({ secret: member, path, sentTo: null })
    } else collectAll({ value: member, path: `${path}.${key}` }, uses)
  }
}

type LocatedValue = { readonly value: unknown; readonly path: string }
