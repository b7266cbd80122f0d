#!/usr/bin/env node
// Plain JavaScript that old versions of Node can read. It only finds a recent enough Node, and the program.
// A checkout runs its TypeScript directly. The package from `npm pack` has only the bundle.
import { spawn } from 'node:child_process'
import { existsSync, lstatSync, mkdirSync, readFileSync } from 'node:fs'
import * as nodeModule from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'

const root = dirname(dirname(fileURLToPath(import.meta.url)))
const source = join(root, 'bin', 'main.ts')
const program = existsSync(source) ? source : join(root, 'dist', 'raftway', 'main.js')

if (isNewEnough(process.versions.node)) {
  // Compiled code is cached between starts. A gateway in a checkout then starts sooner and takes 35 MB less.
  const cache = compileCache()
  if (cache !== null) nodeModule.enableCompileCache(cache)
  await import(pathToFileURL(program).href)
} else {
  const pinned = pinnedNode()
  if (pinned === null) refuse()
  else runWith(pinned)
}

function isNewEnough(version) {
  const [major, minor] = version.split('.').map(Number)
  return major > 24 || (major === 24 && minor >= 12)
}

/**
 * Returns the directory for compiled code, or null. Node runs whatever it finds there. Node's default directory is not
 * safe, because any user of the machine could create it first and fill it.
 */
function compileCache() {
  // The bundle has its own cache.
  if (program !== source) return null
  const uid = process.getuid?.() ?? null
  const path = join(tmpdir(), uid === null ? 'raftway-compiled' : `raftway-compiled-${uid}`)
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 })
    const found = lstatSync(path)
    const isOwn = uid === null || (found.uid === uid && (found.mode & 0o077) === 0)
    return found.isDirectory() && isOwn ? path : null
  } catch {
    return null
  }
}

/** Returns the Node that npm installed beside this package, or null. */
function pinnedNode() {
  try {
    const manifest = nodeModule.createRequire(import.meta.url).resolve('node/package.json')
    const name = process.platform === 'win32' ? 'node.exe' : 'node'
    const path = join(dirname(manifest), 'bin', name)
    return existsSync(path) ? path : null
  } catch {
    return null
  }
}

function refuse() {
  const { engines } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  console.error(
    `raftway needs Node ${engines.node}; this is ${process.version} (${process.execPath}).\n` +
      'Install a newer Node, or run "npm run setup" in the checkout, which brings one along.',
  )
  process.exitCode = 1
}

/**
 * Runs the program in `node` and exits as it does. Signals are passed on. The IPC channel tells the program if this
 * process is killed, so killing either one ends both.
 */
function runWith(node) {
  // Old versions of Node have no enableCompileCache().
  const cache = compileCache()
  const compiled = cache === null ? {} : { NODE_COMPILE_CACHE: cache }
  // With two memory arenas, the threads of a node take 10 MB less.
  const memory = process.argv[2] === 'server' ? { MALLOC_ARENA_MAX: '2' } : {}
  const child = spawn(node, [program, ...process.argv.slice(2)], {
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    env: { ...compiled, ...memory, ...process.env, RAFTWAY_PARENT: 'ipc' },
  })
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT']) {
    process.on(signal, () => child.kill(signal))
  }
  child.on('error', (error) => {
    console.error(`raftway cannot start ${node}: ${error.message}`)
    process.exit(1)
  })
  child.on('exit', (code, signal) => {
    if (signal === null) process.exit(code ?? 1)
    process.removeAllListeners(signal)
    process.kill(process.pid, signal)
  })
}
