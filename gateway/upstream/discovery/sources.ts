import { readFile, stat } from 'node:fs/promises'
import { urlToHttpOptions } from 'node:url'
import { httpRequest } from '#shared/net/http-client.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { unreachable } from '#shared/assert.ts'
import { describeError } from '#shared/errors.ts'
import { TARGETS_PER_UPSTREAM_MAX } from '#shared/limits.ts'
import type { DiscoveryOptions, ListOptions } from '#shared/routing/types.ts'
import type { DnsOutcome, DnsService } from '../dns/dns-answer.ts'
import type { Resolver } from '../dns/resolver.ts'
import { readEndpointList } from './endpoint-list.ts'
import type { Endpoint, Finding } from './known-endpoints.ts'

/** Size of a response or file that lists targets. @limit Upstreams */
const DISCOVERY_BYTES_MAX = 4 * 1024 * 1024

/** Looks up the endpoints of an upstream once. Never rejects: a failure is a `Finding`. */
export type Ask = (signal: AbortSignal) => Promise<Finding>

type OptionsOf<T extends DiscoveryOptions['type']> = Extract<DiscoveryOptions, { type: T }>

/**
 * Returns the lookup for these options. `guard` applies to URLs and files only, because responses of DNS servers are not shown to
 * anyone.
 */
export function sourceOf(options: OptionsOf<'dns' | 'http' | 'file'>, guard: TargetGuard): Ask {
  switch (options.type) {
    case 'dns':
      return (signal) => findByDns(options, signal)
    case 'http':
      return (signal) => findOverHttp(options, guard, signal)
    case 'file':
      return () => findInFile(options, guard)
    default:
      return unreachable(options)
  }
}

async function findByDns(options: OptionsOf<'dns'>, signal: AbortSignal): Promise<Finding> {
  // Loaded on demand: most gateways never query a DNS server themselves.
  const dns = await import('../dns/resolver.ts')
  const resolver = new dns.Resolver({ server: options.server })
  return options.isService
    ? findServices(resolver, options, signal)
    : findAddresses(resolver, options, signal)
}

async function findAddresses(
  resolver: Resolver,
  { name, family, portDefault }: OptionsOf<'dns'>,
  signal: AbortSignal,
): Promise<Finding> {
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
  { name, family }: OptionsOf<'dns'>,
  signal: AbortSignal,
): Promise<Finding> {
  const services = await resolver.services(name, signal)
  if (services.type !== 'found') return services
  const { found } = services
  const asked = found.map(({ target }) => resolver.addresses(target, family, signal))
  const outcomes = await Promise.all(asked)
  const failed = outcomes.find((outcome) => outcome.type === 'failed')
  if (failed !== undefined) return failed
  const ttlMs = Math.min(services.ttlMs, ...outcomes.map(ttlOf))
  const areEqual = found.every(({ weight }) => weight === 0)
  const endpoints = outcomes.flatMap((outcome, at) => {
    const service = found[at]
    if (outcome.type !== 'found' || service === undefined) return []
    return outcome.found.map((host) => endpointOf(service, host, areEqual))
  })
  return endpoints.length === 0 ? { type: 'nothing', ttlMs } : bounded(endpoints, ttlMs)
}

function endpointOf(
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

async function findOverHttp(
  { url, timeoutMs, list, ttlMsMin }: OptionsOf<'http'>,
  guard: TargetGuard,
  signal: AbortSignal,
): Promise<Finding> {
  try {
    const { status, text } = await httpRequest({
      url,
      guard,
      headers: {
        Accept: 'application/json',
        'User-Agent': 'raftway-discovery',
        ...credentialsIn(url),
      },
      timeoutMs,
      signal,
      responseBytesMax: DISCOVERY_BYTES_MAX,
    })
    if (status !== 200) return { type: 'failed', reason: `status ${status}` }
    return findingOf(text, list, ttlMsMin)
  } catch (error) {
    return { type: 'failed', reason: describeError(error) }
  }
}

/** A user name and password in the URL become Basic authentication. */
function credentialsIn(url: string): { readonly Authorization?: string } {
  const { auth } = urlToHttpOptions(new URL(url))
  return auth ? { Authorization: `Basic ${Buffer.from(auth).toString('base64')}` } : {}
}

async function findInFile(
  { path: named, list, ttlMsMin }: OptionsOf<'file'>,
  guard: TargetGuard,
): Promise<Finding> {
  try {
    const path = guard.filePath(named)
    const found = await stat(path)
    // A pipe would block one of the few threads that read files, and a device may never end.
    if (!found.isFile()) return { type: 'failed', reason: 'not a file' }
    if (found.size > DISCOVERY_BYTES_MAX) return { type: 'failed', reason: 'the file is too large' }
    return findingOf(await readFile(path, 'utf8'), list, ttlMsMin)
  } catch (error) {
    return { type: 'failed', reason: describeError(error) }
  }
}

function findingOf(text: string, list: ListOptions, ttlMs: number): Finding {
  const read = readEndpointList(text, list)
  if (!read.ok) return { type: 'failed', reason: read.reason }
  const { endpoints } = read
  return endpoints.length === 0 ? { type: 'nothing', ttlMs } : { type: 'found', endpoints, ttlMs }
}

function bounded(endpoints: readonly Endpoint[], ttlMs: number): Finding {
  if (endpoints.length <= TARGETS_PER_UPSTREAM_MAX) return { type: 'found', endpoints, ttlMs }
  const reason = `more than ${TARGETS_PER_UPSTREAM_MAX} addresses (TARGETS_PER_UPSTREAM_MAX)`
  return { type: 'failed', reason }
}
