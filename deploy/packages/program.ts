import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { cp, mkdir, readdir, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ARCHITECTURES, type Architecture, type Build } from './architectures.ts'
import { collectLicences } from './licences.ts'
import { run, showStep } from './run.ts'

/** The checkout. */
export const ROOT = join(import.meta.dirname, '../..')

/** What the package tool needs of package.json. */
type Manifest = {
  readonly version: string
  readonly exports: object
  readonly dependencies: Readonly<Record<string, string>>
  readonly devDependencies: { readonly node: string }
  readonly optionalDependencies: Readonly<Record<string, string>>
}

/** package.json of the checkout. */
export const MANIFEST = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as Manifest

/** The libraries that are not in the bundle: they are optional, have native code or WebAssembly files, or load with `require`. */
export const INSTALLED = [
  'level',
  'quickjs-wasi',
  '@bufbuild/protobuf',
  'string-width',
  ...Object.keys(MANIFEST.optionalDependencies),
]

/** The installation directory. */
const PROGRAM_DIR = 'usr/lib/raftway'
export const DOC_DIR = 'usr/share/doc/raftway'

/** Documentation that nodes serve. DOC_DIR only links to it, because systems may omit that folder (Debian Policy 12.3). */
const SERVED = ['CHANGELOG.md', 'SECURITY.md', 'deploy', 'docs', 'examples']

/** Files that only development needs. Libraries bring types, source maps, tests, and C++ to compile. */
const DEVELOPMENT =
  /\.([mc]?ts|map|markdown|cc|cpp|c|h|gypi?|tsbuildinfo)$|\/(tests?|__tests__)\/|[./](test|spec)\.js$/

/**
 * Writes the program into `tree`, with its own Node and production dependencies, all for the given architecture. The
 * rest of the npm package goes to the documentation, with the licences of everything inside.
 */
export async function writeProgram(build: Build, tree: string): Promise<void> {
  const program = join(tree, PROGRAM_DIR)
  const docs = join(tree, DOC_DIR)
  await mkdir(program, { recursive: true })
  showStep('Bundling the program')
  await unpack(await pack(['.'], build.work, ROOT), program)
  showStep(`Installing its dependencies for ${build.architecture}`)
  await installModules(program, build.architecture)
  showStep(`Adding Node ${MANIFEST.devDependencies.node} and the licenses`)
  const nodeLicence = await addNode(program, build)
  await mkdir(docs, { recursive: true })
  const kept = ['bin', 'dist', 'node_modules', 'package.json']
  for (const name of await readdir(program)) {
    if (SERVED.includes(name)) await symlink(`../../../lib/raftway/${name}`, join(docs, name))
    else if (!kept.includes(name)) await rename(join(program, name), join(docs, name))
  }
  const bundled = await readFile(join(program, 'dist/raftway/LICENSES'), 'utf8')
  const thirds = `${nodeLicence}\n${bundled}\n${await collectLicences(join(program, 'node_modules'))}`
  await writeFile(join(docs, 'THIRD-PARTY-LICENSES'), thirds)
  await removeDevelopment(join(program, 'node_modules'), build.architecture)
  await writeCommand(program)
  await mkdir(join(tree, 'usr/bin'), { recursive: true })
  await symlink('../lib/raftway/bin/raftway', join(tree, 'usr/bin/raftway'))
}

/** Returns the file that `npm pack` writes into `work`. */
async function pack(args: readonly string[], work: string, cwd: string): Promise<string> {
  const out = await run('npm', ['pack', '--silent', '--pack-destination', work, ...args], { cwd })
  return join(work, out.trim().split('\n').at(-1) ?? '')
}

async function unpack(tarball: string, into: string): Promise<void> {
  await run('tar', ['-xzf', tarball, '-C', into, '--strip-components=1', '--no-same-owner'])
}

