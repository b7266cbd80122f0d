import { randomUUID } from 'node:crypto'
import { createWriteStream } from 'node:fs'
import { open, rm, type FileHandle } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import type { Request } from 'express'
import { describeError, isRaftwayError, RaftwayError } from '../../../shared/errors.ts'
import type { Selection } from '../store/traffic-query.ts'
import { type Incoming, rawCall } from '../../../control-plane/api/calls.ts'
import { isForwarded } from '../../../control-plane/api/cluster/forward.ts'
import type { ApiContext } from '../../../control-plane/api/context.ts'
import { sameFor, visibleApis } from './scope.ts'
import { selectionOf } from './selection.ts'
import { trafficOf } from './traffic.ts'
import { ANALYTICS } from '../contracts.ts'

/** Maximum number of concurrent exports. Each uses disk space. */
const EXPORTS_MAX = 2
/** How long another node may take to write its part. */
const PART_MS_MAX = 10 * 60_000

const FORMATS = {
  csv: 'text/csv; charset=utf-8',
  jsonl: 'application/x-ndjson',
  parquet: 'application/vnd.apache.parquet',
} as const

/** `GET /v1/analytics/export`: all records of a selection in one file. */
export const EXPORT_CALL = rawCall(ANALYTICS.exportRequests, async (call) => {
  const traffic = trafficOf(call.api)
  if (traffic.exports >= EXPORTS_MAX) {
    const detail = `This node is already writing ${EXPORTS_MAX} exports (EXPORTS_MAX).`
    throw new RaftwayError('OVERLOADED', detail)
  }
  traffic.exports++
  await sendExport(call).finally(() => traffic.exports--)
})

async function sendExport({
  api,
  request,
  response,
  query,
}: Incoming<typeof ANALYTICS.exportRequests>): Promise<void> {
  const range = selectionOf(query, api.clock.now())
  const { format } = query
  const selection = { ...range, apis: visibleApis(api, request) }
  const { file, missing } = await writeExport(api, request, { ...selection, format })
  try {
    response.setHeader('Content-Type', FORMATS[format])
    response.setHeader('Content-Length', (await file.stat()).size)
    const day = new Date(range.fromMs).toISOString().slice(0, 10)
    response.setHeader('Content-Disposition', `attachment; filename="requests-${day}.${format}"`)
    if (missing.length > 0) response.setHeader('Raftway-Missing', missing.join(', '))
    // A client disconnect needs no reporting.
    await pipeline(file.createReadStream(), response).catch(() => {})
  } finally {
    // A stream that was never read leaves it open. Then the garbage collector would crash the node.
    await file.close()
  }
}

/**
 * Writes the records of all nodes into one file. Other nodes send theirs as files, and the store merges them on the disk. So an export
 * of any size takes little memory. The file is unlinked, so it disappears when it is closed.
 */
async function writeExport(
  api: ApiContext,
  request: Request,
  query: Selection & { readonly format: keyof typeof FORMATS },
): Promise<{ readonly file: FileHandle; readonly missing: readonly string[] }> {
  const { store } = trafficOf(api)
  const path = join(store.dir, `export-${randomUUID()}`)
  const parts: string[] = []
  try {
    const isPart = isForwarded(request)
    const target = `/v1/analytics/export?${sameFor(request, query)}`
    const missing = isPart ? [] : await fetchParts(api, request, { target, file: path, parts })
    const format = isPart ? 'partial' : query.format
    await store.ask('export', { ...query, format, path, parts })
    return { file: await open(path), missing }
  } finally {
    await Promise.all([path, ...parts].map((each) => rm(each, { force: true })))
  }
}

/** Saves the parts of the other nodes. Returns the names of those that did not respond. */
async function fetchParts(
  api: ApiContext,
  request: Request,
  {
    target,
    file,
    parts,
  }: { readonly target: string; readonly file: string; readonly parts: string[] },
): Promise<readonly string[]> {
  const { caller } = api.authenticator.admitted(request)
  const missing: string[] = []
  const fetchPart = async (node: (typeof others)[number]): Promise<void> => {
    const path = `${file}-${node.name}`
    try {
      const call = { method: 'GET', target, caller, timeoutMs: PART_MS_MAX } as const
      await pipeline(await nodes.open(node, call), createWriteStream(path, { mode: 0o600 }))
      parts.push(path)
    } catch (error) {
      await rm(path, { force: true })
      if (isRaftwayError(error, 'ANALYTICS_OFF')) return
      api.logger.info(
        { node: node.name, reason: describeError(error) },
        'a node is missing from an export',
      )
      missing.push(node.name)
    }
  }
  const { nodes } = trafficOf(api)
  const others = nodes.others()
  await Promise.all(others.map(fetchPart))
  return missing
}
