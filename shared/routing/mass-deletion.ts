import { abbreviateNames, type Risk } from '../definitions/risks.ts'
import { ALL_GROUPS, groupsText } from '../base/groups.ts'
import { filterInSteps, mapInSteps } from '../base/steps.ts'
import { definitionKey } from '../definitions/changes.ts'
import type { DefinitionInput } from '../definitions/kinds.ts'
import { teamOf } from '../definitions/ownership.ts'
import { servingGroups } from './groups/references.ts'

/** APIs or Consumers that a write can always delete without a confirmation for mass deletion. @limit Cluster and admin API */
const UNCONFIRMED_DELETIONS_MAX = 5
/** In place of a group: all that the writer may write. */
const WRITABLE = ''

type Version = { readonly value: DefinitionInput } | null
type Change = { readonly kind: string; readonly before: Version; readonly after: Version }
/** A definition, and the number of definitions with the same team and groups that it stands for. */
type Counted = readonly [DefinitionInput, number]

/** The config before a write. */
type Existing = {
  /** Omitted: the writer may write the definitions of all teams. */
  readonly team?: string | undefined
  readonly list: (kind: 'Api' | 'Consumer') => Iterable<Counted>
  /** The groups that receive a definition without `groups` of its own. */
  readonly inferGroups?: (definition: DefinitionInput) => readonly string[]
}

/** Finds deletions of more than half of the APIs or Consumers in a group, or of those that the writer may write. Yields in between. */
export function* findMassDeletions(
  changes: readonly Change[],
  existing: Existing,
): Generator<undefined, readonly Risk[]> {
  const risks: Risk[] = []
  for (const kind of ['Api', 'Consumer'] as const) {
    const own = changes.filter((change) => change.kind === kind)
    if (own.filter(({ after }) => after === null).length <= UNCONFIRMED_DELETIONS_MAX) continue
    const deleted = yield* listLost(own)
    if (deleted.length <= UNCONFIRMED_DELETIONS_MAX) continue
    const lost = yield* countByGroup(
      deleted.map((each) => [each, 1]),
      existing,
    )
    const all = yield* countByGroup(existing.list(kind), existing)
    const emptied = [...lost.keys()].filter((group) => {
      const number = countIn(lost, group)
      return number > UNCONFIRMED_DELETIONS_MAX && 2 * number > countIn(all, group)
    })
    if (emptied.length === 0) continue
    // The total of a group may include the definitions of other teams.
    const whole = emptied.includes(WRITABLE)
      ? `the ${countIn(all, WRITABLE)} that you may write`
      : `those in ${groupsText(emptied.sort())}`
    const names = deleted.map(({ name }) => name).sort()
    risks.push({
      code: 'MASS_DELETION',
      message: `This write deletes ${names.length} ${kind === 'Api' ? 'APIs' : 'Consumers'}, more than half of ${whole}: ${abbreviateNames(names)}.`,
      definitions: names.map((name) => definitionKey(kind, name)),
    })
  }
  return risks
}

/** The deleted definitions, except those whose routes or spec the same write adds under another name. */
function* listLost(changes: readonly Change[]): Generator<undefined, readonly DefinitionInput[]> {
  const added = new Map<string, number>()
  yield* mapInSteps(changes, ({ before, after }) => {
    if (after) count(added, listParts(after.value), 1)
    if (after && before) count(added, listParts(before.value), -1)
  })
  const deleted = changes.flatMap(({ before, after }) => (before && !after ? before.value : []))
  return yield* filterInSteps(deleted, (definition) => {
    const parts = listParts(definition)
    count(added, parts, -1)
    return parts.some((part) => (added.get(part) ?? 0) < 0)
  })
}

function listParts({ kind, spec }: DefinitionInput): readonly string[] {
  if (kind !== 'Api') return [JSON.stringify(spec)]
  return spec.routes.map(({ path }) => JSON.stringify([spec.groups, spec.hosts, path]))
}

function* countByGroup(
  definitions: Iterable<Counted>,
  { team, inferGroups }: Existing,
): Generator<undefined, ReadonlyMap<string, number>> {
  const counts = new Map<string, number>()
  for (const [each, number] of definitions) {
    const own = each.kind === 'Consumer' ? each.spec.groups : servingGroups(each)
    count(counts, own ?? inferGroups?.(each) ?? [], number)
    if (team === undefined || teamOf(each) === team) count(counts, [WRITABLE], number)
    yield
  }
  return counts
}

function countIn(counts: ReadonlyMap<string, number>, group: string): number {
  const isNamed = group !== WRITABLE && group !== ALL_GROUPS
  return (counts.get(group) ?? 0) + (isNamed ? (counts.get(ALL_GROUPS) ?? 0) : 0)
}

function count(counts: Map<string, number>, keys: readonly string[], step: number): void {
  for (const key of keys) counts.set(key, (counts.get(key) ?? 0) + step)
}
