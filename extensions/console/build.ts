// Builds the console into dist/console, often while a node serves the files. deploy/prepare.ts runs this when the sources have changed.
import { mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { brotliCompress, constants, gzip } from 'node:zlib'
import type { InlineConfig } from 'vite'

/** The files that declare an extension or a plugin, and load its parts on demand. */
const DECLARATION = /extensions[\\/][\w-]+[\\/](manifest|plugin[\\/]plugin)\.ts$/

const root = join(import.meta.dirname, '../..')
const web = join(import.meta.dirname, 'web')
const outDir = join(root, 'dist/console')

const vite = await import('vite').catch((error: NodeJS.ErrnoException) => {
  if (error.code !== 'ERR_MODULE_NOT_FOUND') throw error
  // Everything else works without the development dependencies.
  console.warn('The web console was not built: run "npm ci" with development dependencies.')
  process.exit(0)
})
await mkdir(outDir, { recursive: true })
const newDir = await mkdtemp(join(root, 'dist/.console-'))
try {
  await vite.build(viteOptions(newDir))
  await Promise.all((await readdir(newDir)).map((name) => compress(join(newDir, name))))
  await replaceFiles(newDir)
} finally {
  await rm(newDir, { recursive: true, force: true })
}

function viteOptions(dir: string): InlineConfig {
  return {
    root: web,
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
      // Nodes render the pages of the documentation, which refer to docs.js and docs.css. So these two names have no hash.
      rolldownOptions: {
        input: { index: join(web, 'index.html'), docs: join(web, 'docs/docs.tsx') },
        output: {
          entryFileNames: ({ name }) => (name === 'docs' ? 'docs.js' : '[name]-[hash].js'),
          assetFileNames: ({ names }) =>
            names.includes('docs.css') ? 'docs.css' : '[name]-[hash][extname]',
        },
      },
    },
    plugins: [
      {
        // What extensions load on demand is for nodes and commands. Browsers never run it.
        name: 'omit-parts-of-extensions',
        enforce: 'pre',
        resolveDynamicImport: (id, importer = '') =>
          DECLARATION.test(importer) ? { id, external: true } : null,
      },
    ],
    worker: { format: 'es' },
  }
}

/** Writes compressed copies beside a file, so that nodes need not compress. */
async function compress(file: string): Promise<void> {
  const best = { params: { [constants.BROTLI_PARAM_QUALITY]: 11 } }
  const content = await readFile(file)
  await writeFile(`${file}.br`, await promisify(brotliCompress)(content, best))
  await writeFile(`${file}.gz`, await promisify(gzip)(content, { level: 9 }))
}

/**
 * Renames the new files into place one by one, because two folders cannot be swapped in one step. The entry points are renamed after the files
 * that they refer to, so a running node always serves a complete console.
 */
async function replaceFiles(newDir: string): Promise<void> {
  const rank = (name: string): number => Number(/^(index\.html|docs\.js)/.test(name))
  const names = (await readdir(newDir)).sort((a, b) => rank(a) - rank(b))
  for (const name of names) await rename(join(newDir, name), join(outDir, name))
  for (const name of await readdir(outDir)) {
    if (!names.includes(name)) await rm(join(outDir, name), { recursive: true, force: true })
  }
}
