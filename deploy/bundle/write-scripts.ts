// A thread of main.ts. It converts chunks to the scripts that the loader runs, because Rolldown's only format for scripts, CommonJS,
// makes requests slower: see docs/decisions/project.md.
import { writeFile } from 'node:fs/promises'
import { basename } from 'node:path'
import { workerData } from 'node:worker_threads'
import { rollup } from 'rollup'

for (const { code, path } of workerData as readonly { code: string; path: string }[]) {
  await using build = await rollup({
    input: basename(path),
    cache: false,
    treeshake: false,
    onwarn: (warning, warn) => void (warning.code === 'UNUSED_EXTERNAL_IMPORT' || warn(warning)),
    makeAbsoluteExternalsRelative: false,
    external: (_id, importer) => importer !== undefined,
    plugins: [{ name: 'chunk', resolveId: (id) => id, load: () => code }],
  })
  const { output } = await build.generate({ format: 'system', indent: false })
  await writeFile(path, `(System) => ${output[0].code}`)
}
