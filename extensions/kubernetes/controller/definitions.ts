import type { ControlClient } from '#cli/client/control-client.ts'
import { listAll } from '#cli/definitions.ts'
import { CONFIG } from '#shared/api/config.ts'
import { definitionContracts } from '#shared/api/definitions.ts'
import { PROBLEMS } from '#shared/api/problems.ts'
import { readRisks } from '#shared/definitions/risks.ts'
import { ROLLOUTS } from '#shared/api/rollouts.ts'
import { ApiProblem } from '#cli/command/failures.ts'
import { listDocumentPaths } from '#shared/definitions/embedded/documents.ts'
import { managedBy } from '#shared/definitions/managed-by.ts'
import { KUBERNETES_TEAM, teamOf } from '#shared/definitions/ownership.ts'
import { catalog } from '#shared/registry/catalog.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import type { Issue } from '#shared/base/errors.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { API_BODY_BYTES_MAX, OPERATIONS_PER_TRANSACTION_MAX } from '#shared/base/bounds.ts'
import {
  MANAGED_LABELS,
  withoutUnusedSecrets,
  type TranslatedDefinition,
} from '../translate/output.ts'
import {
  HeldChanges,
  type DesiredDefinition,
  type Operation,
  type StoredDefinition,
} from './held-changes.ts'

/** In the order in which they may refer to each other. */
const KINDS = ['Secret', 'Upstream', 'Certificate', 'Listener', 'Api', 'Stream'] as const
/** A node reports only some of the issues of a write. Each round removes at least one definition. */
const ROUNDS_MAX = 1_000

/** A Kubernetes object cannot say that it means to refuse requests, so these statuses never halt a rollout. */
const EXPECTED_STATUSES = '401,403,404,429'
const MESSAGE_PREFIX = 'Kubernetes: '

/** What the controller knows about a translation. */
type Evidence = {
  /** Since the last one, objects have vanished without an event for their deletion. */
  readonly hasLostObjects?: boolean
  /** Digests that an administrator has confirmed. */
  readonly confirmed?: readonly string[]
}

/**
 * Makes the managed definitions of the team `kubernetes` equal to a translation, and leaves those of other teams alone, whatever its
 * token may do. A definition that the nodes refuse never holds back the others.
 */
export class DefinitionWriter {
  /** By owner: why one of its definitions is not served as written. */
  faults: ReadonlyMap<string, string> = new Map()
  /** What the last `write` has left unwritten. */
  held = new HeldChanges(new Set(), new Set())
  readonly #client: ControlClient
  /** The keys of the last translation, and the stored ones that have left a translation while the controller watched. */
  #translatedKeys = new Set<string>()
  #seenDeletions = new Set<string>()
  /** The groups of the controller's running rollouts, by id. */
  #rollouts = new Map<string, readonly string[]>()
  #stored = new Map<string, StoredDefinition>()
  /** By `OWNER GROUP`: the revision of its last change. */
  readonly #revisions = new Map<string, number>()
  /** By text: why it is refused. */
  readonly #refused = new Map<string, string>()
  /** By key: why the nodes withhold a stored definition from gateways, such as a Secret of Defaults that is no longer shared. */
  #withheld = new Map<string, string>()

  constructor(client: ControlClient) {
    this.#client = client
  }

