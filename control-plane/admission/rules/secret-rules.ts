import { definitionKey } from '#shared/definitions/changes.ts'
import {
  kindRules,
  subscriptionOf,
  type Definition,
  type DefinitionInput,
  type Kind,
} from '#shared/definitions/kinds.ts'
import { maySendTo, toSecretHost } from '#shared/definitions/secrets/secret-hosts.ts'
import {
  NAMED_UPSTREAM,
  findSecretUses,
  type SecretUse,
} from '#shared/definitions/secrets/secret-uses.ts'
import { kindsNamingSecrets } from '#shared/definitions/secrets/secret.ts'
import { isInScope, type TokenScope } from '#shared/definitions/token-scope.ts'
import { shareGroup } from '#shared/base/groups.ts'
import { allowedGroups } from '#shared/routing/groups/credential-groups.ts'
import { servingGroups } from '#shared/routing/groups/references.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import { sameJson } from '#shared/routing/same-json.ts'
import type { StoredChange, WriteRequest } from '../../ports.ts'
import { serializeContent } from '../expand.ts'

type Find = (kind: Kind, name: string) => Definition | undefined

type Rules = {
  /** Whether the caller may write this Secret, and so may refer to it. */
  readonly mayWrite: (secret: Secret | null) => boolean
  readonly secretOf: (name: string) => Secret | null
  /** Returns a destination URL of this use that must not receive the Secret. Null if all may. */
  readonly forbiddenUrl: (secret: Secret | null, url: string) => string | null
}

type Secret = Extract<Definition, { kind: 'Secret' }>

/**
 * Issues with the use of Secrets in changed definitions. A definition may refer to a Secret that the caller must not
 * use, or send it to a host that the Secret does not allow. Unchanged definitions were checked before. `find` returns a
 * definition from before the changes. Yields after each change.
 */
export function* secretRuleIssues(
  changes: readonly StoredChange[],
  caller: {
    readonly mayWriteSecrets: boolean
    /** The definitions that the caller may write; undefined: all. */
    readonly scope?: TokenScope | undefined
    readonly find: Find
  },
): Generator<undefined, readonly CompileIssue[]> {
  const issues: CompileIssue[] = []
  const written = new Map(
    changes.map(({ kind, name, after }) => [definitionKey(kind, name), after?.value] as const),
  )
  const find: Find = (kind, name) => {
    const key = definitionKey(kind, name)
    return written.has(key) ? written.get(key) : caller.find(kind, name)
  }
  /** Many APIs may send the same Secret to the same Upstream, which may have a thousand targets. */
  const known = new Map<string, string | null>()
  const forbiddenTarget = (secret: Secret, name: string): string | null => {
    const key = `${secret.name} ${name}`
    let url = known.get(key)
    if (url === undefined) {
      const upstream = find('Upstream', name)
      const targets = upstream?.kind === 'Upstream' ? (upstream.spec.targets ?? []) : []
      url = targets.find((target) => !maySendTo(secret.spec.hosts, target.url))?.url ?? null
      known.set(key, url)
    }
    return url
  }
  const rules: Rules = {
    mayWrite(secret) {
      if (!caller.mayWriteSecrets || caller.scope === undefined) return caller.mayWriteSecrets
      return secret !== null && isInScope(caller.scope, secret)
    },
    secretOf(name) {
      const secret = find('Secret', name)
      return secret?.kind === 'Secret' ? secret : null
    },
    forbiddenUrl(secret, url) {
      if (secret?.spec.hosts === undefined) return null
      if (url.startsWith(NAMED_UPSTREAM))
        return forbiddenTarget(secret, url.slice(NAMED_UPSTREAM.length))
      return maySendTo(secret.spec.hosts, url) ? null : url
    },
  }
  for (const { kind, name, before, after } of changes) {
    yield
    const uses = after === null ? [] : findSecretUses(after.value)
    if (after === null || uses.length === 0) continue
    if (before !== null && serializeContent(before.value) === serializeContent(after.value))
      continue
    for (const use of uses) {
      const fault = findFault(use, after.value, rules)
      if (fault !== null) issues.push({ kind, name, ...fault })
    }
  }
  return issues
}

