import { CONFIG } from '#shared/api/config.ts'
import { pluginDeclarations } from '#shared/registry/declared.ts'
import { localCall } from '../calls.ts'

/** `GET /v1/plugins`. */
export const PLUGINS_CALL = localCall(CONFIG.listPlugins, () => ({
  items: [...pluginDeclarations().values()].map(({ name, role, definition, form }) => ({
    name,
    isAuthenticator: role === 'authenticator',
    isMerged: definition?.merge !== undefined,
    ...(form && { form }),
  })),
}))
