import type { ServiceRegistry } from '#shared/registry/extension.ts'
import type { Alarms } from '#shared/base/alarms.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import type { Logger } from '#shared/base/logger.ts'
import { Invalid } from '#shared/process/options.ts'
import { isJson } from '#shared/text/json.ts'
import { configKey, kindOfText, nameOfText } from '../../base/definition-text.ts'
import { STORE_ORIGIN } from './cluster-guard.ts'
import {
  parseScheme,
  type ConfigSource,
  type SourceParts,
  type SourceStatus,
} from './config-source.ts'
import type { ConfigPipeline } from '../pipeline.ts'
import type { Reasons } from '../validator.ts'
import type { CheckText } from '../consumer-quarantine.ts'
import { yieldToEventLoop } from '#shared/process/slices.ts'

/** The complete config of one gateway group. */
type SourcedConfig = {
  /** Shown to operators. It may be lower than the last one. */
  readonly revision: number
  /** The `ConfigHash` of all texts. */
  readonly hash: string
  readonly count: number
  /** Canonical definitions, each followed by a line break. Other work runs between two parts. A part is validated only once. */
  readonly parts: readonly Buffer[]
  /** The source has proof that this version has validated the definitions. Otherwise the gateway does. */
  readonly isTrusted: boolean
}

/** What a gateway gives to its source of definitions. */
export type SourceHost = {
  /** The value of `--definitions`. It may contain a password. */
  readonly url: string
  readonly dataDir: string
  readonly group: string
  readonly sealKeys: SealKeys
  readonly logger: Logger
  readonly alarms: Alarms
  /** Serves a config and saves it as the last good one. One call at a time. If it rejects, the old config stays. */
  adopt(config: SourcedConfig): Promise<void>
}

/** A source of definitions that replaces the nodes. */
export type DefinitionSource = {
  readonly status: SourceStatus
  /** Follows the source until `stop`. Resolves after the first attempt to read it, even a failed one. */
  start(): Promise<void>
  stop(): Promise<void>
}

/** Creates a source without connecting to it. Invalid: the URL cannot be used. */
export type CreateSource = (host: SourceHost) => Promise<DefinitionSource | Invalid>

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In the supervisor: follows the URLs of `--definitions` that have these schemes. */
    definitionSource: { readonly schemes: readonly string[]; readonly create: CreateSource }
  }
}

type StoreSourceParts = SourceParts & {
  readonly settings: Pick<SourceHost, 'dataDir' | 'group' | 'sealKeys'>
  readonly services: ServiceRegistry
}

/** Follows a URL through the extension that knows its scheme. */
export function createStoreSource(url: string, parts: StoreSourceParts): ConfigSource {
  const { settings, logger, alarms, services, pipeline, recovery } = parts
  let store: DefinitionSource | null = null
  return {
    get status() {
      return store?.status ?? null
    },
    async open() {
      const { hasLastStartFailed } = recovery
      if (!hasLastStartFailed) await pipeline.restore()
      const { dataDir, group, sealKeys } = settings
      let tail = Promise.resolve()
      const enqueue = (load: () => Promise<void>): Promise<void> => (tail = tail.then(load, load))
      const adopt = (config: SourcedConfig): Promise<void> =>
        enqueue(() => replaceConfig(pipeline, config)).then(() => recovery.onCaughtUp())
      store = await openStore({ url, dataDir, group, sealKeys, logger, alarms, adopt }, services)
      // Even with a last good config, which may still accept a revoked key.
      await pipeline.waitForFirstStep(store.start())
      if (hasLastStartFailed)
        await enqueue(async () => (pipeline.isEmpty ? pipeline.restore() : undefined))
    },
    stop: async () => store?.stop(),
  }
}

/** Throws INVALID_REQUEST if no extension accepts the URL. */
async function openStore(host: SourceHost, services: ServiceRegistry): Promise<DefinitionSource> {
  const sources = services.findAll('definitionSource')
  const create = sources.find(({ schemes }) =>
    schemes.includes(parseScheme(host.url) ?? ''),
  )?.create
  const known = [
    'a file',
    'a folder',
    ...sources.flatMap(({ schemes }) => schemes).map((scheme) => `${scheme}://`),
  ]
  const source = (await create?.(host)) ?? new Invalid(`must be one of: ${known.join(', ')}`)
  if (!(source instanceof Invalid)) return source
  const issues = [{ path: 'definitionSource', message: source.reason }]
  throw new RaftwayError('INVALID_REQUEST', `definitions: ${source.reason}`, { issues })
}

const CHECKED = new WeakMap<Buffer, Reasons>()

/** Throws for a line without a valid kind and name, which could not even be reported. */
function checkPart(part: Buffer, check: CheckText): Reasons {
  const reasons = new Map<string, string>()
  for (const text of part.toString().split('\n').slice(0, -1)) {
    const name = nameOfText(text)
    // The store of Consumers reads a text without parsing it, even a refused one.
    if (name === null || !isJson(text) || kindOfText(text) === null)
      throw new Error('a line is not a definition, or its name is invalid')
    const reason = check(text)
    if (reason !== null) reasons.set(configKey(name), reason)
  }
  return reasons
}

/** Validates before the replica changes, because new workers and the last good config read the replica at any time. */
async function replaceConfig(pipeline: ConfigPipeline, config: SourcedConfig): Promise<void> {
  const { replica, validator } = pipeline
  const reasons = new Map<string, string>()
  for (const part of config.isTrusted ? [] : config.parts) {
    const check = await validator.loadCheck()
    await yieldToEventLoop()
    for (const each of getOrCreate(CHECKED, part, () => checkPart(part, check)))
      reasons.set(...each)
  }
  replica.begin(config.count)
  for (const part of config.parts) {
    await yieldToEventLoop()
    for (let from = 0, to = 0; (to = part.indexOf('\n', from)) >= 0; from = to + 1) {
      const fault = replica.add(part, from, to)
      if (fault === null) continue
      replica.abandon()
      throw new Error(fault)
    }
  }
  const stepped = replica.end(config, STORE_ORIGIN)
  if (!stepped.ok) throw new Error(stepped.reason)
  pipeline.source = 'definitions'
  pipeline.receive(stepped.delta, reasons)
}
