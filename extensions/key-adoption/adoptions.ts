import { SELF_SERVICE_ROLE } from '#shared/definitions/changes.ts'
import type { Definition, DefinitionInput } from '#shared/definitions/kinds.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { ADOPTED_PREFIX } from '#plugins/auth/key-auth/plugin.ts'
import type { KeyAuthOptions } from '#plugins/auth/key-auth/options.ts'
import type { Adoption } from '#plugins/auth/key-auth/adoption-protocol.ts'
import { hasGroup } from '#shared/base/groups.ts'
import { servingGroups } from '#shared/routing/groups/references.ts'
import type { Clock } from '#control-plane/base/clock.ts'
import type { ControlPlane } from '#control-plane/ports.ts'
import type { SnapshotView, StateReader } from '#control-plane/ports/state.ts'

/** Consumers that gateways may create by adopting keys. @limit Authentication */
const ADOPTED_CONSUMERS_MAX = 200_000

const HASH_CHARS = 32

/**
 * Stores a key that an old gateway accepts. Gateways may not write definitions, so this only creates a Consumer for one key, with the
 * Plans in `key-auth.adopt` of the API, and only until the time given there. Call it on the leader. Returns the revision from which
 * gateways know the key, or null if it was revoked, or is valid only for other teams or groups.
 */
export async function adoptKey(
  { plane, clock }: { readonly plane: ControlPlane; readonly clock: Clock },
  gateway: { readonly name: string; readonly group: string },
  adoption: Adoption,
): Promise<number | null> {
  const granted = adoptedSpec(plane.state, adoption, clock.now())
  const name = ADOPTED_PREFIX + (adoption.lowerCaseHash ?? adoption.hash).slice(0, HASH_CHARS)
  // Labels can grant access. Only an API's own `adopt` shows that its author may write Consumers.
  const own = plane.state.get('Api', adoption.api)
  const isOwn =
    own !== undefined && findAdoptingOptions(own).some(({ adopt }) => adopt?.url === adoption.url)
  const labels = isOwn ? own.labels : undefined
  // An internal API is served in the groups of its callers.
  const spec = { ...granted, groups: (own && servingGroups(own)) ?? [gateway.group] }
  const current = plane.state.get('Consumer', name)
  if (current === undefined) checkRoom(plane.state)
  if (current?.kind === 'Consumer') {
    const isValid =
      current.team === own?.team && hasGroup(current.spec.groups ?? [gateway.group], gateway.group)
    return isValid && hasKey(current, adoption) ? current.revision : null
  }
  try {
    const { revision } = await plane.node.write({
      key: null,
      author: `gateway ${gateway.name}`,
      origin: { caller: `gateway:${gateway.name}`, role: SELF_SERVICE_ROLE, address: '' },
      message: `a key from ${new URL(adoption.url).host}`,
      action: {
        type: 'edit',
        kind: 'Consumer',
        name,
        asked: { call: 'adopt', hash: adoption.hash },
        // Another gateway may have been faster.
        change: (standing) => standing ?? buildConsumer({ name, team: own?.team, labels, spec }),
      },
      ifConfigRevision: null,
      dryRun: false,
    })
    return revision
  } catch (error) {
    // The key was imported in the meantime.
    if (isTaken(error)) return plane.state.revision
    throw error
  }
}

/** Returns the spec of the Consumer. Throws FORBIDDEN if no `key-auth` of the API adopts keys from this address now. */
function adoptedSpec(
  state: Pick<StateReader, 'get'>,
  { api, url, hash, lastFour }: Adoption,
  nowMs: number,
): object {
  const definitions = [state.get('Api', api), state.get('Defaults', 'default')]
  // Defaults apply only to an API.
  const [own] = definitions
  const all =
    own === undefined ? [] : definitions.flatMap((each) => (each ? findAdoptingOptions(each) : []))
  const options = all.find(({ adopt }) => adopt?.url === url)
  const { until, plans } = options?.adopt ?? {}
  if (until === undefined || Date.parse(until) <= nowMs) {
    throw new RaftwayError('FORBIDDEN', `The API ${api} does not adopt keys from ${url}.`)
  }
  return {
    ...(plans === undefined ? {} : { plans }),
    // Any verification was done by the old gateway.
    ...(options?.emailVerified === undefined ? {} : { emailVerified: true }),
    credentials: {
      keys: [{ name: 'adopted', hash, ...(lastFour === undefined ? {} : { lastFour }) }],
    },
  }
}

/** Returns the options of each `key-auth` with `adopt`, in an API or in Defaults. */
export function findAdoptingOptions({ kind, spec }: DefinitionInput): readonly KeyAuthOptions[] {
  if (kind !== 'Api' && kind !== 'Defaults') return []
  return (kind === 'Api' ? [spec, ...spec.routes] : [spec])
    .flatMap(({ plugins }) => plugins?.['key-auth'] || [])
    .filter(({ adopt }) => adopt !== undefined)
}

function buildConsumer(fields: object): DefinitionInput {
  const parsed = parseDefinition({ kind: 'Consumer', ...fields })
  if (parsed.ok) return parsed.value
  throw new RaftwayError('INVALID_DEFINITION', 'The Consumer would not be valid.', {
    issues: parsed.issues,
  })
}

function hasKey(consumer: Definition, { hash }: Adoption): boolean {
  const keys = consumer.kind === 'Consumer' ? consumer.spec.credentials?.keys : undefined
  return keys?.some((key) => key.hash === hash) === true
}

function isTaken(error: unknown): boolean {
  return (
    isRaftwayError(error, 'INVALID_DEFINITION') &&
    error.issues.some(({ path }) => path.includes('credentials.keys'))
  )
}

/** Throws if the cluster has ADOPTED_CONSUMERS_MAX adopted Consumers. */
function checkRoom(state: Pick<StateReader, 'view'>): void {
  const consumers = state.view('Consumer')
  const count =
    findInsertionIndex(consumers, `${ADOPTED_PREFIX}~`) -
    findInsertionIndex(consumers, ADOPTED_PREFIX)
  if (count < ADOPTED_CONSUMERS_MAX) return
  const detail = `The cluster has ${count} adopted Consumers, which is the limit (ADOPTED_CONSUMERS_MAX).`
  throw new RaftwayError('FORBIDDEN', detail)
}

/** Returns how many of the sorted names precede `text`. */
function findInsertionIndex(view: SnapshotView, text: string): number {
  let [from, to] = [0, view.count]
  while (from < to) {
    const middle = (from + to) >> 1
    if (view.nameAt(middle) < text) from = middle + 1
    else to = middle
  }
  return from
}