/**
 * Installs the libraries of INSTALLED, in the versions of package-lock.json. Optional dependencies become required ones: npm would silently leave out those that do
 * not support the Node on which npm itself runs.
 */
async function installModules(program: string, architecture: Architecture): Promise<void> {
  const versions = { ...MANIFEST.dependencies, ...MANIFEST.optionalDependencies }
  const dependencies = Object.fromEntries(INSTALLED.map((name) => [name, versions[name]]))
  // Its `exports` point to the bundle, for the plugins that link to this folder.
  const packed = JSON.parse(await readFile(join(program, 'package.json'), 'utf8')) as Manifest
  const own = {
    ...MANIFEST,
    exports: packed.exports,
    scripts: {},
    devDependencies: {},
    optionalDependencies: {},
    dependencies,
  }
  await writeFile(join(program, 'package.json'), `${JSON.stringify(own, null, 2)}\n`)
  await cp(join(ROOT, 'package-lock.json'), join(program, 'package-lock.json'))
  const platform = ['--os=linux', `--cpu=${ARCHITECTURES[architecture].npm}`, '--libc=glibc']
  const quiet = ['--no-audit', '--no-fund', '--loglevel=error', '--prefer-offline']
  await run('npm', ['install', '--ignore-scripts', '--omit=dev', ...platform, ...quiet], {
    cwd: program,
  })
  await rm(join(program, 'package-lock.json'))
  await rm(join(program, 'node_modules/.package-lock.json'), { force: true })
  await rm(join(program, 'node_modules/.bin'), { recursive: true, force: true })
}

/** Adds the Node that the project pins, and returns its licence. */
async function addNode(program: string, { architecture, work }: Build): Promise<string> {
  const version = MANIFEST.devDependencies.node
  const name = `node-linux-${ARCHITECTURES[architecture].npm}@${version}`
  const folder = join(work, 'node')
  await mkdir(folder)
  await unpack(await pack([name, '--prefer-offline'], work, work), folder)
  await rename(join(folder, 'bin/node'), join(program, 'bin/node'))
  return `Node ${version}\n\n${await readFile(join(folder, 'LICENSE'), 'utf8')}`
}

async function removeDevelopment(modules: string, architecture: Architecture): Promise<void> {
  const prebuilt = `/prebuilds/linux-${ARCHITECTURES[architecture].npm}/`
  for (const entry of await readdir(modules, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name)
    const isForeign = path.includes('/prebuilds/') && !path.includes(prebuilt)
    const isMusl = path.endsWith('.musl.node')
    if (entry.isFile() && (isForeign || isMusl || DEVELOPMENT.test(path.slice(modules.length))))
      await rm(path)
  }
  await run('find', [modules, '-type', 'd', '-empty', '-delete'])
}

/** The command runs on the bundled Node, without a shell. On a machine, it runs the copy of `keep-program.sh`. */
async function writeCommand(program: string): Promise<void> {
  const source = `#!/${PROGRAM_DIR}/bin/node
const kept = '/usr/lib/raftway-versions/current/dist/raftway/main.js'
require(require('node:fs').existsSync(kept) ? kept : '../dist/raftway/main.js')
`
  await writeFile(join(program, 'bin/raftway'), source, { mode: 0o755 })
  // Node starts a CommonJS file faster than an ES module.
  await writeFile(join(program, 'bin/package.json'), '{ "type": "commonjs" }\n')
  await rm(join(program, 'bin/raftway.js'))
}

/** Returns `md5sum` lines for all files of a tree, as packages of Debian have them. */
export async function computeChecksums(tree: string): Promise<string> {
  const entries = await readdir(tree, { recursive: true, withFileTypes: true })
  const paths = entries
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name).slice(tree.length + 1))
  const lines: string[] = []
  for (const path of paths.toSorted()) {
    const sum = createHash('md5')
      .update(await readFile(join(tree, path)))
      .digest('hex')
    lines.push(`${sum}  ${path}\n`)
  }
  return lines.join('')
}
