// npm run build -- [DIR]: writes the bundle, by default into dist/raftway. docs/decisions/project.md explains its format.
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { globSync } from 'node:fs'
import { cp, mkdir, rm, writeFile } from 'node:fs/promises'
import { availableParallelism } from 'node:os'
import { dirname, join, parse, resolve } from 'node:path'
import { Worker } from 'node:worker_threads'
import { rolldown, type OutputChunk, type Plugin } from 'rolldown'
import '#bin/modules.ts'
import manifest from '../../package.json' with { type: 'json' }
import { listWithDependencies, readLicence } from '../packages/licences.ts'
import { INSTALLED, ROOT } from '../packages/program.ts'
import { writeCodeCache } from './code-cache.ts'
import { isTestFile } from './sources.ts'
import { mergeWorkerChunks } from './worker-chunks.ts'

/** The files with which a process or a thread starts. Each gets a file of the same name beside the loader. */
const MAINS = [
  'bin/{main,modules,plugin-thread,thread}.ts',
  'gateway/process/worker-thread.ts',
  '{control-plane,extensions,plugins,shared}/**/*-{thread,process}.ts',
]
/** The modules that operators' plugins can import. Each gets an ES module of the same name in the folder `sdk`. */
const ENTRIES = [
  ...globSync('sdk/*.ts', { cwd: ROOT }).map((file) => parse(file).name),
  'zod',
].toSorted()
const ENTRY_PREFIX = 'sdk-'
/** Files of libraries that are used as they are, such as scripts for browsers. The bundle has them in its folder `files`. */
const LIBRARY_FILES = Object.entries<string>(manifest.prebuiltDependencies).map((path) =>
  join(...path),
)

const out = resolve(process.argv[2] ?? join(ROOT, 'dist/raftway'))
const chunks = await bundle()
refuseCycles(chunks)
await rm(out, { recursive: true, force: true })
for (const folder of ['bin', 'chunks', 'sdk']) await mkdir(join(out, folder), { recursive: true })
await writeChunks(chunks)
for (const chunk of chunks) if (chunk.isEntry) await writeEntry(chunk)
await cp(join(import.meta.dirname, 'loader.cjs'), join(out, 'loader.cjs'))
for (const file of LIBRARY_FILES)
  await cp(join(ROOT, 'node_modules', file), join(out, 'files', file))
await write('package.json', '{ "type": "commonjs" }\n')
await write('LICENSES', await licences(chunks))
// The code cache belongs to this Node. The first line of a script cannot quote a path.
const node = /\s/.test(process.execPath) ? '/usr/bin/env node' : process.execPath
await writeFile(join(out, 'bin/raftway'), `#!${node}\nrequire('../main.js')\n`, { mode: 0o755 })
await write(
  'help.txt',
  execFileSync(process.execPath, [join(out, 'main.js'), '-h'], { encoding: 'utf8', env: {} }),
)
await writeCodeCache(out)

/** Returns ES modules. Each `import()` starts a chunk, so a process loads only the code that it uses. */
async function bundle(): Promise<readonly OutputChunk[]> {
  await using build = await rolldown({
    cwd: ROOT,
    input: [
      ...globSync(MAINS, { cwd: ROOT })
        .filter((file) => !isTestFile(file))
        .toSorted(),
      ...ENTRIES.map((name) => ENTRY_PREFIX + name),
    ],
    // A built-in plugin loads only the names that it imports from an entry.
    treeshake: {
      moduleSideEffects: (id) => (dirname(id) === join(ROOT, 'sdk') ? false : undefined),
    },
    plugins: [entryWrappers()],
    platform: 'node',
    // The `main` of jsonc-parser hides its imports from bundlers.
    resolve: { mainFields: ['module', 'main'] },
    // Libraries may depend on other versions.
    external: (id, importer = '') => INSTALLED.includes(id) && !importer.includes('node_modules'),
    preserveEntrySignatures: 'allow-extension',
  })
  const draft = await build.generate({ format: 'es', minify: false })
  const merged = mergeWorkerChunks(
    draft.output.filter((file) => file.type === 'chunk'),
    ({ name }) => name.startsWith(ENTRY_PREFIX),
  )
  const { output } = await build.generate({
    format: 'es',
    codeSplitting: {
      includeDependenciesRecursively: false,
      groups: [{ name: (id) => merged.get(id) ?? null, debugName: 'workers' }],
    },
    // V8 keeps the source in memory. Names and lines stay, for stack traces.
    comments: false,
    minify: { compress: false, mangle: false, codegen: { removeWhitespace: false } },
  })
  return output.filter((file) => file.type === 'chunk')
}

