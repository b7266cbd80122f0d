// Creates load with Debian's programs on the second core: wrk for HTTP/1.1, h2load for HTTP/2.
import { execFile } from 'node:child_process'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { percentile } from '../figures.ts'
import { temporaryFolder } from '../../kit/folders.ts'

const run = promisify(execFile)

/** The requests for a server. */
export type Load = {
  readonly connections: number
  readonly protocol: 'http' | 'https' | 'h2'
  /** Requested in turn. */
  readonly paths: readonly string[]
  /** Posted with each request. Empty for GET. */
  readonly body: string
  /** Whether each request uses a new connection, with a new handshake. */
  readonly isFresh: boolean
  /** Over HTTP/2, a response without this many bytes counts as failed. gRPC reports errors with status 200. */
  readonly responseBytes?: number
  /** Sent with each request. */
  readonly headers?: Readonly<Record<string, string>>
  /** A header whose value ends with a random number below `count`, drawn for each request. */
  readonly numbered?: { readonly name: string; readonly value: string; readonly count: number }
  /** A header whose value is a random line of a file, drawn for each request. */
  readonly listed?: { readonly name: string; readonly file: string }
  /** Concurrent streams on one HTTP/2 connection. Default 10. */
  readonly streams?: number
}

/** The result of a load. Latencies are those of completed requests, from the moment of sending. */
export type Answered = {
  readonly requests: number
  readonly failures: number
  readonly perSecond: number
  readonly p50Us: number
  readonly p99Us: number
}

/** As fast as possible, or a fixed rate at random moments. */
export type Pace = { readonly type: 'full' } | { readonly type: 'rate'; readonly perSecond: number }

/** The address of a server, and the program and duration of the load. */
export type Door = { readonly port: number; readonly program: string; readonly seconds: number }

/** Puts load on a server for some seconds. */
export function apply(load: Load, pace: Pace, door: Door): Promise<Answered> {
  return load.protocol === 'h2' ? byH2load(load, pace, door) : byWrk(load, pace, door)
}

async function byWrk(load: Load, pace: Pace, { port, program, seconds }: Door): Promise<Answered> {
  return inDirectory(async (dir) => {
    const script = join(dir, 'load.lua')
    await writeFile(join(dir, 'body'), load.body)
    await writeFile(script, wrkScript(load, pace, join(dir, 'body')))
    const url = `${load.protocol}://127.0.0.1:${port}`
    // By default, wrk counts a response that takes 2 s as a failure, which a saturated API can reach.
    const args = ['-c', '1', program, '-t', '1', '-c', String(load.connections), '--timeout', '30s']
    const { stdout } = await run('taskset', [...args, '-d', `${seconds}s`, '-s', script, url])
    const line = /^\{.*\}$/m.exec(stdout)?.[0] ?? '{}'
    return JSON.parse(line) as Answered
  })
}

/**
 * wrk sends the next request after each response. Random pauses on all connections together approximate the wanted
 * rate, at independent moments.
 */
function wrkScript(load: Load, pace: Pace, bodyFile: string): string {
  const { paths, body, isFresh, connections, headers = {}, numbered, listed } = load
  const lines = [`wrk.body = ${body === '' ? 'nil' : `io.open("${bodyFile}"):read("*a")`}`]
  lines.push(`wrk.method = "${body === '' ? 'GET' : 'POST'}"`)
  for (const [name, value] of Object.entries(headers)) {
    lines.push(`wrk.headers["${name}"] = "${value}"`)
  }
  if (isFresh) lines.push('wrk.headers["Connection"] = "close"')
  lines.push(`local paths = {${paths.map((path) => `"${path}"`).join(',')}}`)
  lines.push('local requests, at = {}, 0')
  lines.push(
    'function init() for i, p in ipairs(paths) do requests[i] = wrk.format(nil, p) end end',
  )
  if (listed !== undefined) {
    lines.push(`local values = {}
for line in io.lines("${listed.file}") do values[#values + 1] = line end
math.randomseed(${Date.now() % 1e9})
function request()
  wrk.headers["${listed.name}"] = values[math.random(#values)]
  return wrk.format(nil, paths[1])
end`)
  } else if (numbered === undefined) {
    lines.push('function request() at = at % #requests + 1; return requests[at] end')
  } else {
    const { name, value, count } = numbered
    // Otherwise every run would draw the same numbers.
    lines.push(`math.randomseed(${Date.now() % 1e9})
function request()
  at = at % #paths + 1
  wrk.headers["${name}"] = string.format("${value}%d", math.random(0, ${count - 1}))
  return wrk.format(nil, paths[at])
end`)
  }
  if (pace.type === 'rate') {
    const pauseMs = pauseOf(connections, pace.perSecond)
    lines.push(`function delay()
  local ms = -${pauseMs} * math.log(1 - math.random())
  local whole = math.floor(ms)
  return math.random() < ms - whole and whole + 1 or whole
end`)
  }
  lines.push(`function done(all, times)
  local e = all.errors
  print(string.format('{"requests":%d,"failures":%d,"perSecond":%f,"p50Us":%d,"p99Us":%d}', all.requests,
    e.connect + e.read + e.write + e.status + e.timeout, all.requests / all.duration * 1e6,
    times:percentile(50), times:percentile(99)))
end`)
  return lines.join('\n')
}

/** Pause between a response and the next request of a connection. It estimates the latency at half load. */
function pauseOf(connections: number, perSecond: number): number {
  return ((connections - 0.75) / perSecond) * 1_000
}

async function byH2load(
  load: Load,
  pace: Pace,
  { port, program, seconds }: Door,
): Promise<Answered> {
  return inDirectory(async (dir) => {
    const { connections, body, paths, headers = {}, responseBytes } = load
    const log = join(dir, 'log')
    const urls = join(dir, 'urls')
    await writeFile(urls, paths.map((path) => `https://127.0.0.1:${port}${path}\n`).join(''))
    const args = ['-c', '1', program, '-c', String(connections), '-m', String(load.streams ?? 10)]
    args.push('-D', `${seconds}s`, '--log-file', log, '-i', urls, '--npn-list', 'h2')
    if (body !== '') {
      await writeFile(join(dir, 'body'), body)
      args.push('-d', join(dir, 'body'))
    }
    for (const [name, value] of Object.entries(headers)) args.push('-H', `${name}: ${value}`)
    if (pace.type === 'rate') args.push('--rps', String(pace.perSecond / connections))
    // On an overloaded machine, h2load never stops a connection that opens after the time is over.
    const { stdout } = await run('taskset', args, { timeout: (seconds + 30) * 1_000 })
    const dataBytes = Number(/\((\d+)\) data/.exec(stdout)?.[1])
    const rows = (await readFile(log, 'utf8')).split('\n').filter((row) => row !== '')
    const answers = rows.map((row) => row.split('\t').map(Number))
    const times = answers.map(([, , us = Number.NaN]) => us)
    const empty = responseBytes === undefined ? 0 : answers.length - dataBytes / responseBytes
    return {
      requests: answers.length,
      failures: Math.max(empty, answers.filter(([, status]) => status !== 200).length),
      perSecond: answers.length / seconds,
      p50Us: percentile(times, 0.5),
      p99Us: percentile(times, 0.99),
    }
  })
}

async function inDirectory<T>(work: (dir: string) => Promise<T>): Promise<T> {
  const dir = temporaryFolder()
  try {
    return await work(dir)
  } finally {
    await rm(dir, { recursive: true })
  }
}