/** Secrets that do not exist, although a changed Certificate, or a definition whose kind requires them, references them. */
export function missingSecretIssues(
  changes: readonly StoredChange[],
  find: Find,
): readonly CompileIssue[] {
  const written = new Map(
    changes.flatMap(({ kind, name, after }) => (kind === 'Secret' ? [[name, after] as const] : [])),
  )
  const exists = (name: string): boolean =>
    written.has(name) ? written.get(name) !== null : find('Secret', name) !== undefined
  return changes.flatMap(({ kind, name, after }) => {
    const mustExist =
      kind === 'Certificate' || kindRules().get(kind)?.referencesSecrets === 'existing'
    if (!mustExist || after === null) return []
    const places = new Map(findSecretUses(after.value).map(({ path, secret }) => [path, secret]))
    return [...places].flatMap(([path, secret]) => {
      if (exists(secret)) return []
      const message = `references the Secret "${secret}", which does not exist: create it first, or in the same request`
      return [{ kind, name, path, message }]
    })
  })
}

/**
 * Issues with Secrets that are deleted, created or relabeled while unchanged definitions refer to them. References are by name, so
 * such a definition would get the value of the next Secret created with that name. `listOf` returns definitions from before the
 * changes. Yields after each definition.
 */
export function* referredSecretIssues(
  changes: readonly StoredChange[],
  caller: Pick<WriteRequest, 'scope' | 'groups'> & { readonly find: Find },
  listOf: (kind: Kind) => readonly Definition[],
): Generator<undefined, readonly CompileIssue[]> {
  if (!changes.some(({ kind }) => kind === 'Secret')) return []
  const { scope } = caller
  const teams = teamScopes(listOf('Token'))
  // Labels decide which team may write the value, so new labels make it a new Secret.
  const isNew = ({ before, after }: StoredChange): boolean =>
    before === null || !sameJson(before.value.labels ?? {}, after?.value.labels ?? {})
  const concerned = new Map(
    changes.flatMap((change) =>
      change.kind === 'Secret' &&
      (change.after === null || (isNew(change) && (scope !== undefined || teams.length > 0)))
        ? [[change.name, change.after?.value ?? null] as const]
        : [],
    ),
  )
  if (concerned.size === 0) return []
  const written = new Set(changes.map(({ kind, name }) => definitionKey(kind, name)))
  const referrers = [
    ...kindsNamingSecrets()
      .flatMap((kind) => listOf(kind))
      .filter(({ kind, name }) => !written.has(definitionKey(kind, name))),
    ...changes.flatMap(({ after }) => after?.value ?? []),
  ]
  const issues: CompileIssue[] = []
  for (const referrer of referrers) {
    yield
    for (const use of findSecretUses(referrer)) {
      const secret = concerned.get(use.secret)
      if (secret === undefined || (secret !== null && secret.kind !== 'Secret')) continue
      if (secret === null && mayOutliveSecret(use, referrer, { ...caller, teams })) continue
      // An admin who writes both in one call intends them to belong together.
      const isMeant = written.has(definitionKey(referrer.kind, referrer.name))
      const message = referrerIssue(secret, { referrer, use }, scope, isMeant ? [] : teams)
      if (message === null) continue
      issues.push({ kind: 'Secret', name: use.secret, path: '', message })
      concerned.delete(use.secret)
    }
  }
  return issues
}

/** The scopes of the tokens that are limited to labels. */
export function teamScopes(tokens: readonly Definition[]): readonly TokenScope[] {
  return tokens.flatMap((token) => (token.kind === 'Token' ? (token.spec.scope ?? []) : []))
}

/**
 * Whether a reference may remain when its Secret is deleted, because its groups have lost the Secret already. The next Secret of that
 * name reaches them only if its owner lists them. That does not hold for the labels of teams, or for what nodes use.
 */
