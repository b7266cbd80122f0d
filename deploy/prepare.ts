// Builds what a checkout needs and git does not contain, unless it is current. `npm ci` and bin/install.js run this.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { hashSources, PROGRAM_SOURCES } from './bundle/sources.ts'

const ROOT = join(import.meta.dirname, '..')

const BUILDS = [
  {
    name: 'console',
    title: 'the web console',
    script: 'extensions/console/build.ts',
    sources: ['bin', 'extensions', 'plugins', 'sdk', 'shared', 'package-lock.json'],
    outputs: ['dist/console/index.html'],
  },
  {
    name: 'types',
    title: 'the types of raftway/client and raftway/config',
    script: 'docs/generator/sdk-types.ts',
    sources: [...PROGRAM_SOURCES, 'docs/generator'],
    outputs: ['sdk/client/generated', 'sdk/config/generated'],
  },
]

linkCommand()
// The console is optional, so its script may be missing.
await Promise.all(BUILDS.filter(({ script }) => existsSync(join(ROOT, script))).map(update))

/**
 * Lets `npx raftway` find the command. If package.json had `bin`, npx would read every installed package and install the checkout into
 * its cache for each command, which doubles its time. So only `npm pack` adds `bin`.
 */
function linkCommand(): void {
  const link = join(ROOT, 'node_modules/.bin/raftway')
  if (existsSync(link)) return
  if (process.platform !== 'win32') return symlinkSync('../../bin/raftway.js', link)
  // npx looks for the first file, and the shell runs the second.
  writeFileSync(link, '')
  writeFileSync(`${link}.cmd`, '@node "%~dp0..\\..\\bin\\raftway.js" %*\r\n')
}

async function update(build: (typeof BUILDS)[number]): Promise<void> {
  const hash = hashSources(ROOT, build.sources)
  const hashFile = join(ROOT, `dist/${build.name}.hash`)
  const exists = [hashFile, ...build.outputs.map((path) => join(ROOT, path))].every(existsSync)
  if (exists && readFileSync(hashFile, 'utf8') === hash) return
  console.error(`Building ${build.title}`)
  mkdirSync(join(ROOT, 'dist'), { recursive: true })
  rmSync(hashFile, { force: true })
  const child = spawn(process.execPath, [build.script], { cwd: ROOT, stdio: ['ignore', 2, 2] })
  await once(child, 'exit')
  if (child.exitCode === 0) writeFileSync(hashFile, hash)
  else process.exitCode = 1
}
