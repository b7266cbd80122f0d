// The worker of `raftway/testing`, for tests of the core: they reach its parts, and may give it definitions that nodes would refuse.
import type { ClientBounds } from '#gateway/downstream/client-bounds.ts'
import type { ClientField } from '#gateway/downstream/forwarded.ts'
import type { Http2Mode } from '#gateway/downstream/http2-dependencies.ts'
import type { ProxyProtocol } from '#gateway/downstream/trusted-proxies.ts'
import type { GatewayOptions } from '#gateway/process/options.ts'
import type { RecordSettings } from '#gateway/request/records/settings.ts'
import {
  readTestOptions,
  startLocalWorker,
  type LocalReplacements,
  type LocalWorker,
} from '#sdk/testing/local-worker.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import { OPEN_GUARD } from './open-guard.ts'

/** A worker in this thread, with real sockets. */
export type OneWorker = LocalWorker

type WorkerOptions = Partial<ClientBounds> &
  Omit<LocalReplacements, 'ticketKeys'> & {
    readonly trusted?: { readonly networks: readonly string[]; readonly field: ClientField } | null
    readonly proxyProtocol?: ProxyProtocol
    readonly routeDrainMs?: number
    readonly records?: RecordSettings
    /** The options that extensions get. */
    readonly options?: GatewayOptions
    /** Adds an https port. */
    readonly https?: Pick<LocalReplacements, 'ticketKeys'>
    readonly http2?: Http2Mode
    readonly sealKeys?: SealKeys
    /** Number of rate limit counters. */
    readonly limitCounters?: number
    /** The folders of `--files`, by name. */
    readonly files?: Readonly<Record<string, string>>
  }

/** A worker that listens on a free port. Without definitions it has no config. */
export async function startOneWorker(
  ...definitions: readonly DefinitionInput[]
): Promise<OneWorker> {
  return startImpatientWorker({}, ...definitions)
}

/** The same with other options, which may be outside the ranges that a gateway accepts. */
export async function startImpatientWorker(
  given: WorkerOptions,
  ...definitions: readonly DefinitionInput[]
): Promise<OneWorker> {
  const { options, records, https, trusted, files = {}, sealKeys = [] } = given
  const usual = await readTestOptions({
    sealKeys,
    ...(https && { https: '127.0.0.1:0' }),
    ...options,
  })
  const settings = {
    ...override(usual, { routeDrainMs: 100, ...given }, ['routeDrainMs', 'limitCounters']),
    clients: override(usual.clients, given, Object.keys(usual.clients)),
    network: {
      ...override(usual.network, given, ['http2', 'proxyProtocol']),
      ...(trusted && { trustedProxies: trusted.networks, clientAddressFrom: trusted.field }),
    },
    pluginOptions: { ...usual.pluginOptions, files },
    ...(records && {
      records: { settings: records, destination: { path: null, bytesMax: null, kept: 1 } },
      blocks: { ...usual.blocks, gateway: records.gateway, query: records.query },
    }),
  }
  const worker = await startLocalWorker(settings, { guard: OPEN_GUARD, ...given, ...https })
  try {
    if (definitions.length > 0) worker.adopt(...definitions)
  } catch (error) {
    await worker.stop()
    throw error
  }
  return worker
}

function override<T extends object>(usual: T, given: object, names: readonly string[]): T {
  const entries = Object.entries(given).filter(
    ([name, value]) => names.includes(name) && value !== undefined,
  )
  return { ...usual, ...Object.fromEntries(entries) }
}
