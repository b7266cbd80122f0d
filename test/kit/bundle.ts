// Tests start processes and threads from a bundle, at a third of the processor time that the sources need.
import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { existsSync, readdirSync, renameSync, rmSync, statSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { TestProject } from 'vitest/node'
import { hashSources, PROGRAM_SOURCES } from '#deploy/bundle/sources.ts'

const ROOT = join(import.meta.dirname, '../..')
/** Everything that the bundle is built from. */
const SOURCES = [...PROGRAM_SOURCES, 'deploy/bundle', 'deploy/packages', 'package.json']
const PREFIX = '.test-bundle-'
/** For fewer files, the build takes longer than it saves. */
const FILES_MIN = 10
/** Until then, another run may still use an outdated bundle. */
const KEEP_MS = 2 * 3_600_000

/**
 * Vitest's global setup. Sets TEST_BUNDLE to the folder of a bundle of the current sources, which it builds if the run is large enough.
 * Otherwise, and with TEST_BUNDLE=off, it removes the variable, and the tests run the sources.
 */
export async function setup({ vitest }: TestProject): Promise<void> {
  const isOff = process.env['TEST_BUNDLE'] === 'off'
  delete process.env['TEST_BUNDLE']
  // In watch mode, the sources change after the setup.
  if (isOff || vitest.config.watch) return
  // The bundle finds the console and the installed libraries from its place in `dist`.
  const inputs = process.execPath + process.version + hashSources(ROOT, SOURCES)
  const folder = join(ROOT, 'dist', PREFIX + hash('sha256', inputs).slice(0, 16))
  if (!existsSync(folder)) {
    if (vitest.state.getPaths().length < FILES_MIN) return
    console.log('Building the bundle that the tests start')
    await build(folder)
  }
  utimesSync(folder, new Date(), new Date())
  process.env['TEST_BUNDLE'] = folder
}

async function build(folder: string): Promise<void> {
  const partial = `${folder}.${process.pid}`
  await promisify(execFile)(process.execPath, [join(ROOT, 'deploy/bundle/main.ts'), partial])
  // Another run may have been faster.
  if (!existsSync(folder)) renameSync(partial, folder)
  for (const name of readdirSync(join(ROOT, 'dist'))) {
    const path = join(ROOT, 'dist', name)
    if (name.startsWith(PREFIX) && statSync(path).mtimeMs < Date.now() - KEEP_MS)
      rmSync(path, { recursive: true, force: true })
  }
}
