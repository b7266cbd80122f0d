// Goal: measure what a gateway costs before its first request. Method: memory of an idle gateway with one worker and one API. Then
// starts from the last-good file of a missing control plane, with as many routes as a large fleet has, until the status port reports
// ready. It builds the bundle first.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { LastGoodFile, type SavedConfig } from '#gateway/config/last-good/last-good-file.ts'
import { ConfigHash } from '#shared/definitions/config-hash.ts'
import { SILENT } from '#shared/base/logger.ts'
import { freePort } from '../free-port.ts'
import { eventually } from '../kit/until.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { percentile, printFigure } from './figures.ts'
import { answersOk, residentMb } from './gateway/observed.ts'

const ROOT = join(import.meta.dirname, '../..')
const RAFTWAY = join(ROOT, 'dist/raftway/bin/raftway')
/** The number of APIs, and of routes in each. */
const CONFIGS = [
  { apis: 1, routesPerApi: 1 },
  { apis: 1_000, routesPerApi: 100 },
  { apis: 100_000, routesPerApi: 1 },
] as const
const REST_MS = 5_000

/** Prints how long a start takes, and the memory of an idle gateway. */
export async function run(): Promise<void> {
  const rounds = Number(process.env['BENCH_ROUNDS'] ?? 5)
  execFileSync(process.execPath, [join(ROOT, 'deploy/bundle/main.ts')])
  for (const { apis, routesPerApi } of CONFIGS) {
    const dir = temporaryFolder()
    try {
      await save(dir, apis, routesPerApi)
      const starts: Started[] = []
      for (let round = 0; round < rounds; round++) starts.push(await startAndRest(dir))
      const times = starts.map(({ readyMs }) => readyMs)
      printFigure({
        bench: 'gateway-start',
        routes: apis * routesPerApi,
        apis,
        'start to ready, ms, p50': percentile(times, 0.5),
        'start to ready, ms, max': Math.max(...times),
        'resident memory when ready, MB': percentile(
          starts.map(({ readyMb }) => readyMb),
          0.5,
        ),
        'resident memory after a rest, MB': percentile(
          starts.map(({ restedMb }) => restedMb),
          0.5,
        ),
      })
    } finally {
      await rm(dir, { recursive: true })
    }
  }
}

/** Writes the last-good file of an earlier gateway. */
async function save(dir: string, apis: number, routesPerApi: number): Promise<void> {
  const hash = new ConfigHash()
  const texts = new Map<string, string>()
  for (let api = 0; api < apis; api++) {
    const routes = Array.from({ length: routesPerApi }, (_, at) => ({ path: `/a${api}/r${at}/` }))
    const spec = { routes, upstream: { targets: [{ url: 'http://127.0.0.1:9' }] } }
    const name = `api-${api}`
    const text = JSON.stringify({ kind: 'Api', name, spec, revision: 1, createdRevision: 1 })
    hash.add(text)
    texts.set(`Api/${name}`, text)
  }
  const [inForce, refused] = [new Map<string, string>(), new Map<string, string>()]
  const config: SavedConfig = { revision: 1, hash: hash.toHex(), texts, inForce, refused }
  await mkdir(dir, { recursive: true })
  const file = new LastGoodFile(dir, SILENT, () => config)
  file.changed(null)
  await file.flush()
}

type Started = { readonly readyMs: number; readonly readyMb: number; readonly restedMb: number }

async function startAndRest(dir: string): Promise<Started> {
  const [status, nobody] = [await freePort(), await freePort()]
  const args = ['gateway', 'start', '--workers', '1', '--log-level', 'error']
  args.push('--http', '127.0.0.1:0', '--status', `127.0.0.1:${status}`, '--data-dir', dir)
  args.push('--control', `http://127.0.0.1:${nobody}`)
  const began = performance.now()
  const child = spawn(RAFTWAY, args, { stdio: ['ignore', 'ignore', 'inherit'] })
  try {
    const isReady = async () => (await answersOk(`http://127.0.0.1:${status}/readyz`)) || null
    await eventually('the gateway is ready', isReady)
    const readyMs = performance.now() - began
    const readyMb = residentMb(child.pid ?? 0)
    await new Promise((resolve) => setTimeout(resolve, REST_MS))
    return { readyMs, readyMb, restedMb: residentMb(child.pid ?? 0) }
  } finally {
    const ended = once(child, 'exit')
    child.kill('SIGKILL')
    await ended
  }
}
