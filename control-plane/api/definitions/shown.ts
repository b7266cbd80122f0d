import type { Alarm } from '#shared/base/alarms.ts'
import { parseKind, type Definition, type Kind, isOwnedByTeams } from '#shared/definitions/kinds.ts'
import { redact } from '../../access/redact.ts'
import { viewingTeamOf } from '#shared/definitions/ownership.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { mayRead, missingRight } from '../../access/rights.ts'
import { createHashRedactor } from '../../access/shown-hashes.ts'
import type { ApiContext } from '../context.ts'
import type { RequestHead } from '../request-head.ts'

/** Whether the caller may see a definition. */
export type Sees = (
  definition: Pick<Definition, 'kind' | 'team'> & { readonly name?: string },
) => boolean

/** Returns a function that decides which definitions the caller may see. */
export function seenBy(api: Pick<ApiContext, 'authenticator'>, request: RequestHead): Sees {
  const { caller } = api.authenticator.admitted(request)
  const { kinds, role, team } = caller
  // Most callers may see all definitions.
  if (team === undefined && (kinds === null || role !== 'viewer')) return () => true
  return (definition) =>
    mayRead(caller, definition.kind) &&
    (team === undefined || (isOwned(definition.kind) && viewingTeamOf(definition) === team))
}

/** Defaults and Tokens concern all teams. */
function isOwned(kind: Kind): boolean {
  return kind === 'Team' || isOwnedByTeams(kind)
}

/** Like `seenBy`, for definitions by name. */
export function seenByName(
  api: Pick<ApiContext, 'authenticator' | 'plane'>,
  request: RequestHead,
): (kind: Kind, name: string) => boolean {
  const sees = seenBy(api, request)
  const { team } = api.authenticator.admitted(request).caller
  return (kind, name) => {
    const found = api.plane.state.get(kind, name)
    // A deleted definition may have been that of any team.
    return found === undefined ? team === undefined && sees({ kind }) : sees(found)
  }
}

/** Omits the alarms of definitions that the caller may not see. Such an alarm is named `KIND/NAME`. */
export function alarmsSeenBy(
  api: Pick<ApiContext, 'authenticator' | 'plane'>,
  request: RequestHead,
  alarms: readonly Alarm[],
): Alarm[] {
  const sees = seenByName(api, request)
  const isGateway = api.authenticator.admitted(request).caller.role === 'gateway'
  return alarms.filter((alarm) => {
    const [prefix = '', name] = alarm.name.split('/')
    const kind = parseKind(prefix)
    return name === undefined || kind === null || (!isGateway && sees(kind, name))
  })
}

/**
 * Finds a definition by its name. Throws DEFINITION_NOT_FOUND if it is missing or the caller may not see it, so that its existence
 * stays hidden.
 */
export function findShown<K extends Kind>(
  api: Pick<ApiContext, 'authenticator' | 'plane'>,
  request: RequestHead,
  id: { readonly kind: K; readonly name: string },
): Extract<Definition, { kind: K }> {
  const { kind, name } = id
  const found = api.plane.state.get(kind, name)
  if (found !== undefined && isOfKind(found, kind) && seenBy(api, request)(found)) return found
  throw new RaftwayError('DEFINITION_NOT_FOUND', `There is no ${kind} named ${name}.`)
}

function isOfKind<K extends Kind>(
  definition: Definition,
  kind: K,
): definition is Extract<Definition, { kind: K }> {
  return definition.kind === kind
}

/** Whether the caller sees the hashes of keys and passwords: only callers that may write every Consumer that they see. */
export function seesHashes(api: Pick<ApiContext, 'authenticator'>, request: RequestHead): boolean {
  const { caller } = api.authenticator.admitted(request)
  return missingRight(caller, { right: 'write', kind: 'Consumer' }) === null
}

/** Returns a function that redacts secrets, and also hashes if the caller may not see them. */
export function redactorFor(
  api: Pick<ApiContext, 'authenticator' | 'plane'>,
  request: RequestHead,
): <T extends Pick<Definition, 'kind' | 'spec'>>(definition: T) => T {
  const mark = seesHashes(api, request) ? null : createHashRedactor(api.plane.state.access)
  return (definition) => redact(definition, mark)
}

/** The definitions that the caller may see, redacted. */
export function* shownTo(
  api: Pick<ApiContext, 'authenticator' | 'plane'>,
  request: RequestHead,
  definitions: Iterable<Definition>,
): Generator<Definition> {
  const [sees, shown] = [seenBy(api, request), redactorFor(api, request)]
  for (const definition of definitions) if (sees(definition)) yield shown(definition)
}