/** Rolldown would keep an entry whole if it were an input itself. So the input is a module that re-exports it. */
function entryWrappers(): Plugin {
  return {
    name: 'entry-wrappers',
    resolveId: (id, importer) =>
      importer === undefined && id.startsWith(ENTRY_PREFIX) ? id : null,
    load(id) {
      if (!id.startsWith(ENTRY_PREFIX)) return null
      const name = id.slice(ENTRY_PREFIX.length)
      if (name === 'zod') return `export * from 'zod'; export { default } from 'zod'`
      return `export * from ${JSON.stringify(join(ROOT, `sdk/${name}.ts`))}`
    },
  }
}

/** The loader waits for the imports of a chunk, so it would never finish a cycle. */
function refuseCycles(all: readonly OutputChunk[]): void {
  const left = new Map(all.map(({ fileName, imports }) => [fileName, imports]))
  while (left.size > 0) {
    const leaves = [...left].filter(([, imports]) => !imports.some((name) => left.has(name)))
    if (leaves.length === 0)
      throw new Error(`chunks import each other: ${[...left.keys()].join(' ')}`)
    for (const [name] of leaves) left.delete(name)
  }
}

/** Converts the chunks for the loader, and writes them. That is the longest step, so threads share it. */
async function writeChunks(all: readonly OutputChunk[]): Promise<void> {
  const files = all
    .map(({ code, fileName }) => ({ code, path: join(out, 'chunks', fileName) }))
    .toSorted((a, b) => b.code.length - a.code.length)
  const count = Math.min(availableParallelism(), 4)
  const threads = Array.from({ length: count }, (_, thread) => {
    const workerData = files.filter((_, at) => at % count === thread)
    return new Worker(new URL('./write-scripts.ts', import.meta.url), { workerData })
  })
  // An error in a thread rejects this.
  await Promise.all(threads.map((thread) => once(thread, 'exit')))
}

function writeEntry({ name, fileName, exports }: OutputChunk): Promise<void> {
  const loading = `load('./${fileName}')`
  if (name === 'main') return cp(join(import.meta.dirname, 'main.cjs'), join(out, 'main.js'))
  if (name === 'modules') return Promise.resolve()
  if (!name.startsWith(ENTRY_PREFIX))
    return write(`${name}.js`, `require('./loader.cjs').${loading}\n`)
  // An export may be named like a keyword, such as `enum` of zod.
  const lines = [
    `import loader from '../loader.cjs'`,
    // The client knows no plugin, and programs that use it need not wait for them.
    ...(name === `${ENTRY_PREFIX}client` ? [] : [`await loader.load('./modules.js')`]),
    `const { ${exports.map((each) => `${each}: _${each}`).join(', ')} } = await loader.${loading}`,
    `export { ${exports.map((each) => `_${each} as ${each}`).join(', ')} }`,
  ]
  return write(`sdk/${name.slice(ENTRY_PREFIX.length)}.mjs`, `${lines.join('\n')}\n`)
}

/** Returns the licences of the libraries in the chunks and in the copied files. */
async function licences(all: readonly OutputChunk[]): Promise<string> {
  const ids = all.flatMap(({ moduleIds }) => moduleIds)
  const toFolder = (id: string) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id) ?? []
  // A script for browsers is itself a bundle of the dependencies of its package.
  const prebuilt = LIBRARY_FILES.flatMap((file) => toFolder(join(ROOT, 'node_modules', file)))
  const folders = new Set([...ids.flatMap(toFolder), ...(await listWithDependencies(prebuilt))])
  return (await Promise.all([...folders].toSorted().map(readLicence))).join('\n')
}

function write(path: string, text: string): Promise<void> {
  return writeFile(join(out, path), text)
}
