import { describeConnectionFailure } from 'raftway/http'
import { BoundedMap } from 'raftway/util'
import {
  getJson,
  metadataIn,
  metadataUrl,
  createTransport,
  urlIn,
  type RemoteResponse,
} from './discovery.ts'
import { RemoteDocument, type DocumentOptions } from './remote-document.ts'
import { areSameKeys, keysOfSet, type TokenKey } from './token-keys.ts'
import type { TokenDependencies } from './token-identity.ts'

const REMOTE_DOCUMENTS_MAX = 1_000

type KeySet = RemoteDocument<readonly TokenKey[]>

type KeySetOptions = DocumentOptions & {
  /** `url` is an issuer, whose metadata references the key set. */
  readonly isIssuer?: boolean
  /** Authorities to trust, as PEM. */
  readonly ca?: string | undefined
  /** Name of the Secret with a bearer token. */
  readonly secret?: string | undefined
}

/** What loading a key set needs. */
export type KeyDependencies = Pick<TokenDependencies, 'send' | 'epochMs' | 'warn'> & {
  readonly secrets: Pick<TokenDependencies['secrets'], 'getFor'>
}

/** Key sets of each worker, shared by all definitions with the same options. They survive config changes. */
const SETS = new WeakMap<KeyDependencies, BoundedMap<string, KeySet>>()

/** Returns the public keys of the JWK set at a URL (RFC 7517 5). */
export function remoteKeys(options: KeySetOptions, dependencies: KeyDependencies): KeySet {
  let sets = SETS.get(dependencies)
  if (sets === undefined) {
    sets = new BoundedMap(REMOTE_DOCUMENTS_MAX)
    SETS.set(dependencies, sets)
  }
  const key = JSON.stringify(options)
  const known = sets.get(key)
  if (known !== undefined) return known
  const load = (): Promise<readonly TokenKey[]> =>
    loadKeys(options, dependencies).catch((error: unknown) => {
      dependencies.warn(
        { url: options.url, reason: describeConnectionFailure(error) },
        'keys cannot be fetched',
      )
      throw error
    })
  const set = new RemoteDocument({
    options,
    load,
    isSame: areSameKeys,
    epochMs: dependencies.epochMs,
  })
  return sets.set(key, set)
}

async function loadKeys(
  options: KeySetOptions,
  dependencies: KeyDependencies,
): Promise<readonly TokenKey[]> {
  let { url } = options
  if (options.isIssuer === true)
    url = urlIn(metadataIn(await get(metadataUrl(url), options, dependencies), url), 'jwks_uri')
  // Kubernetes responds with 406 unless the first type is accepted (RFC 7517 8.5).
  const accept = 'application/jwk-set+json, application/json'
  const { status, body } = await get(url, { ...options, accept }, dependencies)
  if (status !== 200) throw new Error(`status ${status}`)
  return keysOfSet(body)
}

async function get(
  url: string,
  {
    accept = 'application/json',
    ca,
    secret,
    timeoutMs,
  }: KeySetOptions & { readonly accept?: string },
  { send, secrets }: KeyDependencies,
): Promise<RemoteResponse> {
  const transport = createTransport(send, { timeoutMs, ca })
  if (secret === undefined) return getJson(url, transport, { accept })
  const token = secrets.getFor(secret, url)
  if (token !== null)
    return getJson(url, transport, { accept, authorization: `Bearer ${token.trim()}` })
  const { origin } = new URL(url)
  throw new Error(`the Secret "${secret}" is missing, or its \`hosts\` do not include ${origin}`)
}
