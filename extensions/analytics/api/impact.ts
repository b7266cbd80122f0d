import { createInterface } from 'node:readline'
import { pipeline } from 'node:stream/promises'
import type { Request } from 'express'
import type { z } from 'zod'
import { readBody } from '#control-plane/api/bodies/body.ts'
import { parseBody } from '#control-plane/api/bodies/body-syntax.ts'
import { localCall, rawCall, sendLong, type Call } from '#control-plane/api/calls.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import { findShown, seenBy } from '#control-plane/api/definitions/shown.ts'
import { parseOperations } from '#control-plane/api/definitions/transactions.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { runInSlices, sliced } from '#shared/process/slices.ts'
import { asObject } from '#shared/text/json.ts'
import { ANALYTICS, UNUSED_MAX, type UnusedItems } from '../contracts.ts'
import { findImpact, findKeys, findUsedRoutes, type Finding } from '../impact/findings.ts'
import { propose, type Proposal } from '../impact/proposal.ts'
import { Tally } from '../impact/tally.ts'
import { findUnprotectedRoutes } from '../impact/unprotected-routes.ts'
import { visibleApis } from './scope.ts'
import { SAMPLE_GATEWAY } from '../sample/label.ts'
import type { Filter } from '../store/traffic-query.ts'
import { buildSelection } from './selection.ts'
import { trafficOf } from './traffic.ts'

/** Calls that a node examines its records for at once. */
const SEARCHES_MAX = 4
/** How long another node may take for its first finding. */
const FINDINGS_MS_MAX = 120_000

type IncomingCall = { readonly api: ApiContext; readonly request: Request }
type FindingsQuery = Omit<z.output<typeof ANALYTICS.listFindings.body>, 'operations'>

/** A question with its operations, as they were sent and as a proposal. */
type Search = FindingsQuery & {
  readonly operations?: readonly unknown[]
  readonly proposal?: Proposal
}

/** Calls that compare the recorded requests with a config. */
export const IMPACT_CALLS: readonly Call[] = [
  rawCall(ANALYTICS.previewImpact, async (call) => {
    const { head, ...proposed } = await readProposal(call, ANALYTICS.previewImpact.body)
    const range = scanRange(call, head.from ?? '-24h')
    const tally = new Tally()
    const search = { ...range, ...proposed, about: 'impact' } as const
    const missing = await gather(call, search, (finding) => tally.add(finding))
    const effects = await runInSlices(tally.finish(Date.parse(range.from)))
    const { opened } = proposed.proposal
    const unprotectedRoutes = await runInSlices(findUnprotectedRoutes(proposed.proposal))
    await sendLong(call, 'effects', {
      ...range,
      requests: tally.requests,
      missing,
      ...(opened.length > 0 && { opened }),
      ...(unprotectedRoutes.length > 0 && { unprotectedRoutes }),
      ...effects,
    })
  }),
  localCall(ANALYTICS.listUnused, (call) => findUnused(call, call.query.from ?? '-30d')),
  localCall(ANALYTICS.listKeyUses, async (call) => {
    const { name } = findShown(call.api, call.request, { kind: 'Consumer', name: call.params.name })
    const search = { ...scanRange(call, '1970-01-01'), about: 'keys', consumer: name } as const
    const uses = new Map<string, number>()
    const missing = await gather(call, search, (each) => {
      if (each.type === 'key') uses.set(each.key, Math.max(each.lastMs, uses.get(each.key) ?? 0))
    })
    const items = [...uses].map(([key, ms]) => ({ key, lastUsedAt: new Date(ms).toISOString() }))
    return { items, missing }
  }),
  rawCall(ANALYTICS.listFindings, async (call) => {
    const { api, request, response } = call
    trafficOf(api).checkRequest(request)
    await api.plane.node.waitForRevision(call.query.revision, api.bounds.catchUpMs)
    const { head, proposal } = await readProposal(call, ANALYTICS.listFindings.body)
    // Findings contain the limits of Plans, which such a caller may not see.
    if (isLimited(call) && api.authenticator.admitted(request).vouchedBy === null)
      throw new RaftwayError('FORBIDDEN', 'Only nodes make this call. Use POST /v1/impact.')
    await using pages = findHere(call, { ...head, proposal })
    // Errors before the first page still become a problem document.
    let page = await pages.next()
    async function* lines(): AsyncGenerator<string> {
      for (; page.done !== true; page = await pages.next())
        for await (const finding of sliced(page.value)) yield `${JSON.stringify(finding)}\n`
    }
    response.setHeader('Content-Type', 'application/x-ndjson')
    // The other node notices an aborted response, and reports this one as missing.
    await pipeline(lines, response).catch(() => {})
  }),
]

async function readProposal<Head>(call: IncomingCall, schema: z.ZodType<Head>) {
  const { api, request } = call
  using body = await readBody(api, request)
  const json = await parseBody(body.bytes, body.syntax, body.tenant)
  const { head, items } = await parseOperations(call, schema, json ?? {})
  const viewer = {
    team: api.authenticator.admitted(request).caller.team,
    sees: seenBy(api, request),
    isLimited: isLimited({ api, request }),
    nowMs: api.clock.now(),
  }
  const proposal = await runInSlices(propose(api.plane.state, items, viewer))
  return { head, proposal, operations: [asObject(json)['operations']].flat() }
}

