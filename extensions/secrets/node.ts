import { X509Certificate } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { coversHost, hostsOfCertificate } from '#shared/definitions/certificate-hosts.ts'
import { Gauge, type Registry } from 'prom-client'
import type { ApiContext } from '#control-plane/api/context.ts'
import type { AdmissionRule, ManagedWrite } from '#control-plane/admission/rule.ts'
import { sealingFailed } from '#control-plane/api/definitions/sealing.ts'
import type { NodeHost } from '#control-plane/api/extensions.ts'
import { runAsLeader } from '#control-plane/base/leader-task.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { toDefinitionInput, type Definition } from '#shared/definitions/kinds.ts'
import { sharesSource, managedFieldsOf, type ManagedFields } from '#shared/definitions/managed.ts'
import { sealSecret } from '#shared/definitions/secrets/seal.ts'
import { describeError, RaftwayError, type Issue } from '#shared/base/errors.ts'
import { ISSUES_MAX } from '#shared/base/bounds.ts'
import { withOpenSecrets } from '#control-plane/access/seal-definition.ts'
import { deriveEvents } from './events.ts'
import { LocalCopies } from './local-copies.ts'
import { Sources, type Contents } from './sources.ts'
import { StoreDown } from './vault.ts'
import { assert } from '#shared/base/assert.ts'
import { teamOf } from '#shared/definitions/ownership.ts'
import { withOwner } from '#control-plane/admission/expand.ts'

/** Reads that run at the same time. */
const READS_MAX = 8
/** Definitions in one revision of a refresh. */
const WRITTEN_MAX = 500
const POLL_MS = 100

type Subject = ManagedWrite['definition']
type StoredDefinition = Extract<Definition, { kind: 'Secret' | 'Certificate' }>

/** Registers the metrics of this extension. */
export function addMetrics(registers: Registry[], api: ApiContext | null): void {
  void new Gauge({
    name: 'raftway_secret_source_failing',
    help: '1 while the source of a Secret or a Certificate with from cannot be read, and its last value stays in use.',
    labelNames: ['kind', 'name'],
    registers,
    collect() {
      this.reset()
      for (const { kind, name, spec } of api === null ? [] : sourced(api))
        this.set({ kind, name }, spec.status?.error ? 1 : 0)
    },
  })
}

/** What secret stores add to a node. */
export function start({ api, services, options, alarms }: NodeHost): AsyncDisposable {
  const { stores, refreshMs } = options.secrets
  const sources = new Sources(stores, () => api.clock.monotonic())
  const copies = new LocalCopies(api.plane, alarms)
  services.provide('revisionEvents', deriveEvents)
  services.provide('admissionRule', { resolve: readNewSources(api, sources, copies) })
  const refresher = new Refresher(api, sources, copies, refreshMs)
  return { [Symbol.asyncDispose]: () => refresher.close() }
}

/** Reads each new source before the write, so that a mistake is refused, and gateways never get a definition without its contents. */
function readNewSources(
  api: ApiContext,
  sources: Sources,
  copies: LocalCopies,
): NonNullable<AdmissionRule['resolve']> {
  return async (written, caller) => {
    if (written.every(({ definition }) => definition.spec.from === undefined)) return []
    await api.plane.node.readBarrier(api.bounds.catchUpMs)
    const findStored = ({ kind, name }: Subject) => api.plane.state.get(kind, name)
    const owned = (each: Subject): Subject => ({
      ...each,
      team: withOwner(each, findStored(each), caller).team,
    })
    const changed = written.filter(({ definition }) => {
      const stored = findStored(definition)
      const isKept = sharesSource(definition, stored) && owned(definition).team === stored?.team
      return definition.spec.from !== undefined && !isKept
    })
    const issuesOf = (reasons: readonly (string | null)[]): Issue[] =>
      changed
        .flatMap(({ path }, at) =>
          reasons[at] ? { path: `${path}.spec.from`, message: reasons[at] } : [],
        )
        .slice(0, ISSUES_MAX)
    const refuse = (code: 'FORBIDDEN' | 'INVALID_DEFINITION', issues: readonly Issue[]): void => {
      if (issues[0] !== undefined)
        throw new RaftwayError(code, `\`from\` ${issues[0].message}.`, { issues })
    }
    refuse(
      'FORBIDDEN',
      issuesOf(
        changed.map(({ definition }) =>
          sources.refusal(definition.spec.from ?? {}, teamOf(owned(definition))),
        ),
      ),
    )
    if (changed.length > 0 && api.sealKeys.length === 0)
      throw sealingFailed(issuesOf([NO_SEAL_KEY]), true)
    const results = await readAll(
      sources,
      changed.map(({ definition }) => owned(definition)),
    )
    refuse(
      'INVALID_DEFINITION',
      issuesOf(
        results.map((each) => (each instanceof Error ? `cannot be read: ${each.message}` : null)),
      ),
    )
    return changed.flatMap((each, at) => {
      const result = results[at]
      if (result === undefined || result instanceof Error) return []
      if (isLocal(each.definition)) copies.noteWritten(each.definition, result)
      return [[each, sealed(api, each.definition, result)] as const]
    })
  }
}

