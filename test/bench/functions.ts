// How many functions of Raftway one plain GET runs: those that V8's precise coverage counts at least 950 times over 1,000 GETs on one
// connection. `BENCH_LIST=1` also lists them.
import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { eventually } from '../kit/until.ts'
import { temporaryFolder } from '../kit/folders.ts'
import type { CalledFunction } from './gateway/coverage-child.ts'
import { printFigure } from './figures.ts'
import { BareTarget, BenchGateway, load } from './gateway/load.ts'

const REQUESTS = 1_000
const CALLS_MIN = 950

export async function run(): Promise<void> {
  const dir = temporaryFolder()
  const file = join(dir, 'coverage.json')
  const target = await BareTarget.open()
  const child = join(import.meta.dirname, 'gateway/coverage-child.ts')
  const env = { NODE_OPTIONS: `--import=${child}`, BENCH_COVERAGE: file }
  const gateway = await BenchGateway.open(target.url, [], env)
  try {
    await load(gateway.port, 5 * REQUESTS, 1)
    await countCalls(gateway, file)
    await load(gateway.port, REQUESTS, 1)
    const called = (await countCalls(gateway, file)).filter(({ count }) => count >= CALLS_MIN)
    const files = new Set(called.map(({ path }) => path)).size
    printFigure({ bench: 'functions of one plain GET', functions: called.length, files })
    if (process.env['BENCH_LIST'] !== undefined) {
      for (const { path, name, count } of called) console.log(`${count} ${path} ${name}`)
    }
  } finally {
    await gateway.close()
    target.close()
    await rm(dir, { recursive: true })
  }
}

/** Returns the functions that the worker has called since the previous call. */
async function countCalls(gateway: BenchGateway, file: string): Promise<readonly CalledFunction[]> {
  gateway.signal('SIGUSR2')
  const text = await eventually('the worker has counted', () =>
    readFile(file, 'utf8').catch(() => null),
  )
  await rm(file)
  return JSON.parse(text) as readonly CalledFunction[]
}
