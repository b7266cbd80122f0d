import type { ApiContext } from '#control-plane/api/context.ts'
import type { NodeHost } from '#control-plane/api/extensions.ts'
import { createConsoleServer } from './console-files.ts'
import { LIVE_CALL } from './live.ts'
import { OpenIdClient } from './openid-client.ts'
import { OPENID_CALLS } from './openid.ts'
import { readOpenIdOptions } from './options.ts'
import { SESSION_CALLS } from './session.ts'
import { Sessions } from './sessions.ts'

/** The admin calls of the console. */
export const calls = [...SESSION_CALLS, ...OPENID_CALLS, LIVE_CALL]

/** Serves the console's files, and makes the API accept its sessions. Throws INVALID_REQUEST for incomplete OpenID options. */
export function start({ api, options, services }: NodeHost): void {
  const provider = readOpenIdOptions(options.console.openId)
  const openId = provider && new OpenIdClient(provider)
  const sessions = new Sessions(api, { hasOpenId: openId !== null })
  const { clusterName } = options.console
  services.provide('console', { clusterName, openId, sessions, liveStreams: new Set() })
  services.provide('authenticationScheme', (request) => sessions.authenticate(request))
  services.provide('pageServer', createConsoleServer({ otherNodes: () => otherNodes(api) }))
}

/** Origins of the APIs of the other members. */
function otherNodes({ plane }: ApiContext): readonly string[] {
  const others = plane.status().members.filter(({ name }) => name !== plane.self.name)
  return others.flatMap(({ api }) => URL.parse(api)?.origin ?? [])
}
