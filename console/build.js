// Builds the console into dist/console, unless the build there is current. npm runs this for `npm ci` and for
// `npx raftway`, often while a node serves the files. Plain JavaScript, because it may run on an old Node.
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { brotliCompress, constants, gzip } from 'node:zlib'

/** Everything that the console may import. The lockfile covers the libraries. */
const SOURCES = [
  'bin',
  'console',
  'shared',
  'extensions',
  'sdk/define.ts',
  'gateway/define-plugin.ts',
  'package.json',
  'package-lock.json',
]
/** Holds the hash of the sources from which the other files were built. */
const HASH_FILE = 'sources.sha256'
const MANIFEST = /extensions[\\/][\w-]+[\\/]manifest\.ts$/

const here = dirname(fileURLToPath(import.meta.url))
const root = dirname(here)
const outDir = join(root, 'dist/console')

const hash = hashSources()
const builtHash = await readFile(join(outDir, HASH_FILE), 'utf8').catch(() => null)
if (builtHash !== hash || !existsSync(join(outDir, 'index.html'))) {
  await build().catch((error) => {
    // npx would hide the error, and the command that it runs works without a new console.
    if (process.env.npm_command !== 'exec') throw error
  })
}

function hashSources() {
  const sum = createHash('sha256')
  // Editors keep locks and swap files beside the sources.
  const isSource = (name) => !name.startsWith('.')
  const add = (path) => {
    const file = join(root, path)
    if (statSync(file).isFile()) sum.update(`${path}\0`).update(readFileSync(file))
    else for (const name of readdirSync(file).filter(isSource).sort()) add(`${path}/${name}`)
  }
  SOURCES.forEach(add)
  return sum.digest('hex')
}

async function build() {
  const vite = await import('vite').catch((error) => {
    if (error.code !== 'ERR_MODULE_NOT_FOUND') throw error
    return null
  })
  if (vite === null) {
    // Everything else works without the development dependencies.
    console.warn('The web console was not built: run "npm ci" with development dependencies.')
    return
  }
  console.error('Building the web console')
  await mkdir(outDir, { recursive: true })
  const newDir = await mkdtemp(join(root, 'dist/.console-'))
  try {
    await vite.build(viteOptions(newDir))
    await compressAll(newDir)
    await writeFile(join(newDir, HASH_FILE), hash)
    await replaceFiles(newDir)
  } finally {
    await rm(newDir, { recursive: true, force: true })
  }
}

function viteOptions(dir) {
  return {
    root: here,
    configFile: false,
    logLevel: 'warn',
    // Relative addresses, so that the console works behind a prefix.
    base: './',
    publicDir: false,
    // While `npm pack` runs, `exports` of package.json points to the bundle for Node.
    resolve: { alias: [{ find: /^raftway\/(\w+)$/, replacement: join(root, 'sdk/$1.ts') }] },
    build: {
      outDir: dir,
      emptyOutDir: true,
      assetsDir: '',
      // The policy of the page allows no data: addresses.
      assetsInlineLimit: 0,
      // Licenses of the bundled libraries.
      license: { fileName: 'LICENSES.md' },
      modulePreload: { polyfill: false },
      chunkSizeWarningLimit: 1_000,
    },
    plugins: [
      {
        // What the manifests of extensions load on demand is for nodes and commands. Browsers never run it.
        name: 'omit-parts-of-extensions',
        enforce: 'pre',
        resolveDynamicImport: (id, importer = '') =>
          MANIFEST.test(importer) ? { id, external: true } : null,
      },
    ],
    worker: { format: 'es' },
  }
}

/** Writes compressed copies beside the files, so that nodes need not compress. */
async function compressAll(dir) {
  const best = { params: { [constants.BROTLI_PARAM_QUALITY]: 11 } }
  for (const name of await readdir(dir)) {
    const content = await readFile(join(dir, name))
    await writeFile(join(dir, `${name}.br`), await promisify(brotliCompress)(content, best))
    await writeFile(join(dir, `${name}.gz`), await promisify(gzip)(content, { level: 9 }))
  }
}

/**
 * Renames the new files into place one by one, because two folders cannot be swapped in one step. The page is renamed after the files
 * that it refers to, so a running node always serves a complete console.
 */
async function replaceFiles(newDir) {
  const rank = (name) => (name === HASH_FILE ? 2 : Number(name.startsWith('index.html')))
  const names = (await readdir(newDir)).sort((a, b) => rank(a) - rank(b))
  for (const name of names) await rename(join(newDir, name), join(outDir, name))
  for (const name of await readdir(outDir)) {
    if (!names.includes(name)) await rm(join(outDir, name), { recursive: true, force: true })
  }
}
