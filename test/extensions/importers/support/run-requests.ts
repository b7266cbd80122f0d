import { mkdir, writeFile } from 'node:fs/promises'
import { request as httpRequest, type IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { DefinitionsDirectory } from '#gateway/config/definitions-dir.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { SILENT } from '#shared/logger.ts'
import { startImpatientWorker } from '#test/gateway/support/one-worker.ts'
import type { RequestFile, SampleHeaders, SampleRequest } from './sample.ts'
import { StandIns, type SeenRequest } from './stand-ins.ts'

/** A difference between what a sample expects and what happened. */
export type Difference = {
  /** Number of the request, from 0. */
  readonly request: number
  readonly send: string
  readonly what: string
  readonly expected: string | number | null
  readonly seen: string | number | null
  readonly why?: string
}

/** Source address of requests through a trusted proxy. All others come from 127.0.0.1. */
const PROXY = '127.0.0.2'
const RESPONSE_MS_MAX = 20_000

/**
 * Serves definitions as `raftway gateway start --definitions` does, sends the requests, and returns every difference. `yaml` is what
 * `raftway import` printed. `folder` is an empty folder for the files of this run.
 */
export async function runRequests(
  yaml: string,
  file: Pick<RequestFile, 'targets' | 'documents' | 'requests' | 'group'>,
  folder: string,
): Promise<readonly Difference[]> {
  const definitions = await readDefinitions(yaml, folder, file.group)
  const standIns = await StandIns.start(file, folder)
  const trusted = { networks: [PROXY], field: 'x-forwarded-for' } as const
  // The clock begins at a full minute, so no fixed window of a limit ends between the requests.
  const behindMs = Date.now() % 60_000
  const parts = { trusted, guard: standIns.guard, epochMs: () => Date.now() - behindMs }
  const worker = await startImpatientWorker(parts, ...definitions)
  try {
    const differences: Difference[] = []
    for (const [at, sample] of file.requests.entries()) {
      standIns.reply = sample.reply
      const response = await send(worker.port, sample.send)
      const seen = standIns.take()
      const strangers = standIns.takeStrangers()
      const found = [
        ...compareTarget(sample, seen, strangers),
        ...compareResponse(sample, response),
      ]
      const { method, url } = sample.send
      const why = sample.why === undefined ? {} : { why: sample.why }
      differences.push(
        ...found.map((each) => ({ request: at, send: `${method} ${url}`, ...each, ...why })),
      )
    }
    return differences
  } finally {
    await worker.stop({ drainMs: 1 })
    await standIns.close()
  }
}

async function readDefinitions(
  yaml: string,
  folder: string,
  group?: string,
): Promise<readonly DefinitionInput[]> {
  const path = join(folder, 'definitions')
  await mkdir(path)
  await writeFile(join(path, 'imported.yaml'), yaml)
  let texts: readonly string[] = []
  const directory = new DefinitionsDirectory(
    path,
    SILENT,
    (config) => {
      texts = config.texts
    },
    { group },
  )
  await directory.start()
  await directory.stop()
  return texts.map((text) => JSON.parse(text) as DefinitionInput)
}

type Response = {
  readonly status: number
  readonly headers: IncomingMessage['headers']
  readonly body: string
}

function send(
  port: number,
  { method, url, headers, body, from }: SampleRequest['send'],
): Promise<Response> {
  const [, scheme = '', host = '', path = ''] = /^(https?):\/\/([^/?#]*)(.*)$/.exec(url) ?? []
  const isProxied = scheme === 'https' || from !== undefined
  const proxied = isProxied
    ? { 'x-forwarded-proto': scheme, ...(from === undefined ? {} : { 'x-forwarded-for': from }) }
    : {}
  const { promise, resolve, reject } = Promise.withResolvers<Response>()
  const request = httpRequest(
    {
      host: '127.0.0.1',
      port,
      localAddress: isProxied ? PROXY : '127.0.0.1',
      method,
      // Node rejects characters that do not fit into one byte.
      path: Buffer.from(path.startsWith('/') ? path : `/${path}`).toString('latin1'),
      headers: { host, ...given(headers), ...proxied },
      agent: false,
      signal: AbortSignal.timeout(RESPONSE_MS_MAX),
    },
    (response) => {
      const chunks: Buffer[] = []
      response.on('data', (chunk: Buffer) => chunks.push(chunk))
      response.on('error', reject)
      response.on('end', () =>
        resolve({
          status: response.statusCode ?? 0,
          headers: response.headers,
          body: Buffer.concat(chunks).toString(),
        }),
      )
    },
  )
  request.on('error', reject)
  request.end(body)
  return promise
}

function given(headers: SampleHeaders): Record<string, string> {
  return Object.fromEntries(Object.entries(headers).filter((field) => field[1] !== null)) as Record<
    string,
    string
  >
}

type Found = Pick<Difference, 'what' | 'expected' | 'seen'>

function compareTarget(
  { target }: SampleRequest,
  all: readonly SeenRequest[],
  strangers: readonly string[],
): readonly Found[] {
  if (target === undefined) return []
  const names = [...all.map(({ name }) => name), ...strangers.map((name) => `${name} (unknown)`)]
  const reached = names.length === 0 ? 'none' : names.join(', ')
  if (target === 'none') {
    return reached === 'none' ? [] : [{ what: 'target', expected: 'none', seen: reached }]
  }
  const { name, method, url, headers, body } = target
  // A target that gets copies of requests sees them, too.
  const seen = all.findLast((request) => name === undefined || request.name === name)
  if (seen === undefined) return [{ what: 'target', expected: name ?? 'any', seen: reached }]
  return [
    ...different('method of the target', method, seen.method),
    ...different('url of the target', url, seen.url),
    ...compareHeaders('target', headers, seen.headers),
    ...different('body of the target', body, seen.body),
  ]
}

function compareResponse({ response }: SampleRequest, seen: Response): readonly Found[] {
  return [
    ...different('status', response.status, seen.status),
    ...compareHeaders('response', response.headers, seen.headers),
    ...different('body', response.body, seen.body),
  ]
}

function compareHeaders(
  side: string,
  expected: SampleHeaders,
  seen: IncomingMessage['headers'],
): readonly Found[] {
  return Object.entries(expected).flatMap(([name, value]) => {
    const found = seen[name]
    const all = Array.isArray(found) ? found : [found]
    if (value !== null && all.includes(value)) return []
    const joined = found === undefined ? null : all.join(', ')
    return different(`${name} of the ${side}`, value, joined)
  })
}

function different(
  what: string,
  expected: string | number | null | undefined,
  seen: string | number | null,
): readonly Found[] {
  return expected === undefined || expected === seen ? [] : [{ what, expected, seen }]
}
