import type { Reply } from '#gateway/http/reply.ts'
import { pluginErrorReply } from '#gateway/request/phases/plugin-error.ts'
import { ERRORS } from '../manifest.ts'

/** Returns the reply for an error of the mesh. `message` replaces its usual one. */
export function meshError(
  code: keyof typeof ERRORS,
  message: string = ERRORS[code].message,
): Reply {
  return pluginErrorReply({ errors: { [code]: { ...ERRORS[code], message } } }, code)
}
