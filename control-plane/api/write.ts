import type { ServiceRegistry } from '#shared/registry/extension.ts'
import { randomUUID } from 'node:crypto'
import type { BodyOf, Contract, ResponseOf, FieldsOf } from '#shared/api/contract.ts'
import type { WriteContract, WRITE } from '#shared/api/common.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { unreachable } from '#shared/base/assert.ts'
import { writerOf, type DefinitionInput, type Kind } from '#shared/definitions/kinds.ts'
import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { resolveAuthor, callerName, type Caller } from '../access/caller.ts'
import { createsConsumers } from '#shared/definitions/plugin-uses.ts'
import { missingRight } from '../access/rights.ts'
import type {
  ClusterNode,
  WriteResponse,
  WriteRequest,
  StateReader,
  GatewayStatus,
} from '../ports.ts'
import { type ResponseContent, sendResponse } from './response.ts'
import type { ApiContext } from './context.ts'
import type { LeaderCall } from './cluster/forward.ts'
import { type Call, type IncomingCall, rawCall, forwarded } from './calls.ts'
import { noteWritten } from './audit.ts'
import { parseBody } from './bodies/body-syntax.ts'
import { parseContractBody } from './input.ts'
import { isUndo } from '../admission/exemptions.ts'
import { resolveContents } from '../admission/phases.ts'
import { readBody } from './bodies/body.ts'
import type { GroupFeeds } from './watch/group-feeds.ts'
import { ALL_GROUPS } from '#shared/base/groups.ts'
import { parseStatuses } from '#shared/records/outcome.ts'
import { withStagedResults, withWaitingHint } from './definitions/staged-write.ts'
import { RULES } from '../admission/rule-list.ts'

/** How long a write that waits for gateways may spend querying other nodes for their gateways. */
const GATEWAYS_QUERY_MS_MAX = 1_000
/** Parsing a larger body may cause a long garbage collection. */
const LARGE_BODY_BYTES = 1024 * 1024
/** Larger responses of the leader are not parsed for the audit log. */
const AUDITED_BYTES_MAX = 64 * 1024

/** What a write does, and how it responds. */
export type WriteIntent<Body = Readonly<Record<string, unknown>>> = {
  readonly action: WriteRequest['action']
  readonly rollout?: WriteRequest['rollout']
  readonly managed?: WriteRequest['managed']
  readonly message?: string | null | undefined
  readonly ifConfigRevision?: number | null | undefined
  /** Prefix of issue paths that the client does not know, such as `operations.0`. */
  readonly hiddenPath?: string
  /** Translates an error of the write into the terms of the call. */
  readonly reword?: (error: unknown) => unknown
  /** Returns a new intent after a revision conflict. */
  readonly retry?: () => Promise<WriteIntent<Body>>
  /** The call has already authorized its caller, and is exempt from the rollout rule. If omitted, the caller needs the right to write these definitions. */
  readonly isAllowed?: true
  readonly buildResponse: (
    written: WriteResponse,
  ) => ResponseContent<Body> | Promise<ResponseContent<Body>>
}

/** Turns a request into an intent. Runs at most once, and only on the leader. */
export type WriteHandler<C extends Contract, Body = BodyOf<C>> = (
  call: IncomingCall<C>,
  body: Body,
) => WriteIntent<ResponseOf<C>> | Promise<WriteIntent<ResponseOf<C>>>

/** The dependencies of a write. */
type WriteContext = {
  readonly plane: {
    readonly node: Pick<ClusterNode, 'write' | 'waitForRevision'>
    readonly state: Pick<StateReader, 'revision' | 'get' | 'history'>
  }
  readonly forwarder: Pick<ApiContext['forwarder'], 'carryOut'>
  readonly bounds: Pick<ApiContext['bounds'], 'catchUpMs'>
  readonly hub: { readonly groups: Pick<GroupFeeds, 'settled' | 'index'> }
  readonly services?: ServiceRegistry
  readonly safeguards?: ApiContext['safeguards']
}

/** A write whose body was read but not parsed. */
export type ArrivedWrite = Omit<LeaderCall, 'isRepeatable' | 'local'> & {
  /** A repeated attempt with the same `key` is applied only once. `author` is what the client claims. */
  readonly options: {
    readonly key: string
    readonly author: string | null
    readonly dryRun: boolean
    readonly rollout?: 'none' | undefined
    readonly expect?: WriteRequest['expect']
    readonly confirm?: string | undefined
  }
  /** Parses the body. Called at most once, and only on the leader. */
  readonly readIntent: () => Promise<WriteIntent>
}

