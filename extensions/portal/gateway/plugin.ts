import type { CompilePlugin } from '../../../gateway/plugin.ts'
import type { declaration } from '../options.ts'
import { showApi, showCatalog, showViewerFile } from './catalog.ts'
import { assetOf, notFound, type Handler, type Site } from './page.ts'
import { styleOf } from './style.ts'

/** By the path after the base. `NAME/` stands for everything below it. */
const PATHS = new Map<string, { readonly GET?: Handler; readonly POST?: Handler }>([
  ['', { GET: showCatalog }],
  ['apis/', { GET: showApi }],
  ['viewer/', { GET: showViewerFile }],
  [
    'assets/',
    { GET: (visit) => (visit.path === visit.style.name ? visit.style.reply : notFound(visit)) },
  ],
])

export const compile: CompilePlugin<typeof declaration> = (options, services, { api }) => {
  const site: Site = { api, options, services, style: assetOf('css', styleOf(options)) }
  return {
    respond(context) {
      const base = (context.route?.path ?? '/').replace(/\/?$/, '/')
      const path = context.exchange.path.slice(base.length)
      const handlers = PATHS.get(path) ?? PATHS.get(path.replace(/\/.*/, '/'))
      return (handlers?.GET ?? notFound)({ ...site, context, base, path })
    },
  }
}
