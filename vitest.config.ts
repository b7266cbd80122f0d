import { defineConfig } from 'vitest/config'

// Two cores: two files at a time, in groups one after another, so that what takes a core never meets what waits for a process
// in time. Chaos has both cores to itself: its nodes are to suffer from what it does, not from other tests. So has the take-over of a
// port, which loses what arrives between the last accept and the close: microseconds, unless somebody else has the core just then.
/** Tests that start nodes, gateways or stores. `npm run check` leaves them out: it takes less than two minutes. */
const SERVERS = [
  'test/cli/{cache,client,commands,consumers,credentials,defaults,proxy,tokens,watch-errors}.test.ts',
  'test/cli/import/**/*.test.ts',
  'test/control-plane/*.test.ts',
  'test/control-plane/{analytics,api,cluster,node,storage,tls,transport}/**/*.test.ts',
  'test/gateway/**/*.test.ts',
  'test/plugins/**/*.test.ts',
  'test/shared/http2/fuzz/*.test.ts',
  'test/simulation/*.test.ts',
]
const STORMS = 'test/simulation/storms*'
const COMPOSE = 'test/deploy/compose.test.ts'
/** Needs both cores to build packages, and `dist` for itself. */
const PACKAGES = 'test/deploy/packages/packages.test.ts'

export default defineConfig({
  test: {
    projects: [
      {
        test: {
          name: 'fast',
          include: ['test/**/*.test.ts'],
          exclude: ['test/processes/**', 'test/console/*.test.ts', COMPOSE, PACKAGES, ...SERVERS],
          globalSetup: 'test/conformance/openapi-setup.ts',
          setupFiles: 'test/seed.ts',
          maxWorkers: 2,
          testTimeout: 30_000,
          hookTimeout: 30_000,
          sequence: { groupOrder: 0 },
        },
      },
      {
        test: {
          name: 'servers',
          include: SERVERS,
          exclude: [STORMS],
          globalSetup: 'test/conformance/openapi-setup.ts',
          setupFiles: 'test/seed.ts',
          maxWorkers: 2,
          testTimeout: 30_000,
          hookTimeout: 30_000,
          sequence: { groupOrder: 0 },
        },
      },
      {
        test: {
          name: 'storms',
          include: ['test/simulation/storms*.test.ts'],
          maxWorkers: 2,
          sequence: { groupOrder: 1 },
        },
      },
      {
        test: {
          name: 'processes',
          include: ['test/processes/*.test.ts', COMPOSE],
          exclude: ['test/processes/take-over.test.ts'],
          maxWorkers: 2,
          testTimeout: 120_000,
          hookTimeout: 120_000,
          sequence: { groupOrder: 2 },
        },
      },
      {
        test: {
          name: 'console',
          include: ['test/console/*.test.ts'],
          globalSetup: 'test/console/support/build.ts',
          maxWorkers: 2,
          testTimeout: 60_000,
          hookTimeout: 60_000,
          sequence: { groupOrder: 3 },
        },
      },
      {
        test: {
          name: 'chaos',
          include: ['test/processes/chaos/*.test.ts', 'test/processes/take-over.test.ts'],
          fileParallelism: false,
          testTimeout: 120_000,
          hookTimeout: 120_000,
          sequence: { groupOrder: 4 },
        },
      },
      {
        test: {
          name: 'packages',
          include: [PACKAGES],
          testTimeout: 300_000,
          hookTimeout: 600_000,
          sequence: { groupOrder: 5 },
        },
      },
    ],
  },
})
