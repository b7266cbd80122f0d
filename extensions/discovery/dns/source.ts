import type { Endpoint, LookupResult } from '#gateway/upstream/discovery/known-endpoints.ts'
import type { PolledSource } from '#gateway/upstream/discovery/target-source.ts'
import type { DiscoveryProviders } from '#shared/definitions/upstreams/discovery-providers.ts'
import { TARGETS_PER_UPSTREAM_MAX } from '#shared/base/bounds.ts'
import { DNS_STALE_MS_MAX } from '#shared/net/stale-lookup.ts'
import { toMilliseconds } from '#shared/text/duration.ts'
import type { DnsOutcome, DnsService } from './dns-answer.ts'
import { Resolver } from './resolver.ts'

const DNS_TTL_MS_MIN_DEFAULT = 1_000
/** Shortest time between a DNS lookup and one that a failed connection causes. @limit Upstreams */
const DNS_REFRESH_MS_MIN = 250

type DnsOptions = {
  readonly name: string
  readonly portDefault: number
  /** Whether to look up SRV records instead of addresses. */
  readonly isService: boolean
  /** Null: use the resolver settings of this machine. */
  readonly server: { readonly host: string; readonly port: number } | null
  readonly family: 'any' | 'ipv4' | 'ipv6'
}

/** Returns the source for a name in DNS. The guard of targets does not apply, because responses of DNS servers are not shown to anyone. */
export function dnsSource(spec: DiscoveryProviders['dns'], portDefault: number): PolledSource {
  const options = compileDns(spec, portDefault)
  const find = options.isService ? findServices : findAddresses
  return {
    type: 'poll',
    intervalMsMin: toMilliseconds(spec.ttlMin) ?? DNS_TTL_MS_MIN_DEFAULT,
    refreshMsMin: DNS_REFRESH_MS_MIN,
    keepMs: DNS_STALE_MS_MAX,
    query: (signal) => find(new Resolver({ server: options.server }), options, signal),
  }
}

/** Returns the options of a lookup, with their defaults. */
export function compileDns(
  { name, type, server, family = 'any' }: DiscoveryProviders['dns'],
  portDefault: number,
): DnsOptions {
  const address = server === undefined ? null : parseServer(server)
  return { name, portDefault, isService: type === 'srv', server: address, family }
}

function parseServer(text: string): { readonly host: string; readonly port: number } {
  const at = text.lastIndexOf(':')
  const host = text.slice(0, at).replace(/^\[(.*)\]$/, '$1')
  return { host, port: Number(text.slice(at + 1)) }
}

async function findAddresses(
  resolver: Resolver,
  { name, family, portDefault }: DnsOptions,
  signal: AbortSignal,
): Promise<LookupResult> {
  const outcome = await resolver.addresses(name, family, signal)
  if (outcome.type !== 'found') return outcome
  const whole = withoutEndDot(name)
  const endpoints = outcome.found.map((host) => ({
    host,
    port: portDefault,
    weight: 1,
    name: whole,
  }))
  return bounded(endpoints, outcome.ttlMs)
}

/** Looks up the addresses of every service. If one lookup fails, the whole result fails: the others are incomplete. */
async function findServices(
  resolver: Resolver,
  { name, family }: DnsOptions,
  signal: AbortSignal,
): Promise<LookupResult> {
  const services = await resolver.services(name, signal)
  if (services.type !== 'found') return services
  const { found } = services
  const requested = found.map(({ target }) => resolver.addresses(target, family, signal))
  const outcomes = await Promise.all(requested)
  const failed = outcomes.find((outcome) => outcome.type === 'failed')
  if (failed !== undefined) return failed
  const ttlMs = Math.min(services.ttlMs, ...outcomes.map(ttlOf))
  const areEqual = found.every(({ weight }) => weight === 0)
  const endpoints = outcomes.flatMap((outcome, at) => {
    const service = found[at]
    if (outcome.type !== 'found' || service === undefined) return []
    return outcome.found.map((host) => toEndpoint(service, host, areEqual))
  })
  return endpoints.length === 0 ? { type: 'nothing', ttlMs } : bounded(endpoints, ttlMs)
}

function toEndpoint(
  { target, port, weight }: DnsService,
  host: string,
  areEqual: boolean,
): Endpoint {
  // RFC 2782: next to other weights, 0 means a very small share. If all are 0, all are equal.
  return { host, port, weight: areEqual ? 1 : Math.max(1, weight), name: withoutEndDot(target) }
}

function ttlOf(outcome: DnsOutcome<string>): number {
  return outcome.type === 'failed' ? 0 : outcome.ttlMs
}

function withoutEndDot(name: string): string {
  return name.replace(/\.$/, '')
}

function bounded(endpoints: readonly Endpoint[], ttlMs: number): LookupResult {
  if (endpoints.length <= TARGETS_PER_UPSTREAM_MAX) return { type: 'found', endpoints, ttlMs }
  const reason = `more than ${TARGETS_PER_UPSTREAM_MAX} addresses (TARGETS_PER_UPSTREAM_MAX)`
  return { type: 'failed', reason }
}