/** Whether there may be definitions that the caller does not see. */
function isLimited({ api, request }: IncomingCall): boolean {
  const { team, role, kinds } = api.authenticator.admitted(request).caller
  return team !== undefined || (role === 'viewer' && kinds !== null)
}

function scanRange({ api }: IncomingCall, from: string): { from: string; to: string } {
  const { fromMs, toMs } = buildSelection({ from, filter: [] }, api.clock.now())
  return { from: new Date(fromMs).toISOString(), to: new Date(toMs).toISOString() }
}

async function* findHere(
  { api, request }: IncomingCall,
  { about, from, to, consumer, proposal }: Search,
): AsyncGenerator<readonly Finding[]> {
  const traffic = trafficOf(api)
  const { store, hasAddresses } = traffic
  const filter: Filter[] = []
  if (consumer !== undefined)
    filter.push({ field: 'consumer', isNot: false, type: 'equals', value: consumer })
  // Generated requests say nothing about what is in use.
  if (traffic.sampleUntilMs !== null)
    filter.push({ field: 'gateway', isNot: true, type: 'equals', value: SAMPLE_GATEWAY })
  const range = buildSelection({ from, to, filter }, api.clock.now())
  const records = { store, hasAddresses, selection: { ...range, apis: visibleApis(api, request) } }
  if (about === 'keys') {
    yield* findKeys(records)
    return
  }
  if (traffic.searches >= SEARCHES_MAX)
    throw new RaftwayError('OVERLOADED', `This node is already running ${SEARCHES_MAX} previews.`)
  traffic.searches++
  try {
    if (about === 'impact' && proposal !== undefined) yield* findImpact(records, proposal)
    else {
      yield* findUsedRoutes(records, await runInSlices(api.plane.state.routingTable()))
      yield* findKeys(records)
    }
  } finally {
    traffic.searches--
  }
}

/** Passes on the findings of all nodes. Returns the names of the nodes whose findings are missing or incomplete. */
async function gather(
  call: IncomingCall,
  search: Search,
  take: (finding: Finding) => void,
): Promise<string[]> {
  const { api, request } = call
  const { operations = [], proposal: _, ...question } = search
  const texts: string[] = []
  for await (const operation of sliced(operations)) texts.push(JSON.stringify(operation))
  const body = `${JSON.stringify(question).slice(0, -1)},"operations":[${texts.join()}]}`
  const target = `/v1/impact/findings?revision=${api.plane.state.revision}`
  const { caller } = api.authenticator.admitted(request)
  const traffic = trafficOf(api)
  const { missing } = await traffic.gatherWith(
    async () => {
      for await (const page of findHere(call, search))
        for await (const finding of sliced(page)) take(finding)
      return true
    },
    async (node, headers) => {
      const sent = {
        method: 'POST',
        target,
        caller,
        body,
        headers,
        timeoutMs: FINDINGS_MS_MAX,
      } as const
      const input = await traffic.nodes.open(node, sent)
      // The same code has written the lines.
      for await (const line of createInterface({ input })) take(JSON.parse(line) as Finding)
      return true
    },
  )
  return [...missing]
}

async function findUnused(call: IncomingCall, from: string): Promise<UnusedItems> {
  const { api, request } = call
  const range = scanRange(call, from)
  const used = new Set<string>()
  let requests = 0
  const missing = await gather(call, { ...range, about: 'use' }, (each) => {
    if (each.type === 'total') requests += each.requests
    if (each.type === 'route') used.add(`${each.api} ${each.at}`)
    if (each.type === 'key') used.add(`${each.consumer}/${each.key}`)
  })
  const sees = seenBy(api, request)
  const routes: UnusedItems['routes'][number][] = []
  const keys: UnusedItems['keys'][number][] = []
  for await (const each of sliced(api.plane.state.view('Api'))) {
    // Only other APIs call an internal one.
    if (each.kind !== 'Api' || each.spec.internal === true || !sees(each)) continue
    for (const [route, { path, methods }] of each.spec.routes.entries()) {
      if (routes.length > UNUSED_MAX || used.has(`${each.name} ${route}`)) continue
      routes.push({ api: each.name, route, path, ...(methods && { methods }) })
    }
  }
  for await (const each of sliced(api.plane.state.view('Consumer'))) {
    if (keys.length > UNUSED_MAX) break
    if (each.kind !== 'Consumer' || !sees(each)) continue
    for (const { name: key, createdAt } of each.spec.credentials?.keys ?? []) {
      if (!used.has(`${each.name}/${key}`))
        keys.push({ consumer: each.name, key, ...(createdAt && { createdAt }) })
    }
  }
  const lists = { routes: routes.slice(0, UNUSED_MAX), keys: keys.slice(0, UNUSED_MAX) }
  const hasMore = Math.max(routes.length, keys.length) > UNUSED_MAX
  return { ...range, requests, ...lists, missing, ...(hasMore && { more: true }) }
}
