// node bin/install.js [--runtime]: installs the dependencies that are missing or out of date, and then runs deploy/prepare.ts.
// With --runtime, as before `npm start`, it omits the tools for development. Plain JavaScript, because it runs on the machine's own Node.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { basename, delimiter, dirname, join, resolve } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { isDeepStrictEqual, promisify } from 'node:util'

/** The development dependencies that a checkout needs to run: Node, and what the console is built with. Packages contain their results. */
const RUNTIME_TOOLS =
  /^(node|vite|preact|lucide-preact|uplot|minisearch|highlight\.js|codemirror|@codemirror\/.*|@lezer\/.*|@dagrejs\/dagre)$/
/** npm's record of what it has installed. It is written last, so it does not list the packages of an interrupted installation. */
const RECORD = 'node_modules/.package-lock.json'
const PID_FILE = 'dist/install.pid'
const PROGRESS_INTERVAL_MS = 2_000

// npm runs scripts in the folder of package.json.
const manifest = readJson('package.json')
const lockfile = readJson('package-lock.json')
const { '': root, ...locked } = lockfile.packages
/** Only prebuilt files of these packages are used, so their own dependencies, of hundreds of megabytes, are not installed. */
const prebuilt = Object.keys(manifest.prebuiltDependencies ?? {}).map(
  (name) => `node_modules/${name}`,
)
const pinnedNode = resolve(
  `node_modules/node/bin/node${process.platform === 'win32' ? '.exe' : ''}`,
)

try {
  if (!isDeepStrictEqual(dependenciesOf(root), dependenciesOf(manifest)))
    throw new Error(
      'package.json differs from package-lock.json. "npm install" updates the lockfile.',
    )
  await waitForOthers()
  await installMissing()
  await run(pinnedNode, ['deploy/bundle/manifest.js', 'checkout'])
  await run(pinnedNode, ['deploy/prepare.ts'])
} catch (error) {
  console.error(`The checkout is not ready: ${error.message}`)
  console.error('Fix the error above, then run the same command again.')
  process.exitCode = 1
}

/** `npm start` and `npm test` may be typed at the same time, in two shells. */
async function waitForOthers() {
  fs.mkdirSync('dist', { recursive: true })
  for (let attempt = 0; ; attempt++) {
    try {
      fs.writeFileSync(PID_FILE, String(process.pid), { flag: 'wx' })
      process.on('exit', () => fs.rmSync(PID_FILE, { force: true }))
      return
    } catch (error) {
      if (error.code !== 'EEXIST') throw error
    }
    if (!isOtherRunning()) fs.rmSync(PID_FILE, { force: true })
    else await delay(200)
    if (attempt === 25)
      console.error(`Waiting for another installation. If none is running, delete ${PID_FILE}.`)
  }
}

function isOtherRunning() {
  try {
    const pid = Number(fs.readFileSync(PID_FILE, 'utf8'))
    // In a new container, this process may have the id of the one that was killed.
    return pid !== 0 && pid !== process.pid && process.kill(pid, 0)
  } catch {
    return false
  }
}

async function installMissing() {
  // A checkout that has the tools keeps them.
  const needsTools = process.argv[2] !== '--runtime' || fs.existsSync('node_modules/vitest')
  const runtime = listRuntimePackages()
  const reason = findOutdated() ?? findMissing(runtime)
  if (reason !== null) {
    console.error(`Installing what Raftway needs to run, because ${reason}.`)
    await installRuntime(runtime)
  }
  if (needsTools && findMissing(locked) !== null) {
    console.error('Installing the tools for tests and development. This takes about a minute.')
    // Unlike `npm ci`, this keeps the installed packages, which a running cluster may be using.
    await npm(pinnedNode, ['install', '--no-save'])
  }
}

/** Returns the entries of the lockfile that running needs, by path. */
function listRuntimePackages() {
  const libraries = { ...manifest.dependencies, ...manifest.optionalDependencies }
  const paths = new Set(
    Object.keys(dependenciesOf(manifest))
      .filter((name) => RUNTIME_TOOLS.test(name) || name in libraries)
      .map((name) => `node_modules/${name}`),
  )
  for (const path of paths) {
    const { peerDependencies = {}, peerDependenciesMeta = {} } = locked[path]
    const peers = Object.keys(peerDependencies).filter(
      (name) => !peerDependenciesMeta[name]?.optional,
    )
    for (const name of [...Object.keys(dependenciesOf(locked[path])), ...peers])
      paths.add(findPackage(path, name))
    paths.delete(null)
  }
  const packages = Object.fromEntries([...paths].map((path) => [path, locked[path]]))
  for (const path of prebuilt) packages[path] = { ...locked[path], dependencies: {} }
  return packages
}

