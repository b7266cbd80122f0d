// Turns the status from a translation into the one to store. All functions are pure.
import { isIP } from 'node:net'
import { GATEWAY_CONTROLLER, type ParentRef } from '../objects.ts'
import type { Condition, Source, Status } from '../translate/output.ts'

/** The types of conditions that the controller writes. It keeps all others. */
const OWN_TYPES = new Set([
  'Accepted',
  'Programmed',
  'ResolvedRefs',
  'Conflicted',
  'PartiallyInvalid',
  'Shadowed',
  'InsecureFrontendValidationMode',
])
const MESSAGE_CHARS_MAX = 2_000

type StoredCondition = Omit<Condition, 'awaits'> & {
  readonly observedGeneration?: number | undefined
  readonly lastTransitionTime: string
}
type WithConditions = { readonly conditions?: readonly StoredCondition[] }
type Entry = WithConditions & {
  readonly controllerName?: string
  readonly parentRef?: ParentRef
  readonly ancestorRef?: ParentRef
  readonly name?: string
}

/** A status as the API server has it. */
export type StoredStatus = WithConditions &
  Partial<Record<'parents' | 'ancestors' | 'listeners', readonly Entry[]>>

export type StatusFacts = {
  /** Decides a condition by what the nodes and gateways report. `wasTrue`: it is stored as true for this generation. */
  readonly settle: (condition: Condition, wasTrue: boolean) => Condition
  readonly addressesOf: (group: string) => readonly string[]
  /** ISO 8601, without fractions. */
  readonly now: string
}

/** Merges our part into the stored status. The result equals the stored one if nothing has changed. */
export function nextStatus(
  { kind, object }: Source,
  wanted: Status,
  stored: StoredStatus,
  facts: StatusFacts,
): object {
  const { conditions, listeners, parents, ancestors, addressesOf, ...plain } = wanted
  const merge = (own: readonly Condition[], { conditions: before = [] }: WithConditions = {}) =>
    mergeConditions(own, before, object.metadata.generation, facts)
  const mergeEntries = (
    own: readonly (Omit<Entry, 'conditions'> & { readonly conditions: readonly Condition[] })[],
    before: readonly Entry[] = [],
  ): readonly Entry[] => {
    const entries = own.map((each) => {
      const entry = { ...each, controllerName: GATEWAY_CONTROLLER, conditions: [] }
      return {
        ...entry,
        conditions: merge(
          each.conditions,
          before.find((old) => keyOfEntry(old) === keyOfEntry(entry)),
        ),
      }
    })
    return inStoredOrder(
      [...entries, ...before.filter(({ controllerName }) => controllerName !== GATEWAY_CONTROLLER)],
      before,
      keyOfEntry,
    )
  }
  // The routes of other controllers have no status that is ours to create.
  const listed = (field: 'parents' | 'ancestors', entries: readonly Entry[]) =>
    entries.length === 0 && stored[field] === undefined ? {} : { [field]: entries }
  return {
    ...stored,
    ...plain,
    ...(conditions && { conditions: merge(conditions, stored) }),
    ...(listeners && {
      listeners:
        listeners.length === 0
          ? undefined
          : listeners.map((each) => ({
              ...each,
              conditions: merge(
                each.conditions,
                stored.listeners?.find(({ name }) => name === each.name),
              ),
            })),
    }),
    ...(parents && listed('parents', mergeEntries(parents, stored.parents))),
    ...(ancestors && listed('ancestors', mergeEntries(ancestors, stored.ancestors))),
    ...(addressesOf !== undefined && addressMembers(kind, facts.addressesOf(addressesOf))),
  }
}

function addressMembers(kind: string, addresses: readonly string[]): object {
  const unlessEmpty = (list: readonly object[]) => (list.length === 0 ? undefined : list)
  if (kind === 'Ingress')
    return {
      loadBalancer: {
        ingress: unlessEmpty(
          addresses.map((each) => (isIP(each) === 0 ? { hostname: each } : { ip: each })),
        ),
      },
    }
  return {
    addresses: unlessEmpty(
      addresses.map((value) => ({ type: isIP(value) === 0 ? 'Hostname' : 'IPAddress', value })),
    ),
  }
}

function keyOfEntry({ controllerName, parentRef, ancestorRef }: Entry): string {
  const { group, kind, namespace, name, sectionName, port } = parentRef ?? ancestorRef ?? {}
  return JSON.stringify([controllerName, group, kind, namespace, name, sectionName, port])
}

/** Two controllers that each moved their own entries to the front would write forever. */
function inStoredOrder<T>(
  items: T[],
  stored: readonly T[],
  keyOf: (item: T) => string,
): readonly T[] {
  const keys = stored.map(keyOf)
  const rank = (item: T): number =>
    keys.includes(keyOf(item)) ? keys.indexOf(keyOf(item)) : keys.length
  return items.sort((a, b) => rank(a) - rank(b))
}

function mergeConditions(
  own: readonly Condition[],
  before: readonly StoredCondition[],
  generation: number | undefined,
  facts: StatusFacts,
): readonly StoredCondition[] {
  const merged = own.map((each) => {
    const old = before.find(({ type }) => type === each.type)
    const { type, status, reason, message } = facts.settle(
      each,
      old?.status === 'True' && old.observedGeneration === generation,
    )
    const lastTransitionTime = old?.status === status ? old.lastTransitionTime : facts.now
    return {
      type,
      status,
      reason,
      message: message.slice(0, MESSAGE_CHARS_MAX),
      observedGeneration: generation,
      lastTransitionTime,
    }
  })
  return inStoredOrder(
    [...merged, ...before.filter(({ type }) => !OWN_TYPES.has(type))],
    before,
    ({ type }) => type,
  )
}
