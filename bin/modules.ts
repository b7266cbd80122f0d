// Passes the plugins and extensions of this build to the core. Every entry point imports this file.
import * as extensions from '#extensions/list.ts'
import { PLUGINS } from '#plugins/list.ts'
import { entryFile } from '#shared/registry/entry-file.ts'
import { register } from '#shared/registry/registry.ts'

register({
  plugins: PLUGINS,
  extensions: Object.values(extensions),
  findEntryPoint: (name) => entryFile(`./${name}.ts`, import.meta.url),
  resolveEntry(specifier) {
    const name = specifier === 'zod' ? specifier : /^raftway\/([a-z-]+)$/.exec(specifier)?.[1]
    if (name === undefined) return null
    if (!import.meta.url.endsWith('.ts')) return new URL(`sdk/${name}.mjs`, import.meta.url).href
    return import.meta.resolve(name === 'zod' ? name : `#sdk/${name}.ts`)
  },
})
