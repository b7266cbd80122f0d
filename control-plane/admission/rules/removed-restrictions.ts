// Most lists and conditions allow everything if they are omitted. This file finds those that an edit has removed.
import { DEFAULT_GROUP, hasGroup } from '#shared/base/groups.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'

type Path = readonly string[]

/**
 * Returns the paths of the restrictions that `before` has and `after` lacks. `patterns` are written as the `restrictions` of a plugin.
 * Without them, every member of an object counts.
 */
export function listRemoved(
  before: unknown,
  after: unknown,
  patterns?: readonly string[],
): readonly string[] {
  if (patterns?.length === 0) return []
  const wanted = patterns?.map((pattern) => pattern.split('.'))
  const isWanted = (path: Path): boolean =>
    wanted?.some(
      (parts) =>
        parts.length === path.length &&
        parts.every((part, at) => part === path[at] || (part === '*' && !path[at]?.includes('='))),
    ) ?? !/^\d+$|=/.test(path.at(-1) ?? '')
  const paths = findMissing(before, after, []).filter(isWanted)
  return [...new Set(paths.map((path) => path.join('.').replace(/=.*/s, '')))]
}

/** Returns the restrictions in the spec of a definition, other than its plugins. `after` is its next version, unless it is deleted. */
export function listRestrictions(
  { kind, spec }: DefinitionInput,
  after: DefinitionInput | undefined,
): readonly string[] {
  // Without this Certificate, another one serves its hosts.
  if (kind === 'Certificate' && spec.clients !== undefined)
    return [
      'clients',
      'clients.mode=require',
      'default=true',
      'hosts',
      'hosts.*',
      'ports.*',
      'groups',
      'groups.*',
    ]
  if (after === undefined) return []
  const moves = 'groups' in spec && !hasGroup(spec.groups, DEFAULT_GROUP) ? ['groups'] : []
  if (after.kind === 'Api') {
    const isPublic = after.spec.internal !== true && after.spec.callers === undefined
    return [...moves, ...OF_ROUTES, ...(isPublic ? ['hosts', 'internal=true', 'ports'] : [])]
  }
  if (kind === 'Listener') return [...moves, 'serverNames', 'serverNames.*']
  if (kind === 'Stream') return [...moves, 'sni', 'acceptProxyProtocol=true']
  if (kind === 'Plan') return ['access', 'access.*.methods', 'access.*.routes']
  if (kind === 'Secret') return ['hosts']
  if (kind === 'Token') return ['expiresAt', 'kinds', 'team']
  if (kind !== 'Consumer' || after.kind !== kind) return []
  const losesPlans = Boolean(spec.plans?.length) && !after.spec.plans?.length
  return losesPlans ? [...OF_CONSUMERS, 'plans', 'plans.*'] : OF_CONSUMERS
}

const OF_ROUTES = [
  'routes.*.headers.*',
  'routes.*.match=exact',
  'routes.*.match=regex',
  'routes.*.match=template',
  'routes.*.methods',
  'routes.*.priority',
  'routes.*.query.*',
  'routes.*.rewrite.prefix',
  'routes.*.rewrite.to',
]

const OF_CONSUMERS = [
  'allow.ips',
  'allow.referers',
  'credentials.keys.*.apis',
  'credentials.keys.*.enabled=false',
  'credentials.keys.*.expiresAt',
  'credentials.subjects.*.issuer',
  'expiresAt',
  'groups',
]

/** Yields each missing member and item, and `path=value` for each value that is missing or has changed. */
function* findMissing(before: unknown, after: unknown, path: Path): Generator<Path> {
  if (after === undefined && path.length > 0) yield path
  if (Array.isArray(before)) {
    if (Array.isArray(after)) yield* findMissingItems(before, after, path)
  } else if (isObject(before)) {
    for (const [name, value] of Object.entries(before))
      yield* findMissing(value, isObject(after) ? after[name] : undefined, [...path, name])
  } else if (before !== after) yield [...path.slice(0, -1), `${path.at(-1)}=${String(before)}`]
}

/** Items may have moved. An object that has changed is compared with a new one of the same name. */
function* findMissingItems(before: unknown[], after: unknown[], path: Path): Generator<Path> {
  const [old, kept] = [before, after].map(
    (items) => new Set(items.map((each) => JSON.stringify(each))),
  )
  const added = Map.groupBy(
    after.filter((item) => !old?.has(JSON.stringify(item))),
    identify,
  )
  for (const [at, item] of before.entries()) {
    if (kept?.has(JSON.stringify(item))) continue
    const edited = added.get(identify(item))?.shift()
    if (edited === undefined) yield [...path, String(at)]
    else yield* findMissing(item, edited, [...path, String(at)])
  }
}

function identify(item: unknown): unknown {
  if (!isObject(item)) return JSON.stringify(item)
  return item['name'] ?? item['path'] ?? item['api'] ?? item['label'] ?? item['subject']
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
