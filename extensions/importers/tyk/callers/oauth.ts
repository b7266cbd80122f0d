// Tyk's own OAuth server, for client credentials.
import { NAME_PATTERN } from '#shared/schemas/common.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { API_KEY_CHARS_MAX } from '#shared/base/bounds.ts'
import type { Names } from '../../parts/names.ts'
import { describeNewClientId, isPlainPath, type TokenServers } from '../../parts/token-servers.ts'
import type { ImportedDefinition } from '../../source.ts'
import { convertHosts } from '../api.ts'
import type { Context } from '../context.ts'
import type { Field } from '../field.ts'
import type { TykApi } from '../model.ts'

/** Adds the token URL of an API to `servers`, and returns its issuer, if it has one. */
export function addTokenServer(
  api: TykApi,
  servers: TokenServers,
  { remarks, settings }: Context,
): readonly string[] {
  const place = api.login.type === 'login' ? api.login.tokenServer?.place : undefined
  if (place === undefined || api.refusals.length > 0) return []
  if (!isPlainPath(api.listenPath)) {
    remarks.lost(place, 'a listen path with special characters gets no token URL')
    return []
  }
  const [host = '*'] = convertHosts(api).hosts ?? []
  const base = `${api.listenPath.replace(/\/$/, '')}/oauth/`
  const lifetimeSeconds = settings.tokenSeconds
  return [
    servers.add({ place, host, base, lifetimeSeconds, groups: api.groups, requiresHttps: false }),
  ]
}

/** As in Tyk, an API accepts the tokens of all token URLs, and the client's policy decides where they are valid. */
export function withIssuers(api: TykApi, issuers: readonly string[]): TykApi {
  const { login } = api
  if (login.type === 'none' || !login.tokenServer || !login.plugins.jwt || issuers.length === 0)
    return api
  const jwt = { ...login.plugins.jwt, issuers: [...issuers] }
  return { ...api, login: { ...login, plugins: { ...login.plugins, jwt } } }
}

/** Turns OAuth clients into Consumers, which are named by their ids where possible. */
export function convertClients(
  clients: readonly Field[],
  names: Names,
  { policies, remarks }: Context,
): readonly ImportedDefinition[] {
  const idOf = (client: Field): string => client.at('client_id').text
  const byId = Map.groupBy(clients, idOf)
  const secrets = new Set<string>()
  // A client is listed for each API of its policy. Valid ids come first, so that no other client gets their names.
  return [...byId]
    .toSorted(([a], [b]) => Number(NAME_PATTERN.test(b)) - Number(NAME_PATTERN.test(a)))
    .flatMap(([id, [client]]) => {
      if (client === undefined) return []
      const secret = client.at('secret').text
      const policy = policies.byId(client.at('policy_id').text)
      const isUsable = secret !== '' && secret.length <= API_KEY_CHARS_MAX && !secrets.has(secret)
      if (policy === undefined || !isUsable) {
        const fault = isUsable
          ? 'its policy is in no file'
          : 'its secret is missing, too long, or that of another client'
        remarks.lost(client, `the client ${id} is left out: ${fault}`)
        return []
      }
      secrets.add(secret)
      const name = names.allocate(id, 'client')
      if (name !== id) remarks.changed(client.at('client_id'), describeNewClientId(id, name))
      const keys = [{ name: 'client-secret', hash: hashApiKey(secret) }]
      return { kind: 'Consumer', name, spec: { plans: [policy.plan], credentials: { keys } } }
    })
}
