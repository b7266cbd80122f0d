import { createPublicKey } from 'node:crypto'
import type { PluginSet } from '../../../shared/plugins/schema.ts'
import { SHARED_KEY_BYTES_MIN } from '../../../shared/limits.ts'
import { Names } from '../parts/names.ts'
import type { ImportedDefinition } from '../source.ts'
import { Fields } from './read/fields.ts'
import type { KongConfig, KongConsumer, Owned } from './read/entities.ts'
import type { Remarks } from '../parts/remarks.ts'

type Key = NonNullable<NonNullable<PluginSet['jwt']>['keys']>[number]

type Parts = {
  readonly nameOf: (consumer: KongConsumer) => string
  readonly remarks: Remarks
}

/** The keys with which consumers sign tokens, and the Secrets for them. */
export class TokenKeys {
  readonly #credentials: readonly Owned<KongConsumer>[]
  readonly #parts: Parts
  readonly #names = new Names()
  /** By the place of their credential. */
  readonly #secrets = new Map<string, ImportedDefinition>()

  constructor(config: KongConfig, parts: Parts) {
    this.#credentials = config.credentials.get('jwt_secrets') ?? []
    this.#parts = parts
  }

  /** The Secrets that the keys from `keysFor` reference. */
  get definitions(): readonly ImportedDefinition[] {
    return [...this.#secrets.values()]
  }

  /** No consumer has a key, not even one that cannot be read. */
  get isEmpty(): boolean {
    return this.#credentials.length === 0
  }

  /** Returns the keys of all consumers. Each is only for tokens that name it in `claim`, so no consumer can sign for another. */
  keysFor(claim: string, isBase64: boolean): Key[] {
    return this.#credentials.flatMap((credential) => {
      const fields = new Fields(credential)
      const name = fields.text('key')
      const found = this.#keyOf(credential, fields, isBase64)
      const [missing] = fields.missing
      if (name === undefined || name === '' || found === null || missing !== undefined) {
        const reason = missing === undefined ? 'cannot be read' : `lacks ${missing}`
        this.#parts.remarks.lost(credential.place, `the key for tokens ${reason}`)
        return []
      }
      const named = claim === 'iss' ? { issuer: name } : { claims: { [claim]: name } }
      return [{ ...found, ...named, consumer: this.#parts.nameOf(credential.owner) }]
    })
  }

  #keyOf(credential: Owned<KongConsumer>, fields: Fields, isBase64: boolean): Key | null {
    const algorithm = fields.text('algorithm') ?? 'HS256'
    if (!algorithm.startsWith('HS')) {
      const pem = fields.text('rsa_public_key')?.replaceAll('\\n', '\n').trim()
      return pem === undefined || !isPublicKey(pem) ? null : { pem: `${pem}\n` }
    }
    const text = fields.text('secret')
    if (text === undefined || text === '' || fields.missing.length > 0) return null
    const { place } = credential
    const bytes = Buffer.byteLength(text, isBase64 ? 'base64' : 'utf8')
    const consumer = this.#parts.nameOf(credential.owner)
    if (bytes < SHARED_KEY_BYTES_MIN) {
      this.#parts.remarks.note(
        `${place}: the secret of ${consumer} has only ${bytes} bytes, so it can be guessed: give it a new one`,
      )
    }
    const name = this.#secrets.get(place)?.name ?? this.#names.take(`jwt-${consumer}`, 'jwt')
    this.#secrets.set(place, { kind: 'Secret', name, spec: { value: text, hosts: [] } })
    return { secret: name, ...(isBase64 && { encoding: 'base64' as const }) }
  }
}

function isPublicKey(pem: string): boolean {
  try {
    return !pem.includes('PRIVATE KEY') && createPublicKey(pem).type === 'public'
  } catch {
    return false
  }
}