const NO_SEAL_KEY = 'cannot be sealed: this node was started without --seal-key'

/** Reads the sources again at an interval. The leader commits what has changed. Other nodes only compare their own copies. */
class Refresher {
  readonly #api: ApiContext
  readonly #sources: Sources
  readonly #copies: LocalCopies
  readonly #stops: readonly (() => void)[]
  /** The keys of the definitions whose last read failed. One failure is not reported: a file may be in the middle of a replacement. */
  #failed: ReadonlySet<string> = new Set()
  #dueAtMs = 0
  #running: Promise<void> | null = null

  constructor(api: ApiContext, sources: Sources, copies: LocalCopies, refreshMs: number) {
    this.#api = api
    this.#sources = sources
    this.#copies = copies
    const { clock, plane, logger } = api
    let wasLeader = false
    const stopPolling = clock.every(POLL_MS, () => {
      if (plane.isLeader && !wasLeader) this.#dueAtMs = 0
      wasLeader = plane.isLeader
      if (api.isStopping() || plane.state.access === null) return
      if (this.#running === null && clock.monotonic() >= this.#dueAtMs) {
        this.#dueAtMs = clock.monotonic() + refreshMs
        this.#running = runAsLeader(plane, () => this.#refresh())
          .catch((error: unknown) =>
            logger.debug({ reason: describeError(error) }, 'a refresh of secrets is retried'),
          )
          .finally(() => (this.#running = null))
      }
    })
    const stopWatching = plane.onApplied(({ changes }) => {
      const isUnread = changes.some(
        (each) =>
          each.op === 'put' &&
          ['Secret', 'Certificate'].includes(each.definition.kind) &&
          managedFieldsOf(each.definition.value).status?.isUnread,
      )
      if (isUnread) this.#dueAtMs = 0
    })
    this.#stops = [stopPolling, stopWatching]
  }

  async close(): Promise<void> {
    for (const stop of this.#stops) stop()
    this.#sources.close()
    await this.#running
  }

  async #refresh(): Promise<void> {
    const api = this.#api
    const { isLeader } = api.plane
    const definitions = [...sourced(api)].filter((each) => isLeader || isLocal(each))
    if (isLeader) await this.#sources.keepAlive()
    const read = await readAll(this.#sources, definitions)
    const stored = definitions.map((definition) => storedContents(api, definition))
    const results = read.map((result, at) => unexpired(result, stored[at] ?? null, api.clock.now()))
    this.#copies.update(
      definitions.flatMap((definition, at) => {
        const result = results[at]
        if (result === undefined || !isLocal(definition)) return []
        return [{ definition, stored: stored[at] ?? null, result }]
      }),
    )
    if (!isLeader) return
    const failedBefore = this.#failed
    this.#failed = new Set(
      definitions.flatMap(({ kind, name }, at) =>
        results[at] instanceof Error ? definitionKey(kind, name) : [],
      ),
    )
    const updates = definitions.flatMap((definition, at) => {
      const result = results[at]
      const key = definitionKey(definition.kind, definition.name)
      if (
        result === undefined ||
        (result instanceof Error && !failedBefore.has(key) && !definition.spec.status?.isUnread)
      )
        return []
      const isLeftBehind =
        !(result instanceof Error) &&
        !definition.spec.status?.isUnread &&
        !this.#copies.mayStore(definition)
      const fields = isLeftBehind ? null : fieldsAfter(api, definition, result)
      return fields === null ? [] : [{ key, definition, fields }]
    })
    const batches = Map.groupBy(updates, (_update, at) => Math.floor(at / WRITTEN_MAX))
    for (const batch of batches.values())
      await this.#write(batch).catch((error: unknown) => {
        api.logger.warn(
          { reason: describeError(error) },
          'secrets from a store could not be written; retrying',
        )
      })
  }

  async #write(
    updates: readonly {
      readonly key: string
      readonly definition: StoredDefinition
      readonly fields: ManagedFields
    }[],
  ): Promise<void> {
    const { plane, logger } = this.#api
    // A user has written the others in the meantime.
    const current = updates.filter(
      ({ definition: { kind, name, revision } }) =>
        plane.state.get(kind, name)?.revision === revision,
    )
    const isFailing = current.every(({ fields }) => fields.status !== undefined)
    await plane.node.write({
      key: null,
      author: 'raftway',
      message: isFailing
        ? 'a secret store cannot be read; the last values stay'
        : 'read from secret stores',
      action: {
        type: 'operations',
        operations: current.map(({ definition }) => ({
          op: 'put',
          definition: toDefinitionInput(definition),
          ifRevision: definition.revision,
        })),
      },
      managed: new Map(current.map(({ key, fields }) => [key, fields])),
      ifConfigRevision: null,
      dryRun: false,
    })
    for (const { key, fields } of current) {
      const reason = fields.status?.error?.message
      if (reason === undefined) logger.info({ definition: key }, 'a secret was read from its store')
      else
        logger.warn(
          { definition: key, reason },
          'a secret cannot be read from its store; the last value stays',
        )
    }
  }
}