  /** The revision that the gateways of a group need, to serve the definitions of an object. */
  requiredRevision(owner: string, group: string): number {
    return this.held.owners.has(owner) ? Infinity : (this.#revisions.get(`${owner} ${group}`) ?? 0)
  }

  /** Whether a rollout is about to change what the nodes have or accept. Call `read` and `write` again soon. */
  get isWaiting(): boolean {
    return this.held.isWaiting || this.#rollouts.size > 0
  }

  /** The object that a definition belongs to. */
  ownerOf(kind: string, name: string): string | undefined {
    return this.#stored.get(`${kind}/${name}`)?.owner
  }

  /** Reads what the nodes have, so that the next `write` undoes changes by others, and retries what was refused. Rejects as the client. */
  async read(): Promise<void> {
    // First, so that a rollout that ends meanwhile causes another call.
    const rollouts = (await this.#client.call(ROLLOUTS.listRollouts)).items
    const own = rollouts.filter(
      ({ state, message }) => state === 'running' && message?.startsWith(MESSAGE_PREFIX),
    )
    this.#rollouts = new Map(own.map(({ id, groups }) => [id, groups]))
    const stored = new Map<string, StoredDefinition>()
    const label = Object.entries(MANAGED_LABELS).map((pair) => pair.join('='))
    for (const kind of KINDS) {
      const { items } = await listAll(this.#client, kind, { label })
      for (const { name, revision } of items.filter((each) => teamOf(each) === KUBERNETES_TEAM)) {
        const known = this.#stored.get(`${kind}/${name}`)
        stored.set(
          `${kind}/${name}`,
          known?.revision === revision ? known : { kind, name, revision, text: null },
        )
      }
    }
    const problems = (await this.#client.call(PROBLEMS.listProblems, { query: {} })).items
    this.#withheld = new Map(
      problems.flatMap(({ code, subject, message }) =>
        code === 'NOT_ALLOWED_FOR_TEAM' ? [[subject, message]] : [],
      ),
    )
    this.#stored = stored
    this.#refused.clear()
    const owners = new Set(Array.from(stored.values(), ({ owner, group }) => `${owner} ${group}`))
    for (const key of this.#revisions.keys()) if (!owners.has(key)) this.#revisions.delete(key)
  }

  /** Writes the differences. Rejects as the client, and with REVISION_CONFLICT if someone else has written: call `read` then. */
  async write(
    definitions: ReadonlyMap<string, TranslatedDefinition>,
    signal: AbortSignal,
    { hasLostObjects = false, confirmed }: Evidence = {},
  ): Promise<void> {
    const all = new Map(
      Array.from(withoutUnusedSecrets(definitions), ([key, each]) => [
        key,
        getOrCreate(WITH_TEXT, each, withText),
      ]),
    )
    const seen = hasLostObjects
      ? this.#seenDeletions
      : this.#seenDeletions.union(this.#translatedKeys)
    this.#seenDeletions = seen.difference(all).intersection(this.#stored)
    this.#translatedKeys = new Set(all.keys())
    const held = new HeldChanges(this.#seenDeletions, new Set(confirmed))
    for (let round = 0; round < ROUNDS_MAX; round++) {
      const wanted = this.#usable(all)
      const operations = held.selectNext(this.#differences(wanted))
      const invalid = operations.filter(({ wanted: each }) => each !== null && !this.#isValid(each))
      if (invalid.length > 0) continue
      if (operations.length === 0) {
        this.held = held
        return
      }
      signal.throwIfAborted()
      await this.#commit(firstBatch(operations), held)
    }
    throw new Error('the nodes keep refusing definitions')
  }

  /** Replaces what is refused, or refers to something refused. An API then responds with 500, so that no other route gets its requests. */
  #usable(all: ReadonlyMap<string, DesiredDefinition>): ReadonlyMap<string, DesiredDefinition> {
    const faults = new Map<string, string>()
    this.faults = faults
    for (const [key, reason] of this.#withheld) {
      const { owner = '', text } = all.get(key) ?? {}
      if (owner !== '' && this.#stored.get(key)?.text === text) faults.set(owner, reason)
    }
    if (this.#refused.size === 0) return all
    const usable = new Map(all)
    /** By the name of a shared definition. */
    const broken = new Map<string, string>()
    const shared = KINDS.flatMap((kind) =>
      [...all].filter(([, each]) => each.kind === kind && each.owner === ''),
    )
    for (const [key, each] of [...shared, ...[...all].filter(([, { owner }]) => owner !== '')]) {
      const reason =
        this.#refused.get(each.text) ??
        broken.entries().find(([name]) => each.text.includes(name))?.[1]
      if (reason === undefined) continue
      if (each.owner === '') broken.set(each.name, reason)
      else faults.set(each.owner, reason)
      const closed = each.kind === 'Api' && each.owner !== '' ? this.#closed(each) : null
      if (closed === null) usable.delete(key)
      else usable.set(key, closed)
    }
    return usable
  }

  /** The API with 500 for all routes, except those that the nodes refuse even so. Null if none is left. */
  #closed(api: TranslatedDefinition): DesiredDefinition | null {
    const { routes, ...spec } = closedSpec(api)
    for (let left = routes; left.length > 0;) {
      const closed = withText({ ...api, spec: { ...spec, routes: left } })
      const reason = this.#refused.get(closed.text)
      if (reason === undefined) return closed
      // The nodes blame either this route, or one that it would hide.
      const [, own, hiding] = /: spec\.routes\.(\d+)| route (\d+) matches/.exec(reason) ?? []
      const at = Number(own ?? hiding)
      left = at < left.length ? left.toSpliced(at, 1) : []
    }
    return null
  }

  #differences(wanted: ReadonlyMap<string, DesiredDefinition>): readonly Operation[] {
    const puts: Operation[] = []
    const deletes: Operation[] = []
    for (const [key, each] of wanted)
      if (this.#stored.get(key)?.text !== each.text)
        puts.push({ key, wanted: each, stored: this.#stored.get(key) })
    for (const [key, stored] of this.#stored)
      if (!wanted.has(key)) deletes.push({ key, wanted: null, stored })
    // This order matters only if they need several transactions.
    const rank = ({ wanted: each, stored }: Operation): number =>
      2 * KINDS.indexOf((each ?? stored)?.kind ?? 'Api') + (each?.owner === '' ? 0 : 1)
    return [...puts.sort((a, b) => rank(a) - rank(b)), ...deletes.sort((a, b) => rank(b) - rank(a))]
  }

  #isValid({ spec, text }: DesiredDefinition): boolean {
    // The nodes check it within their limits, which this thread does not have.
    if (listDocumentPaths(spec).length > 0) return true
    const parsed = parseDefinition(JSON.parse(text))
    if (!parsed.ok) this.#refused.set(text, issueText(parsed.issues[0]))
    return parsed.ok
  }

  /** Notes the definitions that the nodes refuse or hold back. Nothing is written then. */
  async #commit(batch: readonly Operation[], held: HeldChanges, confirm?: string): Promise<void> {
    const operations = batch.map(({ wanted, stored }) => {
      const ifRevision = stored?.revision ?? 0
      return wanted === null
        ? { op: 'delete', kind: stored?.kind, name: stored?.name, ifRevision }
        : { op: 'put', ...JSON.parse(wanted.text), ifRevision, ifChanged: true }
    })
    const owners = [
      ...new Set(batch.flatMap(({ wanted, stored }) => (wanted ?? stored)?.owner || [])),
    ]
    const message = `${MESSAGE_PREFIX}${owners[0] ?? 'clean up'}${owners.length > 1 ? ` and ${owners.length - 1} more` : ''}`
    const written = await this.#client
      .call(CONFIG.transact, {
        query: { confirm, expect: EXPECTED_STATUSES },
        body: { operations, message },
      })
      .catch((error: unknown) => {
        if (error instanceof ApiProblem) return error
        throw error
      })
    if (written instanceof ApiProblem) return this.#handleProblem(batch, held, written)
    if (written.id !== undefined) {
      held.awaitRollout(batch, undefined)
      // Secrets and renewals were written at once.
      return this.read()
    }
    const changed = new Set(written.results.map(({ kind, name }) => `${kind}/${name}`))
    for (const { key, wanted, stored } of batch) {
      const revision = changed.has(key) ? written.revision : (stored?.revision ?? 0)
      const { owner = '', group = '' } = wanted ?? stored ?? {}
      this.#revisions.set(
        `${owner} ${group}`,
        Math.max(revision, this.#revisions.get(`${owner} ${group}`) ?? 0),
      )
      if (wanted === null) this.#stored.delete(key)
      else
        this.#stored.set(key, {
          kind: wanted.kind,
          name: wanted.name,
          text: wanted.text,
          owner,
          group,
          revision,
        })
    }
  }

  async #handleProblem(
    batch: readonly Operation[],
    held: HeldChanges,
    problem: ApiProblem,
  ): Promise<void> {
    const { code, status, document } = problem
    if (code === 'REVISION_CONFLICT') return this.#noteTakenName(batch, problem)
    if (code === 'ROLLOUT_RUNNING')
      return held.awaitRollout(batch, this.#rollouts.get(String(document['rollout'])))
    if (code === 'CONFIG_TOO_LARGE' || status === 429) return held.awaitRoom(batch, problem)
    const report = readRisks(document)
    if (report === null) return this.#noteRefusal(batch, problem)
    const confirm = held.answer(batch, report)
    if (confirm !== null) await this.#commit(batch, held, confirm)
  }

  /** Reading again resolves a conflict only if the definition is the controller's own. */
  async #noteTakenName(batch: readonly Operation[], conflict: ApiProblem): Promise<void> {
    const { wanted } =
      batch.find(({ wanted: each }) =>
        conflict.message.includes(`${each?.kind} "${each?.name}"`),
      ) ?? {}
    if (!wanted) throw conflict
    const { kind, name, text } = wanted
    const found = await this.#client.call(definitionContracts(kind).get, { params: { name } })
    if (teamOf(found) === KUBERNETES_TEAM && managedBy(found)?.manager === 'kubernetes')
      throw conflict
    this.#stored.delete(`${kind}/${name}`)
    const message = `${kind} "${name}" exists, but does not belong to the controller: have it deleted, or rename this object`
    this.#refused.set(text, issueText({ message }))
  }

  #noteRefusal(batch: readonly Operation[], error: ApiProblem): void {
    const known = this.#refused.size
    for (const { path, message } of error.issues) {
      const [, at, rest = path] = /^operations\.(\d+)\.?(.*)$/.exec(path) ?? []
      // The nodes may blame a definition that the batch does not contain. Then the message names the cause.
      const cause =
        batch[Number(at)] ??
        batch.find(({ wanted, stored }) => message.includes(`"${(wanted ?? stored)?.name}"`))
      const { wanted, key = '' } = cause ?? {}
      if (wanted) this.#refused.set(wanted.text, issueText({ path: rest, message }))
      // A definition that users wrote refers to it. It stays until the next `read`.
      else if (this.#stored.delete(key)) return
    }
    if (this.#refused.size === known) throw error
  }
}

const WITH_TEXT = new WeakMap<TranslatedDefinition, DesiredDefinition>()

function withText(definition: TranslatedDefinition): DesiredDefinition {
  const { kind, name, labels, spec } = definition
  return {
    ...definition,
    text: JSON.stringify({ kind, name, team: KUBERNETES_TEAM, labels, spec }),
  }
}

function closedSpec(api: TranslatedDefinition) {
  const {
    routes,
    plugins: _plugins,
    upstream: _upstream,
    ...spec
  } = api.spec as Readonly<Record<string, unknown>> & {
    readonly routes: readonly Record<string, unknown>[]
  } // It is an API.
  const closed = routes.map(({ path, match, methods, implicitHead, headers, query, priority }) => ({
    path,
    match,
    methods,
    implicitHead,
    headers,
    query,
    priority,
  }))
  // The refusal may be about a plugin of Defaults.
  const off = Object.fromEntries(catalog().names.map((name) => [name, false]))
  return { ...spec, routes: closed, plugins: { ...off, reply: { status: 500 } } }
}

function issueText({ path = '', message = '' }: Partial<Issue> = {}): string {
  return `Raftway refuses its translation: ${`${path} ${message}`.trim()}`
}

/** Nearly always all operations: a route that moves between two APIs needs one transaction. */
function firstBatch(operations: readonly Operation[]): readonly Operation[] {
  let bytes = 0
  return operations
    .slice(0, OPERATIONS_PER_TRANSACTION_MAX)
    .filter(
      ({ wanted }) =>
        (bytes += Buffer.byteLength(wanted?.text ?? '') + 200) < API_BODY_BYTES_MAX / 2,
    )
}