/** Returns the path of the package that Node finds from the package at `from`. Null: the lockfile omits this optional one. */
function findPackage(from, name) {
  const path = `${from}/node_modules/${name}`.replace(/^\//, '')
  if (path in locked) return path
  return from === ''
    ? null
    : findPackage(from.replace(/\/?node_modules\/(@[^/]+\/)?[^/]+$/, ''), name)
}

/** Returns why the installed packages differ from the lockfile, or null. */
function findOutdated() {
  if (!fs.existsSync(RECORD) || !fs.existsSync(pinnedNode)) return 'it is missing'
  for (const [path, { version }] of Object.entries(locked)) {
    const file = join(path, 'package.json')
    if (fs.existsSync(file) && readJson(file).version !== version)
      return `${nameOf(path)} is not at version ${version}`
  }
  return null
}

/** Returns which of these packages is missing, or null. */
function findMissing(packages) {
  const recorded = readJson(RECORD).packages
  const missing = Object.keys(packages).find(
    (path) => isForThisMachine(path) && !(path in recorded && fs.existsSync(path)),
  )
  return missing === undefined ? null : `${nameOf(missing)} is missing`
}

/** Of the optional packages, those that package.json lists and the native ones for this machine are needed. */
function isForThisMachine(path) {
  const { optional, os, cpu } = locked[path]
  if (optional !== true || nameOf(path) in manifest.optionalDependencies) return true
  // The pinned Node does not run on musl.
  return os?.includes(process.platform) && cpu?.includes(process.arch) && !path.includes('musl')
}

/** Replaces `node_modules` with these packages. npm unpacks on one core, so a second npm installs the two largest ones. */
async function installRuntime(packages) {
  const folder = resolve('dist/install')
  fs.rmSync(folder, { recursive: true, force: true })
  const isLarge = ([path]) => prebuilt.includes(path) || /^node(-bin-setup)?$/.test(nameOf(path))
  const all = Object.entries(packages)
  const parts = [all.filter(isLarge), all.filter((entry) => !isLarge(entry))]
  const ends = await Promise.allSettled(
    parts.map((part, at) => installPart(join(folder, String(at)), Object.fromEntries(part))),
  )
  for (const end of ends) if (end.status === 'rejected') throw end.reason
  const records = parts.map((_, at) => readJson(join(folder, String(at), RECORD)))
  fs.rmSync('node_modules', { recursive: true, force: true })
  fs.mkdirSync('node_modules/.bin', { recursive: true })
  for (const part of fs.readdirSync(folder)) {
    for (const target of ['node_modules/.bin', 'node_modules']) {
      const source = join(folder, part, target)
      for (const name of fs.readdirSync(source).filter((each) => !each.startsWith('.')))
        fs.renameSync(join(source, name), join(target, name))
    }
  }
  const recorded = Object.assign({}, ...records.map((record) => record.packages))
  fs.writeFileSync(RECORD, JSON.stringify({ ...records[0], packages: recorded }))
  fs.rmSync(folder, { recursive: true })
}

/** npm cannot install a part of a project, so it runs in a new folder whose lockfile has only these packages. */
async function installPart(folder, packages) {
  const dependencies = Object.fromEntries(
    Object.entries(dependenciesOf(manifest)).filter(([name]) => `node_modules/${name}` in packages),
  )
  const registry = await findRegistry()
  const entries = Object.entries(packages).map(([path, entry]) => {
    const name = entry.name ?? nameOf(path)
    // Without this address, npm first downloads the list of all versions of the package, which takes longer than the package itself.
    const resolved = registry && `${registry}/${name}/-/${basename(name)}-${entry.version}.tgz`
    // The packages will run on the pinned Node. With `engines`, npm on an older one would warn, and silently omit the optional ones.
    return [path, { ...entry, resolved, engines: undefined }]
  })
  const files = {
    'package.json': { name: manifest.name, allowScripts: manifest.allowScripts, dependencies },
    'package-lock.json': {
      ...lockfile,
      packages: { '': { dependencies }, ...Object.fromEntries(entries) },
    },
  }
  fs.mkdirSync(folder, { recursive: true })
  for (const [name, json] of Object.entries(files))
    fs.writeFileSync(join(folder, name), JSON.stringify(json))
  fs.copyFileSync('.npmrc', join(folder, '.npmrc'))
  await npm(process.execPath, ['ci', '--prefix', folder])
}

/** Returns the URL of npm's registry. Undefined: npm does not reveal it, because it may contain a credential. */
function findRegistry() {
  return promisify(execFile)(process.execPath, [npmProgram(), 'config', 'get', 'registry']).then(
    ({ stdout }) => stdout.trim().replace(/\/$/, ''),
    () => undefined,
  )
}

/** Runs npm on `node`. Without a terminal npm shows no progress, so this prints a row of dots. */
async function npm(node, args) {
  const report = () => process.stderr.write('.')
  const timer = process.stderr.isTTY ? undefined : setInterval(report, PROGRESS_INTERVAL_MS)
  try {
    const PATH = `${dirname(node)}${delimiter}${process.env.PATH}`
    const options = ['--include=dev', '--include=optional', '--prefer-offline', '--loglevel=warn']
    // `npm pack --dry-run` would pass its option on.
    await run(node, [npmProgram(), ...args, ...options, '--no-dry-run'], { PATH })
  } finally {
    clearInterval(timer)
  }
}

function npmProgram() {
  const program = process.env.npm_execpath
  if (program === undefined) throw new Error('this script needs npm. Run "npm run setup".')
  return program
}

/** Runs a script on `node`. Its output goes to stderr, because stdout belongs to the command that follows. */
async function run(node, args, env = {}) {
  const child = spawn(node, args, { stdio: ['ignore', 2, 2], env: { ...process.env, ...env } })
  const [code, signal] = await once(child, 'exit')
  if (code !== 0)
    throw new Error(`"${args.join(' ')}" ended with ${signal ?? `exit code ${code}`}.`)
}

function dependenciesOf({ dependencies, devDependencies, optionalDependencies }) {
  return { ...dependencies, ...devDependencies, ...optionalDependencies }
}

function nameOf(path) {
  return path.replace(/^.*node_modules\//, '')
}

function readJson(file) {
  return JSON.parse(fs.readFileSync(file, 'utf8'))
}
