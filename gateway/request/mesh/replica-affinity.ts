// The APIs of a service ask for affinity, but the calling gateway chooses the replica. Sessions are created behind the called sidecar,
// so the caller puts the replica before their ids in responses, as in `REPLICA~ID`, and removes it from requests.
import { hostname } from 'node:os'
import { extractRequestKey } from '#shared/routing/match/request-key.ts'
import type { ServiceAffinity, StickyOptions } from '#shared/routing/types.ts'
import type { Fields } from '../../http/http1/fields.ts'
import { bySlot, hashText } from '../../upstream/balance.ts'
import { targetToken, type LiveTarget, type LiveUpstream } from '../../upstream/live-upstreams.ts'
import type { RequestContext } from '../context.ts'

/** Replaces the address of the application, which is loopback for every sidecar. */
const MACHINE = hostname()

/** Returns the replica that has the session or the hash key of a request. Null: the upstream's own balancing decides. */
export function chooseReplica(
  { exchange, internal }: RequestContext,
  { hashOn, sessions }: ServiceAffinity,
  { compiled }: LiveUpstream,
  usable: readonly LiveTarget[],
): LiveTarget | null {
  for (const source of sessions) {
    const token = extractRequestKey(source, exchange)?.split('~', 1)[0]
    const target = token && usable.find((each) => targetToken(each) === token)
    if (target) return target
  }
  if (compiled.spec.balance !== undefined || compiled.sticky !== null) return null
  const client = internal.port === null ? exchange.clientAddress : MACHINE
  for (const source of hashOn) {
    const key = source === null ? client : extractRequestKey(source, exchange)
    if (key !== undefined) return bySlot(usable, hashText(key))
  }
  return null
}

/** Puts the replica before the session ids of its response. `own`, the caller's session, replaces one of the same name. */
export function tagSessions(fields: Fields, replica: LiveTarget, own: StickyOptions | null): void {
  for (const { type, name } of replica.transport?.affinity()?.sessions ?? []) {
    const [field, start] = type === 'cookie' ? ['set-cookie', `${name}=`] : [name, '']
    if (fields.get(field) === undefined) continue
    const isReplaced = own?.type === type && own.name.toLowerCase() === name.toLowerCase()
    fields.rewrite((value, at) => {
      if (!fields.isNamed(at, [field]) || !value.startsWith(start)) return value
      return isReplaced ? null : `${start}${targetToken(replica)}~${value.slice(start.length)}`
    })
  }
}

/** Restores the session ids of this replica in request header lines. Those of another replica stay invalid, so a new session begins. */
export function untagSessions(lines: string, replica: LiveTarget): string {
  const sessions = replica.transport?.affinity()?.sessions ?? []
  if (sessions.length === 0) return lines
  const tag = `${targetToken(replica)}~`
  return lines.replaceAll(/^([^:\r\n]+):.*/gm, (line, field: string) =>
    sessions.reduce((edited, { type, name }) => {
      if (field.toLowerCase() !== (type === 'cookie' ? 'cookie' : name)) return edited
      const start = type === 'cookie' ? `${name}=` : ''
      return edited.replace(start + tag, () => start)
    }, line),
  )
}
