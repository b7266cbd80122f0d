// The entry point of the web console. Browsers run no plugins: the console reads their schemas from the node.
import type { Extension } from '#shared/registry/extension.ts'
import type { ConsoleExtension } from '#extensions/console/web/shell/extensions.tsx'
import * as extensions from '#extensions/list.ts'
import { register } from '#shared/registry/registry.ts'

const withoutPlugins = (each: Extension): Extension => ({ ...each, plugins: [], needsPlugins: [] })
register({ plugins: [], extensions: Object.values<Extension>(extensions).map(withoutPlugins) })

// Manifests cannot import these files, because nodes are compiled without the types of browsers.
const FOUND = import.meta.glob<ConsoleExtension>('../extensions/*/console/extension.ts', {
  import: 'extension',
})
const [{ addExtensions }, parts] = await Promise.all([
  import('#extensions/console/web/shell/extensions.tsx'),
  Promise.all(
    Object.values<Extension>(extensions).flatMap(
      ({ name }) => FOUND[`../extensions/${name}/console/extension.ts`]?.() ?? [],
    ),
  ),
])
addExtensions(parts)
await import('#extensions/console/web/main.tsx')
