// The nodes may question a write, limit it, or make it wait for a rollout. Such a change must not hold back those of other objects.
import type { ApiProblem } from '#cli/command/failures.ts'
import type { RiskReport } from '#shared/definitions/risks.ts'
import { hasGroup } from '#shared/base/groups.ts'
import type { TranslatedDefinition } from '../translate/output.ts'

/** On a GatewayClass or an IngressClass: the digests of confirmed changes, separated by commas. */
export const CONFIRM_ANNOTATION = 'raftway.dev/confirm'

/** A translated definition, and its JSON. */
export type DesiredDefinition = TranslatedDefinition & { readonly text: string }

/** What the nodes have. `text` is null if this process has not written it. */
export type StoredDefinition = Pick<TranslatedDefinition, 'kind' | 'name'> &
  Partial<Pick<TranslatedDefinition, 'owner' | 'group'>> & {
    readonly text: string | null
    readonly revision: number
  }

/** A put, or a deletion if nothing is `wanted`. */
export type Operation = {
  readonly key: string
  readonly wanted: DesiredDefinition | null
  readonly stored: StoredDefinition | undefined
}

/** Why the changes of some objects are held back. It becomes an Event of those objects, and of the classes. */
type Report = {
  readonly owners: ReadonlySet<string>
  readonly reason: string
  readonly message: string
}

/** Decides in which order the differences of one translation are written, and which are not written yet. */
export class HeldChanges {
  readonly reports: Report[] = []
  /** The objects whose definitions are not written. */
  readonly owners = new Set<string>()
  /** Whether the next attempt may succeed without any change. */
  isWaiting = false
  /** Whether deletions that the controller has not seen happen wait for a confirmation. */
  doubtsDeletions = false
  readonly #seenDeletions: ReadonlySet<string>
  readonly #confirmed: ReadonlySet<string>
  /** By key. Operations with the same turn are written together, the lowest first. Default 0. Infinity: held back. */
  readonly #turns = new Map<string, number>()
  #lastTurn = 0

  /** `seenDeletions` are keys of definitions, and `confirmed` are digests. */
  constructor(seenDeletions: ReadonlySet<string>, confirmed: ReadonlySet<string>) {
    this.#seenDeletions = seenDeletions
    this.#confirmed = confirmed
  }

  /** Returns the operations to write next. None: all are held back. */
  selectNext(operations: readonly Operation[]): readonly Operation[] {
    const byTurn = Map.groupBy(operations, ({ key }) => this.#turns.get(key) ?? 0)
    byTurn.delete(Infinity)
    return byTurn.get(Math.min(...byTurn.keys())) ?? []
  }

  /** Handles CONFIRMATION_NEEDED. Returns the digest with which to repeat the batch, or null after it has set a part of it aside. */
  answer(batch: readonly Operation[], { risks, confirm }: RiskReport): string | null {
    const doubted = new Set(
      risks.flatMap(({ code, definitions }) =>
        definitions.filter((key) => code !== 'MASS_DELETION' || !this.#seenDeletions.has(key)),
      ),
    )
    if (doubted.size === 0 || this.#confirmed.has(confirm)) return confirm
    const isUnseen = ({ key, wanted }: Operation) =>
      wanted === null && !this.#seenDeletions.has(key)
    // APIs that stay need their Listeners and Certificates.
    const doubtsDeletions = batch.some((each) => doubted.has(each.key) && isUnseen(each))
    const part = selectWithDependents(
      batch,
      (each) => doubted.has(each.key) || (doubtsDeletions && isUnseen(each)),
    )
    if (part.length < batch.length) {
      // Tried alone, it gets a digest that other changes do not affect.
      this.#lastTurn++
      for (const { key } of part) this.#turns.set(key, this.#lastTurn)
      return null
    }
    this.doubtsDeletions ||= doubtsDeletions
    const remedy = `To write it, annotate the GatewayClass or IngressClass with ${CONFIRM_ANNOTATION}=${confirm}`
    const message = `A change is held back. ${remedy}. ${risks.map((risk) => `${risk.code}: ${risk.message}`).join(' ')}`
    this.reports.push({ owners: this.#hold(part), reason: 'ConfirmationNeeded', message })
    return null
  }

  /** Handles ROLLOUT_RUNNING. `groups` are those of that rollout, if the controller may read it. */
  awaitRollout(batch: readonly Operation[], groups: readonly string[] | undefined): void {
    this.isWaiting = true
    const isBlocked = (each: Operation): boolean => {
      const group = (each.wanted ?? each.stored)?.group
      return !isRenewal(each) && (!group || groups === undefined || hasGroup(groups, group))
    }
    this.#hold(selectWithDependents(batch, isBlocked))
  }

  /** Handles a limit on the size or the rate of writes. Deletions and renewals are tried without the rest. */
  awaitRoom(batch: readonly Operation[], { code }: ApiProblem): void {
    const part = selectWithDependents(batch, (each) => each.wanted !== null && !isRenewal(each))
    const message = `A change is held back, because the nodes respond with ${code}. The controller tries again every minute`
    this.reports.push({ owners: this.#hold(part), reason: 'LimitExceeded', message })
  }

  /** Returns the owners of the operations. */
  #hold(operations: readonly Operation[]): ReadonlySet<string> {
    for (const { key } of operations) this.#turns.set(key, Infinity)
    const owners = new Set(operations.map(ownerOf))
    for (const owner of owners) this.owners.add(owner)
    return owners
  }
}

function ownerOf({ wanted, stored }: Operation): string {
  return (wanted ?? stored)?.owner ?? ''
}

function isRenewal({ wanted, stored }: Operation): boolean {
  return stored !== undefined && (wanted?.kind === 'Secret' || wanted?.kind === 'Certificate')
}

/** Returns the selected operations, and those that cannot be written without them. If none is selected, it returns all. */
function selectWithDependents(
  batch: readonly Operation[],
  isSelected: (operation: Operation) => boolean,
): readonly Operation[] {
  const part = new Set(batch.filter(isSelected))
  const rest = new Set(batch).difference(part)
  // The loop also visits what it adds.
  for (const held of part)
    for (const other of rest) if (dependsOn(other, held) && rest.delete(other)) part.add(other)
  return part.size === 0 ? batch : [...part]
}

function dependsOn(other: Operation, held: Operation): boolean {
  // A route may move between the APIs of one object.
  if (
    [other, held].every(({ key }) => key.startsWith('Api/')) &&
    ownerOf(held) !== '' &&
    ownerOf(held) === ownerOf(other)
  )
    return true
  if (held.stored === undefined)
    return held.wanted?.owner === '' && other.wanted?.text.includes(held.wanted.name) === true
  // What the stored version refers to must stay.
  return other.wanted === null && held.stored.text?.includes(other.stored?.name ?? '') === true
}