type WriteHead = {
  readonly query: FieldsOf<typeof WRITE, 'query'>
  readonly headers: FieldsOf<typeof WRITE, 'headers'>
}

/** A call that writes definitions. */
export function writeCall<C extends WriteContract>(contract: C, handler: WriteHandler<C>): Call {
  return rawCall(contract, (call) =>
    runWrite(call, (_call, body) => handler(call, parseContractBody(contract, body))),
  )
}

/**
 * Serves a write from the request to the response. `handler` gets the body before validation. `subject` identifies the written definition
 * in the audit log; by default the response does.
 */
export async function runWrite<C extends WriteContract>(
  call: IncomingCall<C>,
  handler: WriteHandler<C, unknown>,
  subject?: string,
): Promise<void> {
  const { api, request, response } = call
  // Every write has the query and headers of WRITE.
  const { query, headers } = call as IncomingCall as IncomingCall & WriteHead
  const { dryRun, timeoutMs } = query
  const waits = query.wait === 'applied' && !dryRun

  // 1. Read the body. Only the leader parses it.
  using body = await readBody(api, request)
  const readIntent = async () =>
    (await handler(call, await parseBody(body.bytes, body.syntax, body.tenant))) as WriteIntent

  // 2. Meanwhile, find all gateways that are connected when the write starts.
  const gatewaysKnown = waits
    ? api.gateways.refresh(Math.min(timeoutMs, GATEWAYS_QUERY_MS_MAX))
    : null

  // 3. Commit on the leader, and wait until this node has applied the write.
  const content = await commitOnLeader(api, {
    ...forwarded(api, request, body.bytes),
    target: targetOnLeader(request),
    options: {
      key: headers['Idempotency-Key'] ?? randomUUID(),
      author: headers['Raftway-Author'] ?? null,
      dryRun,
      rollout: query.rollout,
      expect: query.expect === undefined ? [] : (parseStatuses(query.expect) ?? []),
      confirm: query.confirm,
    },
    beforeForwarding: () => (dryRun ? undefined : assertCanApply(api)),
    readIntent:
      body.bytes.length > LARGE_BODY_BYTES
        ? () => api.plane.node.whileBusy(readIntent)
        : readIntent,
  })
  // Other requests may need the memory while this one waits.
  body[Symbol.dispose]()
  if (content.status >= 300) return sendResponse(response, content)

  // 4. Note what was written, for the audit log.
  if (subject !== undefined) noteWritten(request, [subject])
  else if (!Buffer.isBuffer(content.body) || content.body.length <= AUDITED_BYTES_MAX)
    noteWritten(request, writtenKeys(parseMembers(content)))
  if (!waits) return sendResponse(response, content)

  // 5. Wait until the gateways serve the write.
  await gatewaysKnown
  const members = parseMembers(content)
  const definitions = new Set(writtenKeys(members))
  const { groups: feeds } = api.hub
  await feeds.settled()
  const { revision } = content
  // A definition that a write left as it was has an earlier revision.
  const unchanged = (members.revision ?? revision) < revision
  const groups = query.allGroups
    ? [ALL_GROUPS]
    : groupsTouched(api, { revision, unchanged, ...members }, definitions)
  const isCurrent = (status: GatewayStatus): boolean => feeds.isCurrent(status, revision)
  const propagation = await api.propagation.wait({
    revision,
    definitions,
    timeoutMs,
    groups,
    isCurrent,
  })
  sendResponse(response, { ...content, body: { ...members, rollout: propagation } })
}

/** The path and query of a write, without `wait`: the node that has received the write waits for the gateways itself. */
function targetOnLeader({ path, originalUrl }: IncomingCall['request']): string {
  const query = new URLSearchParams(/\?.*/.exec(originalUrl)?.[0])
  query.delete('wait')
  return query.size === 0 ? path : `${path}?${query.toString()}`
}

/**
 * Commits a write on this node if it is the leader, and otherwise forwards the request to the leader. Resolves when the write is visible on this node. Rejects with the errors of `Forwarder`,
 * `ClusterNode.write` and the handler. Rejects with TIMEOUT if the write succeeded but this node is too far behind.
 */