export function mayOutliveSecret(
  { secret: name, isForNodes }: SecretUse,
  referrer: DefinitionInput,
  {
    groups,
    find,
    teams,
  }: Pick<WriteRequest, 'groups'> & { readonly find: Find; readonly teams: readonly TokenScope[] },
): boolean {
  const secret = find('Secret', name)
  if (secret?.kind !== 'Secret' || isForNodes === true) return false
  if (teams.some((team) => isInScope(team, referrer))) return false
  // A caller without `groups` can change a referrer that has none of its own.
  const served =
    servingGroups(referrer) ?? groups?.receiving(definitionKey(referrer.kind, referrer.name))
  const isOfCluster = subscriptionOf(referrer)?.type === 'events' && served?.length === 0
  return (
    served !== undefined && !isOfCluster && !shareGroup(served, allowedGroups(secret.spec, find))
  )
}

/** `secret` is the new Secret, or null if it is deleted. The names of other teams' definitions are not revealed. */
function referrerIssue(
  secret: Secret | null,
  { referrer, use }: { readonly referrer: Definition; readonly use: SecretUse },
  scope: TokenScope | undefined,
  teams: readonly TokenScope[],
): string | null {
  const isOwn = scope === undefined || isInScope(scope, referrer)
  const who = isOwn
    ? `${referrer.kind} "${referrer.name}" at ${use.path}`
    : 'a definition that this token may not see'
  if (secret === null)
    return `is still used by ${who}: remove the reference first, or in the same request`
  const isShared = referenceIssue(secret, referrer) === null && use.signsLogins !== true
  const writesOnly = (a: Definition, b: Definition): boolean =>
    teams.some((team) => isInScope(team, a) && !isInScope(team, b))
  const isOfOtherTeam =
    scope === undefined && writesOnly(secret, referrer) && writesOnly(referrer, secret)
  if ((isOwn && !isOfOtherTeam) || isShared) return null
  return `is already referenced by ${who}, which would get its value: choose another name`
}

type Fault = { readonly path: string; readonly message: string }

function findFault(use: SecretUse, definition: Definition, rules: Rules): Fault | null {
  const { secret, path, sentTo } = use
  const found = rules.secretOf(secret)
  const why = rules.mayWrite(found) ? null : referenceIssue(found, definition)
  if (why !== null) {
    const message =
      `references the Secret "${secret}", ${why}: write this with a token that may write Secrets, or specify in \`usableBy\` of the ` +
      'Secret who else may reference it'
    return { path, message }
  }
  const isForAll = definition.kind === 'Defaults' && use.isForTargets === true
  if (isForAll && found?.spec.hosts === undefined) {
    const message =
      `would send the Secret "${secret}" to the targets of every API, including those that others write: specify in \`hosts\` of ` +
      'the Secret which hosts may receive it'
    return { path, message }
  }
  const url = sentTo === null ? null : rules.forbiddenUrl(found, sentTo.url)
  if (sentTo === null || url === null) return null
  const cure = url.startsWith('api:')
    ? 'to another API, but it is restricted to certain hosts: reference it in `headers` of the internal API'
    : `to a host that it does not allow: use another Secret, or add "${toSecretHost(url)}" to \`hosts\` of the Secret`
  const message = `would send the Secret "${secret}" ${cure}`
  return { path: sentTo.path, message }
}

/** Why a caller that may not write Secrets must not refer to this one here; null if it may. */
function referenceIssue(secret: Secret | null, { kind, labels = {} }: Definition): string | null {
  // The Secret might be created later, by a user who is unaware of this reference.
  if (secret === null) return 'which does not exist'
  const { usableBy } = secret.spec
  if (usableBy === undefined) return 'which this caller may not reference'
  const { kinds, labels: wanted = {} } = usableBy
  if (kinds?.some((each) => each === kind) === false) return `which no ${kind} may use`
  const missing = Object.entries(wanted).find(
    ([key, value]) => !Object.hasOwn(labels, key) || labels[key] !== value,
  )
  if (missing === undefined) return null
  return `which only definitions with the label ${missing.join('=')} may use`
}
