import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import type { TestProjectInlineConfiguration, ViteUserConfig } from 'vitest/config'
import { SLOW_GROUPS, type Group, type TestFile } from './groups.ts'
import { createReporters } from './reporters.ts'

// Worker threads and child processes inherit this cache. Without it, each strips the types of every file again.
process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, '../../.vitest/compiled')
// A gateway worker reserves megabytes of shared memory that tests hardly touch. Once glibc has raised its mmap threshold by
// itself, it writes zeros to all of it, and a process that has started hundreds of workers holds gigabytes.
process.env['GLIBC_TUNABLES'] =
  `glibc.malloc.mmap_threshold=${2 ** 20}:glibc.malloc.trim_threshold=${2 ** 28}`

/** The cores are busy, so helper threads only add to the cost of garbage collection. Most other options would invalidate code caches. */
const V8_OPTIONS = ['--single-threaded-gc', '--no-memory-reducer']

const CORES = Math.min(availableParallelism(), 6)

const TAGS = {
  ...SLOW_GROUPS,
  isolated: 'Needs a process of its own, because it changes or measures the whole process.',
  smoke: 'The part of a long group that CI runs.',
}

type Options = NonNullable<TestProjectInlineConfiguration['test']>

/** Returns the configuration with which Vitest runs these files. */
export function createConfig(files: readonly TestFile[]): ViteUserConfig {
  const usual = files.filter(({ group }) => group === 'quick' || group === 'slow')
  const sharing = usual.filter(({ isIsolated }) => !isIsolated)
  /** These groups run after the others, in the order of `turn`. Each file has its own process. */
  const longProject = (name: Group, turn: number, maxWorkers: number) =>
    project(
      name,
      files.filter(({ group }) => group === name),
      {
        maxWorkers,
        sequence: { groupOrder: turn },
        testTimeout: 300_000,
        hookTimeout: 600_000,
      },
    )
  return {
    test: {
      globalSetup: ['test/conformance/openapi-setup.ts', 'test/kit/bundle.ts'],
      reporters: createReporters(),
      // Vitest would print performance hints after the totals.
      experimental: { diagnostics: false },
      projects: [
        // Files share their processes: loading the modules again would take longer than most of the tests.
        project(
          'default',
          sharing.filter((file) => !file.hasTestPlugins),
          { isolate: false },
        ),
        // The plugins of a process are fixed, so these files have their own processes.
        project(
          'test-plugins',
          sharing.filter((file) => file.hasTestPlugins),
          { isolate: false },
        ),
        project(
          'isolated',
          usual.filter(({ isIsolated }) => isIsolated),
        ),
        longProject('browser', 1, CORES),
        longProject('machines', 1, CORES),
        longProject('outages', 1, CORES),
        longProject('processes', 1, CORES),
        longProject('real', 1, CORES),
        longProject('simulation', 1, CORES),
        // One file at a time: its nodes must suffer from the injected faults, not from other tests.
        longProject('chaos', 2, 1),
        // One file at a time: they all write into dist/.
        longProject('packages', 3, 1),
        // Alone: it writes into dist/ too, and its pods need the whole machine.
        longProject('conformance', 4, 1),
      ].filter(({ test }) => test.include?.length !== 0),
    },
  }
}

function project(name: string, files: readonly TestFile[], options: Options = {}) {
  const test: Options = {
    name,
    include: files.map(({ path }) => path),
    setupFiles: 'test/setup.ts',
    execArgv: V8_OPTIONS,
    tags: Object.entries(TAGS).map(([name, description]) => ({ name, description })),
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