export async function commitOnLeader(
  api: WriteContext,
  write: ArrivedWrite,
): Promise<ResponseContent> {
  const { options, readIntent, ...call } = write
  let intent: Promise<WriteIntent> | null = null
  const content = await api.forwarder.carryOut({
    ...call,
    headers: { ...write.headers, 'idempotency-key': options.key },
    isRepeatable: true,
    async local() {
      intent ??= readIntent()
      return submitIntent(api, await intent, write)
    },
  })
  if (!options.dryRun && content.status < 300) await catchUp(api, content)
  return content
}

/** Runs on the leader: adds the rights of the caller to an intent, passes it to the node, and builds the response. */
async function submitIntent(
  api: WriteContext,
  intent: WriteIntent,
  { options, caller, isForwarded }: Pick<ArrivedWrite, 'options' | 'caller' | 'isForwarded'>,
): Promise<ResponseContent> {
  const { action, ifConfigRevision = null, isAllowed = false } = intent
  const message = intent.message === '' ? null : (intent.message ?? null)
  const { key, dryRun, confirm } = options
  const writtenKinds = collectKinds(action)
  if (!isAllowed) assertMayWriteKinds(caller, writtenKinds)
  await api.safeguards?.untilReady(action, writtenKinds)
  const author = resolveAuthor(caller, options.author)
  const origin = { caller: callerName(caller), role: caller.role, address: caller.address }
  const { team, kinds } = caller
  const scope = team === undefined || isAllowed ? undefined : { team, kinds }
  const how = { ifConfigRevision, dryRun, confirm, isForwarded, scope, team }
  const request = {
    key,
    author,
    origin,
    message,
    action,
    ...how,
    ...choosePace(intent, options, caller),
  }
  let written: WriteResponse & { readonly id?: string }
  try {
    const rules = [...RULES, ...(api.services?.findAll('admissionRule') ?? [])]
    const managed = intent.managed ?? (await resolveContents(rules, action, caller))
    written = await api.plane.node.write({ ...request, managed })
  } catch (refusal) {
    const error = dryRun ? refusal : withWaitingHint(refusal, api.plane.state)
    if (intent.retry !== undefined && isRaftwayError(error, 'REVISION_CONFLICT'))
      return submitIntent(api, await intent.retry(), { options, caller, isForwarded })
    if (intent.reword !== undefined) throw intent.reword(error)
    throw intent.hiddenPath === undefined ? error : withoutPath(error, intent.hiddenPath)
  }
  if (!isAllowed && intent.rollout === undefined)
    written = await withStagedResults(written, api.plane.state)
  const { id, revision, warnings = [] } = written
  const built = await intent.buildResponse(written)
  const content =
    warnings.length === 0 ? built : { ...built, body: { ...parseMembers(built), warnings } }
  if (id !== undefined) return { status: 202, revision, body: { ...parseMembers(content), id } }
  // A dry run creates no revision, so the response must not report the one that it would have created.
  return dryRun ? { ...content, revision: api.plane.state.revision } : content
}

/** The fields of a request that concern rollouts. Throws FORBIDDEN. */
function choosePace(
  { action, rollout, isAllowed }: WriteIntent,
  { rollout: skipped, expect = [] }: ArrivedWrite['options'],
  { role }: Caller,
): Pick<WriteRequest, 'rollout' | 'pace' | 'expect'> {
  if (skipped && role !== 'admin')
    throw new RaftwayError(
      'FORBIDDEN',
      'Only an admin may skip the steps. Omit `--rollout none` (`rollout=none`).',
    )
  if (rollout)
    return { rollout: { ...rollout, expect: [...new Set([...rollout.expect, ...expect])] } }
  return isAllowed ? {} : { pace: isUndo(action) || skipped ? 'urgent' : 'rule', expect }
}

/** Checks the kinds of a write, which are known only after parsing. Throws FORBIDDEN. */
export function assertMayWriteKinds(caller: Caller, kinds: Iterable<Kind>): void {
  for (const kind of kinds) {
    const missing = missingRight(caller, { right: 'write', kind })
    if (missing === null) continue
    const detail = `${callerName(caller)} may not do this: ${missing}.`
    throw new RaftwayError('FORBIDDEN', detail, { extra: { missing: { right: 'write', kind } } })
  }
}

