import type { PluginSet } from '#shared/registry/schema.ts'
import type { Callers } from './callers.ts'
import type { Login, RouteDraft } from './draft.ts'
import type { Remarks } from '../parts/remarks.ts'

type Authentication = NonNullable<PluginSet['authentication']>

/**
 * Combines the authentication plugins and the allowed groups. In Kong, each plugin must succeed, unless it specifies an anonymous consumer.
 */
export function finishLogins(draft: RouteDraft, callers: Callers, remarks: Remarks): void {
  const { groups, logins, plugins, quotaPlace } = draft
  const strict = logins.filter(({ anonymous }) => anonymous === null)
  // `jwt` without any key accepts no token.
  const usable = logins.filter(({ plugin }) => plugins[plugin] !== undefined)
  const isHopeless = strict.some((login) => !usable.includes(login))
  if (isHopeless || (usable.length === 0 && (groups !== null || logins.length > 0))) {
    // A closed route lists its plugins in its comment.
    if (draft.closedBy === null) refuseAll(draft)
    else addGroups(draft, callers)
    return
  }
  if (logins.length === 0) {
    if (quotaPlace === null) return
    remarks.lost(
      quotaPlace,
      'a yearly limit requires authentication; the paths respond with 503 until you decide',
    )
    draft.closedBy ??= 'the yearly limit'
    return
  }
  if (strict.length > 0) {
    // A login with an anonymous consumer adds nothing where another one is required.
    for (const login of usable) if (login.anonymous !== null) leaveOut(login, plugins, remarks)
  }
  const guest = strict.length === 0 ? convertAnonymous(logins, callers) : {}
  const hasGroups = groups !== null && !groups.isHidden
  const headers = callers.headersFor({ hasGroups, hasGuest: guest.anonymous !== undefined })
  plugins.authentication = { ...(strict.length > 1 && { require: 'all' }), ...guest, headers }
  readCallerHeaders(draft, headers.consumer !== undefined, remarks)
  const forwarded = Object.values(headers.metadata ?? {})
  for (const name of CALLER_HEADERS) if (!forwarded.includes(name)) draft.request.remove.add(name)
  addGroups(draft, callers)
}

/** Kong overwrites these, so targets trust them. If we have no value, the client's must be removed. */
const CALLER_HEADERS = [
  'X-Consumer-ID',
  'X-Consumer-Custom-ID',
  'X-Credential-Identifier',
  'X-Anonymous-Consumer',
]

/** Finds where a template or a script reads a header that the logins of Kong set. */
const READS_CALLER =
  /(?:\{\{header\.|request\.headers\.get\(")(x-(?:consumer-(?:username|id|custom-id|groups)|credential-(?:identifier|username)|anonymous-consumer|authenticated-groups|client-cert-(?:dn|san)))(?:\}\}|"\))/gi

/**
 * In Kong, transformers see the headers that the login has set. Here they would see those of the client. `hasNames`: Consumers are
 * named like the users of Kong.
 */
function readCallerHeaders(draft: RouteDraft, hasNames: boolean, remarks: Remarks): void {
  const translated = (text: string): string =>
    text.replaceAll(READS_CALLER, (all, name: string) => {
      if (hasNames && name.toLowerCase() === 'x-consumer-username')
        return all.startsWith('{{') ? '{{consumer.name}}' : '(request.consumer?.name ?? null)'
      remarks.lost(
        draft.logins[0]?.place ?? '',
        `a transformer reads ${name}, which this login sets; the paths respond with 503 until you use the name or a label of the Consumer`,
      )
      draft.closedBy ??= `the value of ${name}`
      return all.startsWith('{{') ? '{{consumer.labels.unknown}}' : 'null'
    })
  for (const edits of [draft.request, draft.query]) {
    for (const values of [edits.replace, edits.set, edits.add, edits.default])
      for (const [name, value] of Object.entries(values)) values[name] = translated(value)
  }
  for (const [at, { ifPresent, ifAbsent, ...target }] of draft.computed.entries()) {
    draft.computed[at] = {
      ...target,
      ifPresent: ifPresent && translated(ifPresent),
      ifAbsent: ifAbsent && translated(ifAbsent),
    }
  }
}

function addGroups({ groups, plugins }: RouteDraft, callers: Callers): void {
  if (groups === null) return
  if (groups.allow.length > 0) {
    plugins.roles = { any: groups.allow.map((group) => callers.roleForGroup(group)) }
  }
  if (groups.deny.length > 0) {
    plugins.acl = {
      deny: groups.deny.map((group) => ({ label: callers.deniedLabelForGroup(group) })),
    }
  }
}

/** Returns the draft for OPTIONS where that needs no credentials. Null: it does. */
export function withoutLogin(draft: RouteDraft): RouteDraft | null {
  const { groups, logins, plugins } = draft
  const isOpenToOptions = logins.length > 0 && logins.every((login) => login.isOpenToOptions)
  // Without a caller, `acl` refuses OPTIONS as well.
  if (!isOpenToOptions || groups !== null) return null
  const {
    authentication: _authentication,
    'key-auth': _keyAuth,
    'basic-auth': _basicAuth,
    jwt: _jwt,
    ...rest
  } = plugins
  return { ...draft, plugins: rest }
}

function leaveOut({ place, plugin }: Login, plugins: PluginSet, remarks: Remarks): void {
  delete plugins[plugin]
  remarks.changed(place, `${plugin} is left out, because another login is also required`)
}

/**
 * An anonymous consumer with `request-termination` means that any one method is enough, but one is required. Kong's documentation
 * recommends this pattern.
 */
function convertAnonymous(
  logins: readonly Login[],
  callers: Callers,
): Pick<Authentication, 'anonymous'> {
  const guest = logins.findLast(({ anonymous }) => anonymous !== null)?.anonymous ?? null
  return guest === null || callers.isEnded(guest) ? {} : { anonymous: callers.nameOf(guest) }
}

/** No credential exists, so Kong rejects every request. */
function refuseAll({ plugins }: RouteDraft): void {
  plugins.reply = { status: 401, body: '{"message":"Unauthorized"}' }
}