/** The fields of a definition after a read, or null if nothing needs to be written. */
function fieldsAfter(
  api: ApiContext,
  definition: StoredDefinition,
  result: Contents | Error,
): ManagedFields | null {
  const before = managedFieldsOf(definition)
  const known = before.status?.error
  if (result instanceof Error || api.sealKeys.length === 0) {
    const message = result instanceof Error ? result.message : `the value ${NO_SEAL_KEY}`
    // An outage is recorded once, although its messages vary.
    if (known !== undefined && (known.message === message || result instanceof StoreDown))
      return null
    return {
      ...before,
      status: {
        error: { message, since: known?.since ?? new Date(api.clock.now()).toISOString() },
      },
    }
  }
  if (!isDeepStrictEqual(storedContents(api, definition), result))
    return sealed(api, definition, result)
  return before.status === undefined ? null : { ...before, status: undefined }
}

/** In plain text, because nodes may seal with different keys while a key is replaced. Null if there are none. */
function storedContents({ sealKeys }: ApiContext, definition: StoredDefinition): Contents | null {
  const { value, certificate, key } = managedFieldsOf(withOpenSecrets(definition, sealKeys))
  if (typeof value === 'string') return { value }
  return certificate !== undefined && typeof key === 'string' ? { certificate, key } : null
}

/** Turns an expired certificate into an error, if it would replace another one. */
function unexpired(
  result: Contents | Error,
  stored: Contents | null,
  nowMs: number,
): Contents | Error {
  if (!('certificate' in result) || stored === null || isDeepStrictEqual(stored, result))
    return result
  const { validToDate } = new X509Certificate(result.certificate)
  if (validToDate.getTime() > nowMs) return result
  return new Error(`its certificate expired at ${validToDate.toISOString()}`)
}

/** Whether each node has its own copy of the source. */
function isLocal({ spec }: Subject): boolean {
  return spec.from?.vault === undefined
}

function sealed(
  { sealKeys: [sealKey] }: ApiContext,
  { kind, name }: Subject,
  contents: Contents,
): ManagedFields {
  assert(sealKey !== undefined, 'callers check for a seal key')
  const seal = (path: string, text: string) => ({
    sealed: sealSecret(sealKey, { kind, name, path }, text),
  })
  return 'value' in contents
    ? { value: seal('spec.value', contents.value) }
    : { certificate: contents.certificate, key: seal('spec.key', contents.key) }
}

/** Returns the contents or the error for each definition. A store that is down is not called again. */
async function readAll(
  sources: Sources,
  definitions: readonly Subject[],
): Promise<readonly (Contents | Error)[]> {
  const down = new Map<string | undefined, StoreDown>()
  const read = async ({ kind, team, spec: { from = {} } }: Subject): Promise<Contents | Error> => {
    // The operator may have removed a rule since the definition was written.
    const refusal = sources.refusal(from, teamOf({ team }))
    if (refusal !== null) return new Error(`\`from\` ${refusal}`)
    try {
      return down.get(from.vault?.store) ?? (await sources.read(kind, from))
    } catch (error) {
      if (error instanceof StoreDown) down.set(from.vault?.store, error)
      return error instanceof Error ? error : new Error(String(error))
    }
  }
  const results: (Contents | Error)[] = []
  const queue = definitions.entries()
  const work = async (): Promise<void> => {
    for (const [at, each] of queue) results[at] = uncovered(each.spec, await read(each))
  }
  await Promise.all(Array.from({ length: READS_MAX }, work))
  return results
}

/** Turns a certificate for other hosts into an error. Clients would reject it. */
function uncovered({ hosts = [] }: Subject['spec'], result: Contents | Error): Contents | Error {
  if (!('certificate' in result)) return result
  const leaf = new X509Certificate(result.certificate)
  const missing = hostsOfCertificate({ hosts }).filter((host) => !coversHost(leaf, host))
  return missing.length === 0
    ? result
    : new Error(`its certificate does not cover ${missing.join(', ')}`)
}

function* sourced({ plane }: ApiContext): Generator<StoredDefinition> {
  for (const kind of ['Secret', 'Certificate'] as const)
    for (const each of plane.state.view(kind))
      if ((each.kind === 'Secret' || each.kind === 'Certificate') && each.spec.from !== undefined)
        yield each
}