function collectKinds(action: WriteIntent['action']): ReadonlySet<Kind> {
  switch (action.type) {
    case 'operations':
      return new Set(
        action.operations.flatMap((each) =>
          each.op === 'put' ? kindsWrittenBy(each.definition) : each.kind,
        ),
      )
    case 'edit':
      return new Set([action.kind])
    case 'end-rollout':
      return new Set(['Rollout'])
    case 'replace':
      return new Set(
        action.definitions.flatMap((definition) =>
          writerOf(definition.kind) === null ? kindsWrittenBy(definition) : [],
        ),
      )
    case 'rollback':
      // The right to replace the whole config was already checked. Definitions that control access are not affected.
      return new Set(action.access === true ? ['Consumer', 'Secret'] : [])
    default:
      return unreachable(action)
  }
}

/** An API whose plugins create Consumers chooses their Plans, so its author must be allowed to create them. */
function kindsWrittenBy(definition: DefinitionInput): readonly Kind[] {
  const { kind } = definition
  return createsConsumers(definition) ? [kind, 'Consumer'] : [kind]
}

/** Waits until this node has applied the write. Rejects with TIMEOUT if that takes too long or the node stops. */
async function catchUp(api: WriteContext, content: ResponseContent): Promise<void> {
  const { revision } = content
  if (api.plane.state.revision >= revision) return
  try {
    await api.plane.node.waitForRevision(revision, api.bounds.catchUpMs)
  } catch (error) {
    // The write has succeeded, and no error may claim otherwise.
    const detail = `The write is committed as revision ${revision}, but this node has not applied it yet.`
    throw new RaftwayError('TIMEOUT', detail, { cause: error, extra: { revision } })
  }
}

/** Returns the error with issue paths that the client knows. */
function withoutPath(error: unknown, hidden: string): unknown {
  if (!isRaftwayError(error) || error.issues.length === 0) return error
  const issues = error.issues.map(({ path, message }) => ({
    path: path === hidden ? '' : path.replace(`${hidden}.`, ''),
    message,
  }))
  return new RaftwayError(error.code, error.message, { cause: error, issues, extra: error.extra })
}

/** The response to a write of many definitions. */
export function manyWritten({ revision, results, unchanged }: WriteResponse) {
  return { status: 200, revision, body: { revision, results, unchanged } }
}

/** Throws STORAGE_FULL if this node could not apply a write. It would commit, but the client would never get its result. */
function assertCanApply({ plane, isDiskFull }: ApiContext): void {
  if (!isDiskFull()) return
  const detail = `The disk of ${plane.self.name} is full, so nothing was written. Use another node, or free some space.`
  throw new RaftwayError('STORAGE_FULL', detail)
}

type NamedBody = { readonly kind?: string; readonly name?: string }
type WriteBody = NamedBody & {
  readonly revision?: number
  readonly unchanged?: boolean
  readonly results?: readonly NamedBody[]
}

/** The leader runs the same code, so its response is an object too. */
function parseMembers({ body }: ResponseContent): WriteBody {
  return Buffer.isBuffer(body) ? JSON.parse(body.toString()) : body
}

/** The keys of the definitions that a response lists as written. */
function writtenKeys(members: WriteBody): readonly string[] {
  return (members.results ?? [members]).flatMap(({ kind, name }) =>
    kind === undefined || name === undefined ? [] : definitionKey(kind, name),
  )
}

/**
 * The groups whose config a write changed, and those that receive the definitions that it lists. A write that changed nothing and
 * lists nothing waits for all groups, so that repeating it shows whether the fleet is up to date.
 */
function groupsTouched(
  { hub: { groups: feeds }, plane }: ApiContext,
  { revision = 0, unchanged = false }: WriteBody,
  keys: ReadonlySet<string>,
): readonly string[] {
  const changed = unchanged ? null : feeds.touchedBy(revision)
  if (changed === null && (keys.size === 0 || !unchanged)) return [ALL_GROUPS]
  const receiving = [...keys].flatMap((key) => {
    if (!key.startsWith('Consumer/')) return feeds.index.groupsOf(key)
    // A changed Consumer has touched all its groups.
    const found =
      changed === null ? plane.state.get('Consumer', key.slice('Consumer/'.length)) : null
    return found?.kind === 'Consumer' ? feeds.index.groupsOfConsumer(found) : []
  })
  return [...new Set([...(changed ?? []), ...receiving])]
}
