// Passes the plugins and extensions of this build to the core. Every entry point imports this file first.
import * as extensions from '#extensions/list.ts'
import { PLUGINS } from '#plugins/list.ts'
import { entryFile } from '#shared/process/entry-file.ts'
import { register } from '#shared/registry.ts'

register({
  plugins: PLUGINS,
  extensions: Object.values(extensions),
  findEntryPoint: (name) => entryFile(`./${name}.ts`, import.meta.url),
  resolveEntry: (specifier) =>
    specifier !== 'raftway/plugin'
      ? null
      : import.meta.url.endsWith('.ts')
        ? import.meta.resolve('#gateway/plugin-package.ts')
        : new URL('plugin-package.mjs', import.meta.url).href,
})
