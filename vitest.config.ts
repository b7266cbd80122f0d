import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config'
import { filesByNeed, hasSmokeTests, slowFiles, type SlowGroup } from './test/groups.ts'
import { createReporters } from './test/runner/reporters.ts'

// Worker threads and child processes inherit this cache. Without it, each strips the types of every file again.
process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, '.vitest/compiled')
// A gateway worker reserves megabytes of shared memory that tests hardly touch. Once glibc has raised its mmap threshold by
// itself, it writes zeros to all of it, and a process that has started hundreds of workers holds gigabytes.
process.env['GLIBC_TUNABLES'] =
  `glibc.malloc.mmap_threshold=${2 ** 20}:glibc.malloc.trim_threshold=${2 ** 28}`

/** The cores are busy, so helper threads only add to the cost of garbage collection. Most other options would invalidate code caches. */
const V8_OPTIONS = ['--single-threaded-gc', '--no-memory-reducer']

const CORES = Math.min(availableParallelism(), 6)
const IS_SMOKE_RUN = process.argv.includes('--tagsFilter=smoke')

type Options = NonNullable<TestProjectInlineConfiguration['test']>

function project(name: string, include: string[], options: Options = {}) {
  const test: Options = {
    name,
    include,
    setupFiles: 'test/setup.ts',
    execArgv: V8_OPTIONS,
    tags: [{ name: 'smoke', description: 'The part of a slow group that CI runs.' }],
    // Node runs the sources itself, as in production. Vite's module runner takes twice the processor time.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // Most tests spend a part of their time waiting, but each further process has to load and optimize the same code.
    maxWorkers: Math.ceil(1.5 * CORES),
    // These only end tests that hang. They must not expire on a busy machine.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 60_000, interval: 25 } },
    ...options,
  }
  return { test }
}

/** Slow groups run after the others, in the order of `turn`. */
function slowProject(group: SlowGroup, turn: number, maxWorkers: number) {
  const include = slowFiles(group).filter((file) => !IS_SMOKE_RUN || hasSmokeTests(file))
  return project(`slow:${group}`, include, {
    maxWorkers,
    sequence: { groupOrder: turn },
    testTimeout: 300_000,
    hookTimeout: 600_000,
  })
}

const files = filesByNeed()

export default defineConfig({
  test: {
    globalSetup: ['test/conformance/openapi-setup.ts', 'test/kit/bundle.ts'],
    reporters: createReporters(),
    // Vitest would print performance hints after the totals.
    experimental: { diagnostics: false },
    projects: [
      // Files share their processes: loading the modules again would take longer than most of the tests.
      project('integration', files.integration, { isolate: false }),
      // The plugins of a process are fixed, so these files have their own processes.
      project('test-plugins', files['test-plugins'], { isolate: false }),
      project('isolated', files.isolated),
      project('unit', files.unit, { isolate: false }),
      slowProject('browser', 1, CORES),
      slowProject('machines', 1, CORES),
      slowProject('processes', 1, CORES),
      slowProject('real', 1, CORES),
      slowProject('simulation', 1, CORES),
      // One file at a time: its nodes must suffer from the injected faults, not from other tests.
      slowProject('chaos', 2, 1),
      // One file at a time: they all write into dist/.
      slowProject('packages', 3, 1),
      // Alone: it writes into dist/ too, and its pods need the whole machine.
      slowProject('conformance', 4, 1),
    ],
  },
})
