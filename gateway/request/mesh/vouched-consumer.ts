// A gateway tells a service which Consumer it has authenticated. Connections to sidecars remove all other `X-Consumer-*`.
import { isConsumerField, pickConsumerLines } from '../../http/consumer-fields.ts'
import { encodeHeaderValue, toLines } from '../../http/headers.ts'
import { readLines } from '../../http/http1/read-lines.ts'
import { RequestState, type RequestContext } from '../context.ts'
import { IDENTITY_FIELDS } from '../forward/rewrite-request.ts'

/** Teams may share an edge gateway, and each defines its own logins and roles. */
const TEAM_HEADER = 'X-Consumer-Authenticated-By'
/** No definition can choose their values. */
const VERIFIED_FIELDS = [...IDENTITY_FIELDS, TEAM_HEADER.toLowerCase()]

const RECEIVED = new RequestState<string>()

/** Returns the header lines that describe the Consumer of a request to a service. Empty unless this gateway has authenticated one. */
export function describeConsumer(given: RequestContext): string {
  let context = given.internal.copyOf ?? given
  const { identity, access } = context
  // The anonymous Consumer has no key.
  if (identity === null || identity.consumer === null || identity.key === '') return ''
  while (context.calledBy?.identity === identity) context = context.calledBy
  const roles = [...(access.entitlements?.roles ?? [])].join(',')
  const verified = toLines({
    'X-Consumer-Name': encodeHeaderValue(identity.consumer.name),
    'X-Consumer-Credential': identity.credential && encodeHeaderValue(identity.credential),
    'X-Consumer-Roles': roles === '' ? null : encodeHeaderValue(roles),
    [TEAM_HEADER]: context.route?.traits.team,
  })
  const added = readLines(pickConsumerLines(context.internal.addedLines))
  added.keep((at) => !added.isNamed(at, VERIFIED_FIELDS))
  return verified + added.lines(0, added.count)
}

/** On the mesh port: removes `X-Consumer-*` from a request, and returns those that the calling gateway has sent, as header lines. */
export function takeConsumer(context: RequestContext): string {
  const { fields } = context.internal.exchange
  const { sentBy } = context.access
  const lines = pickConsumerLines(fields.lines(0, fields.count))
  if (lines !== '') fields.keep((at) => !isConsumerField(fields.nameAt(at)))
  // The headers of an inner request may come from the client's body.
  const vouched = sentBy === null ? lines : (RECEIVED.get(sentBy) ?? '')
  if (vouched !== '') RECEIVED.set(context, vouched)
  return vouched
}
