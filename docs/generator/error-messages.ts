import { globSync } from 'node:fs'
import { join } from 'node:path'
import { TRAFFIC_MESSAGES, type ErrorMessages } from '#shared/base/traffic-messages.ts'

const ROOT = join(import.meta.dirname, '../..')
const FILES = globSync(join(ROOT, '{plugins,extensions/*/plugin}/**/error-messages.ts')).toSorted()
const OF_PLUGINS: readonly { readonly ownError: { readonly messages: ErrorMessages } }[] =
  await Promise.all(FILES.map((file) => import(file)))

/** The error messages of the core and of all built-in plugins, each with its name. */
export const ALL_MESSAGES = [
  TRAFFIC_MESSAGES,
  ...OF_PLUGINS.map(({ ownError }) => ownError.messages),
].flatMap((messages) => Object.entries<ErrorMessages[keyof ErrorMessages]>(messages))
