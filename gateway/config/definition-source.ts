import { setImmediate as nextTurn } from 'node:timers/promises'
import * as extensions from '../../extensions/list.ts'
import type { Alarms } from '../../shared/alarms.ts'
import type { SealKeys } from '../../shared/definitions/secrets/seal.ts'
import { RaftwayError } from '../../shared/errors.ts'
import type { Logger } from '../../shared/logger.ts'
import { Invalid } from '../../shared/process/options.ts'
import { STORE_ORIGIN } from './cluster-guard.ts'
import type { ConfigReplica, Delta } from './config-replica.ts'
import type { ConnectionStatus } from './follower.ts'

/** The complete config of one gateway group. */
type SourcedConfig = {
  /** Shown to operators. It may be lower than the last one. */
  readonly revision: number
  /** The `ConfigHash` of all texts. */
  readonly hash: string
  readonly count: number
  /** Canonical definitions, each followed by a line break. Other work runs between two parts. */
  readonly parts: Iterable<Buffer>
  /** This version has validated the definitions. Otherwise the gateway does. */
  readonly isTrusted: boolean
}

/** What a gateway gives to its source of definitions. */
export type SourceHost = {
  /** The value of `--definitions`. It may contain a password. */
  readonly url: string
  readonly group: string
  readonly sealKeys: SealKeys
  readonly logger: Logger
  readonly alarms: Alarms
  /** Serves a config and saves it as the last good one. One call at a time. If it rejects, the old config stays. */
  adopt(config: SourcedConfig): Promise<void>
}

/** A source of definitions that replaces the nodes. */
export type DefinitionSource = {
  /** For the status port. Its `url` has no password. */
  readonly status: Pick<ConnectionStatus, 'isConnected' | 'url' | 'lastConnectedAtMs' | 'reason'>
  /** Follows the source until `stop`. Resolves after the first attempt to read it, even a failed one. */
  start(): Promise<void>
  stop(): Promise<void>
}

/** Creates a source without connecting to it. Invalid: the URL cannot be used. */
export type CreateSource = (host: SourceHost) => Promise<DefinitionSource | Invalid>

const EXTENSIONS: readonly {
  readonly name: string
  readonly definitionSources?: {
    readonly schemes: readonly string[]
    readonly load: () => Promise<CreateSource>
  }
}[] = Object.values(extensions)

/** Functions that load the sources of extensions, by URL scheme. */
const SOURCES = new Map(
  EXTENSIONS.flatMap(({ definitionSources: each }) =>
    each === undefined ? [] : each.schemes.map((scheme) => [scheme, each.load] as const),
  ),
)

/** Returns the scheme of a value of `--definitions`. Null for a path. */
export function schemeOf(location: string | null): string | null {
  return /^([a-z][a-z0-9+.-]*):\/\//i.exec(location ?? '')?.[1] ?? null
}

/**
 * Creates the source for a URL. It writes to `replica`, and calls `onDelta` after each change. Throws INVALID_REQUEST if no
 * extension accepts the URL.
 */
export async function openSource(
  host: Omit<SourceHost, 'adopt'>,
  replica: ConfigReplica,
  onDelta: (delta: Delta, isTrusted: boolean) => void,
): Promise<DefinitionSource> {
  const create = await SOURCES.get(schemeOf(host.url) ?? '')?.()
  const adopt = async (config: SourcedConfig): Promise<void> =>
    onDelta(await replaceConfig(replica, config), config.isTrusted)
  const known = ['a file', 'a folder', ...SOURCES.keys().map((scheme) => `${scheme}://`)]
  const source =
    (await create?.({ ...host, adopt })) ?? new Invalid(`must be one of: ${known.join(', ')}`)
  if (!(source instanceof Invalid)) return source
  const issues = [{ path: 'definitionsDir', message: source.reason }]
  throw new RaftwayError('INVALID_REQUEST', `definitions: ${source.reason}`, { issues })
}

async function replaceConfig(replica: ConfigReplica, config: SourcedConfig): Promise<Delta> {
  replica.begin(config.count)
  for (const part of config.parts) {
    await nextTurn()
    for (let from = 0, to = 0; (to = part.indexOf('\n', from)) >= 0; from = to + 1) {
      const fault = replica.take(part, from, to)
      if (fault === null) continue
      replica.abandon()
      throw new Error(fault)
    }
  }
  const stepped = replica.end(config, STORE_ORIGIN)
  if (!stepped.ok) throw new Error(stepped.reason)
  return stepped.delta
}
