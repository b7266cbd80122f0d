import { readFile, stat } from 'node:fs/promises'
import { urlToHttpOptions } from 'node:url'
import { httpRequest } from '#shared/net/http-client.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { describeError } from '#shared/base/errors.ts'
import type { DiscoveryProviders } from '#shared/definitions/upstreams/discovery-providers.ts'
import type { LookupResult } from '#gateway/upstream/discovery/known-endpoints.ts'
import type { PolledSource } from '#gateway/upstream/discovery/target-source.ts'
import { toMilliseconds } from '#shared/text/duration.ts'
import { compileList, readEndpointList, type ListOptions } from './endpoint-list.ts'

const DISCOVERY_HTTP_MS_DEFAULT = 10_000
const DISCOVERY_FILE_MS_DEFAULT = 1_000
const DISCOVERY_TIMEOUT_MS_DEFAULT = 5_000
/** Size of a response or file that lists targets. @limit Upstreams */
const DISCOVERY_BYTES_MAX = 4 * 1024 * 1024

/** Returns the source for JSON from a URL. */
export function httpSource(
  spec: DiscoveryProviders['http'],
  portDefault: number,
  guard: TargetGuard,
): PolledSource {
  const timeoutMs = toMilliseconds(spec.timeout) ?? DISCOVERY_TIMEOUT_MS_DEFAULT
  const options = { url: spec.url, timeoutMs, list: compileList(spec, portDefault) }
  return {
    type: 'poll',
    intervalMsMin: toMilliseconds(spec.interval) ?? DISCOVERY_HTTP_MS_DEFAULT,
    query: (signal) => findOverHttp(options, guard, signal),
  }
}

/** Returns the source for a JSON file on the gateway. */
export function fileSource(
  spec: DiscoveryProviders['file'],
  portDefault: number,
  guard: TargetGuard,
): PolledSource {
  const intervalMsMin = toMilliseconds(spec.interval) ?? DISCOVERY_FILE_MS_DEFAULT
  const list = compileList(spec, portDefault)
  return { type: 'poll', intervalMsMin, query: () => findInFile(spec.path, list, guard) }
}

async function findOverHttp(
  {
    url,
    timeoutMs,
    list,
  }: { readonly url: string; readonly timeoutMs: number; readonly list: ListOptions },
  guard: TargetGuard,
  signal: AbortSignal,
): Promise<LookupResult> {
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
    return parseListing(text, list)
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
  named: string,
  list: ListOptions,
  guard: TargetGuard,
): Promise<LookupResult> {
  try {
    const path = guard.filePath(named)
    const found = await stat(path)
    // A pipe would block one of the few threads that read files, and a device may never end.
    if (!found.isFile()) return { type: 'failed', reason: 'not a file' }
    if (found.size > DISCOVERY_BYTES_MAX) return { type: 'failed', reason: 'the file is too large' }
    return parseListing(await readFile(path, 'utf8'), list)
  } catch (error) {
    return { type: 'failed', reason: describeError(error) }
  }
}

function parseListing(text: string, list: ListOptions): LookupResult {
  const read = readEndpointList(text, list)
  if (!read.ok) return { type: 'failed', reason: read.reason }
  const { endpoints } = read
  return endpoints.length === 0
    ? { type: 'nothing', ttlMs: 0 }
    : { type: 'found', endpoints, ttlMs: 0 }
}
