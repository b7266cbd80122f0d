import { hash } from 'node:crypto'
import { abbreviateNames, type Risk } from '#shared/definitions/risks.ts'
import { BoundedMap } from '#shared/base/bounded-map.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { isLeftAlone, type DefinitionInput } from '#shared/definitions/kinds.ts'
import { withoutManaged } from '#shared/definitions/managed.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import { canonicalJson } from '#shared/text/canonical-json.ts'
import { withOpenSecrets } from '../../access/seal-definition.ts'
import type { HistoryRecord } from '../../ports.ts'
import { isRevocation } from '../exemptions.ts'
import type { ProposedWrite } from '../rule.ts'

/** How long a reverted or halted change needs a confirmation to be written again. @limit Cluster and admin API */
export const WITHDRAWN_MS_MAX = 24 * 3_600_000
/** Withdrawn and restored versions of definitions that a node remembers. @limit Cluster and admin API */
const WITHDRAWN_VERSIONS_MAX = 100_000

type Version = DefinitionInput | { readonly value: DefinitionInput }
type Revision = Pick<HistoryRecord<Version>, 'revision' | 'atMs' | 'mark' | 'changes'>
type Decision = { readonly revision: number; readonly atMs: number; readonly isWithdrawn: boolean }
type Decisions = {
  get(id: string): Decision | undefined
  set(id: string, decision: Decision): unknown
}

/** The versions of definitions that an undo has removed, and that no later undo or confirmation has restored. A deletion is a version too. */
export class Withdrawals {
  readonly #sealKeys: SealKeys
  readonly #decisions = new BoundedMap<string, Decision>(WITHDRAWN_VERSIONS_MAX)
  /** Revisions that are not completely in `#decisions` yet. */
  readonly #adding = new Set<Revision>()
  /** The time of the latest revision that was added. */
  #latestMs = -Infinity

  constructor(sealKeys: SealKeys) {
    this.#sealKeys = sealKeys
  }

  /** Adds an applied revision with a `mark`. Their order does not matter. Yields after each change. */
  *add(revision: Revision): Generator<undefined, void> {
    this.#adding.add(revision)
    this.#latestMs = Math.max(this.#latestMs, revision.atMs)
    yield* this.#decide(revision, this.#decisions)
    this.#adding.delete(revision)
  }

  /** WITHDRAWN_BEFORE, once for each revision that withdrew a part of the write. */
  *findRisks(write: ProposedWrite): Generator<undefined, readonly Risk[]> {
    const latest = new Map<string, Decision>()
    const pending = write.pending.filter(({ command }) => command.mark !== undefined)
    for (const each of [...this.#adding, ...pending.map((step) => ({ ...step.command, ...step }))])
      yield* this.#decide(each, latest, write.isWritten)
    if (latest.size === 0 && write.atMs - this.#latestMs > WITHDRAWN_MS_MAX) return []
    const found: (Decision & { readonly key: string })[] = []
    for (const change of write.changes) {
      yield
      const id = this.#identify(change.after, change.before)
      const decision = latest.get(id) ?? this.#decisions.get(id)
      if (!decision?.isWithdrawn || write.atMs - decision.atMs > WITHDRAWN_MS_MAX) continue
      if (isRevocation(change, write.atMs) || id === this.#identify(change.before, change.after))
        continue
      found.push({ ...decision, key: definitionKey(change.kind, change.name) })
    }
    return Array.from(
      Map.groupBy(found, ({ revision }) => revision),
      ([revision, all]) => {
        const definitions = all.map(({ key }) => key)
        const message = `This write repeats a change of ${abbreviateNames(definitions)} that was withdrawn in revision ${revision}. \`raftway history\` shows why.`
        return { code: 'WITHDRAWN_BEFORE', message, definitions, revision }
      },
    )
  }

  *#decide(
    { revision, atMs, mark, changes }: Revision,
    decisions: Decisions,
    isWanted: ProposedWrite['isWritten'] = () => true,
  ): Generator<undefined, void> {
    const set = (id: string, decision: Decision): void => {
      if (revision >= (decisions.get(id)?.revision ?? 0)) decisions.set(id, decision)
    }
    // A rollout that only makes way for a revert may be started again.
    const isHalt = changes.every(({ kind }) => isLeftAlone(kind))
    for (const { kind, name, before, after } of changes) {
      const isStaged = kind === 'StagedChange'
      if (!isStaged && (isLeftAlone(kind) || !isWanted({ kind, name }))) continue
      if (mark === 'undo' && isStaged === isHalt)
        set(this.#identify(before, after), { revision, atMs, isWithdrawn: true })
      set(this.#identify(after, before), { revision, atMs, isWithdrawn: false })
      yield
    }
  }

  /** Identifies one side of a change. A StagedChange has the identity of what it stages. */
  #identify(version: Version | null, other: Version | null): string {
    const given = version ?? other
    const definition = given !== null && 'value' in given ? given.value : given
    if (definition === null) return ''
    if (version === null) return definitionKey(definition.kind, definition.name)
    if (definition.kind === 'StagedChange' && definition.spec.op !== 'leave') {
      // It was validated when its rollout started.
      const staged = definition.spec.definition as DefinitionInput
      return this.#identify(definition.spec.op === 'put' ? staged : null, staged)
    }
    const { kind, name, team, sharedWith, labels, spec } = withOpenSecrets(
      withoutManaged(definition),
      this.#sealKeys,
    )
    return hash('sha256', canonicalJson({ kind, name, team, sharedWith, labels, spec }), 'base64')
  }
}
