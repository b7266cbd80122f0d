import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { findUnknownPlugin, listLacking } from '#shared/definitions/plugin-uses.ts'
import type { ApiContext } from './context.ts'

/** Adds the nodes that lack a plugin to each issue about an unknown one. Returns other errors as they are. */
export function withMissingPlugins({ plane }: ApiContext, error: unknown): unknown {
  if (!isRaftwayError(error) || error.issues.every(({ path }) => findUnknownPlugin(path) === null))
    return error
  const { members } = plane.status()
  const issues = error.issues.map(({ path, message }) => {
    const plugin = findUnknownPlugin(path)
    if (plugin === null) return { path, message }
    // This node may not have announced its plugins since it restarted.
    const names = new Set([...listLacking(members, plugin), plane.self.name])
    const remedy = `restart ${[...names].toSorted().join(', ')} with it in the folder of --plugins`
    return {
      path,
      message: `${message.replace(/(?<!\?)$/, '.')} If it is a custom plugin, ${remedy}`,
    }
  })
  return new RaftwayError(error.code, error.message, { cause: error, issues, extra: error.extra })
}
