// Vitest runs this before each test file.
import { readFileSync } from 'node:fs'
import { flushCompileCache, setSourceMapsSupport } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, expect, vi } from 'vitest'
import '#bin/modules.ts'
import { startFromBundle } from '#shared/registry/entry-file.ts'
import { removeTemporaryFolders } from './kit/folders.ts'
import { importsTestPlugins } from './runner/groups.ts'
import './seed.ts'

// Node would save the compiled imports only at an orderly exit, which is too late for the other processes.
beforeAll(() => flushCompileCache())

// Hooks run in reverse order, so this one is the last.
afterAll(() => {
  vi.useRealTimers()
  removeTemporaryFolders()
})

// Node strips types without moving the code, so only libraries have source maps. Reading them slows down every import.
setSourceMapsSupport(false)

const { TEST_BUNDLE } = process.env
if (TEST_BUNDLE !== undefined) startFromBundle(pathToFileURL(`${TEST_BUNDLE}/`))

// Commands that tests start must not find the developer's contexts. This folder does not exist.
process.env['RAFTWAY_CONFIG_DIR'] = join(import.meta.dirname, 'no-contexts')
delete process.env['RAFTWAY_CONTEXT']

// runner/config.ts sets this for the tests' own processes. Nodes and gateways must allocate as they do in production.
delete process.env['GLIBC_TUNABLES']

// No plugin can be added once the schemas are loaded.
if (importsTestPlugins(readFileSync(expect.getState().testPath ?? '', 'utf8')))
  await import('./kit/test-plugins.ts')
await import('./kit/loaded.ts')
