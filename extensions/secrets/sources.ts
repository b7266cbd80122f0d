import { isUtf8 } from 'node:buffer'
import { readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { pairFault } from '#shared/definitions/certificate-checks.ts'
import type { SecretSource } from '#shared/definitions/secrets/source.ts'
import { DEFAULT_TEAM, teamOf } from '#shared/definitions/ownership.ts'
import { describeFileError } from '#shared/base/errors.ts'
import { CERTIFICATE_CHARS_MAX, SECRET_CHARS_MAX } from '#shared/base/bounds.ts'
import { allowedPath } from '#shared/process/allowed-path.ts'
import type { Stores } from './options.ts'
import { Vault } from './vault.ts'

const FILE_BYTES_MAX = 1024 * 1024
const PEM_BLOCK = /-----BEGIN ([A-Z ]+)-----[^-]*-----END \1-----/g

/** What was read for a Secret or a Certificate, in plain text. */
export type Contents =
  | { readonly value: string }
  | { readonly certificate: string; readonly key: string }

/** The stores of one node, with the operator's rules. No message contains a part of a secret. */
export class Sources {
  readonly #stores: Stores | null
  readonly #vaults: ReadonlyMap<string, Vault>

  /** `stores` is null without `--secret-stores`. `now` returns milliseconds. */
  constructor(stores: Stores | null, now: () => number) {
    this.#stores = stores
    this.#vaults = new Map(
      Object.entries(stores?.vault ?? {}).map(([name, options]) => [
        name,
        new Vault(name, options, now),
      ]),
    )
  }

  /** Returns why the definitions of a team may not refer to a source, or null. A rule without `team` is for the default team. */
  refusal({ vault, file, env }: SecretSource, team: string): string | null {
    if (this.#stores === null)
      return 'needs a secret store: start all nodes with --secret-stores FILE'
    const [list, name] = vault
      ? (['vault', `${vault.store}/${vault.path}`] as const)
      : file
        ? (['files', file] as const)
        : (['env', env ?? ''] as const)
    const isAllowed = this.#stores.allow
      .filter((rule) => teamOf(rule) === team)
      .flatMap((rule) => rule[list] ?? [])
      .some((pattern) =>
        pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern,
      )
    if (isAllowed) return null
    return `refers to ${name}, which is not allowed${team === DEFAULT_TEAM ? '' : ` for the team ${team}`}: an operator can add it to \`${list}\` of a rule in --secret-stores of the nodes`
  }

  /** Reads and checks the contents for a kind. Rejects with StoreDown, or with an Error about this source. */
  async read(kind: 'Secret' | 'Certificate', from: SecretSource): Promise<Contents> {
    const text = await this.#readText(kind, from)
    if (kind === 'Certificate') return parsePair(text)
    if (text === '') throw new Error('the value is empty')
    if (text.length > SECRET_CHARS_MAX)
      throw new Error(`the value has more than ${SECRET_CHARS_MAX} characters (SECRET_CHARS_MAX)`)
    return { value: text }
  }

  /** Renews the tokens of all Vault servers, if that is due. Never rejects: a read reports the failure. */
  async keepAlive(): Promise<void> {
    await Promise.allSettled([...this.#vaults.values()].map((vault) => vault.open()))
  }

  /** Ends all calls. */
  close(): void {
    for (const vault of this.#vaults.values()) vault.close()
  }

  async #readText(
    kind: 'Secret' | 'Certificate',
    { vault, file, env = '' }: SecretSource,
  ): Promise<string> {
    if (vault !== undefined) {
      const store = this.#vaults.get(vault.store)
      if (store === undefined)
        throw new Error(`--secret-stores of the leader has no Vault named ${vault.store}`)
      const fields = await store.read(vault.path)
      const texts = (vault.field === undefined ? ['certificate', 'key'] : [vault.field]).map(
        (field) => {
          const value = Object.hasOwn(fields, field) ? fields[field] : undefined
          if (typeof value === 'string') return value
          // Vault rounds large numbers.
          throw new Error(
            `the field "${field}" of ${vault.path} is ${value === undefined ? 'missing' : 'not a string: store it as one'}`,
          )
        },
      )
      return texts.join('\n')
    }
    if (file !== undefined) {
      const isFolder =
        kind === 'Certificate' &&
        (await stat(this.#resolvePath(file)).catch(() => null))?.isDirectory() === true
      const names = isFolder ? [`${file}/tls.crt`, `${file}/tls.key`] : [file]
      return (await Promise.all(names.map((name) => this.#readFile(name)))).join('\n')
    }
    const value = Object.hasOwn(process.env, env) ? process.env[env] : undefined
    if (value === undefined)
      throw new Error(`the variable ${env} is not set on the leader: set it on all nodes`)
    return value
  }

  async #readFile(name: string): Promise<string> {
    const path = this.#resolvePath(name)
    const fail = (error: unknown): never => {
      throw new Error(`cannot read the file ${name} on the leader: ${describeFileError(error)}`)
    }
    const found = await stat(path).catch(fail)
    if (!found.isFile() || found.size > FILE_BYTES_MAX)
      throw new Error(`${name} is not a regular file of at most 1 MiB`)
    const bytes = await readFile(path).catch(fail)
    if (!isUtf8(bytes))
      throw new Error(`the file ${name} is not UTF-8 text: store binary data in base64`)
    return bytes.toString().replace(/\r?\n$/, '')
  }

  #resolvePath(name: string): string {
    const folder = this.#stores?.folder
    const path = folder === undefined ? null : allowedPath(join(folder, name), [folder])
    if (path === null) throw new Error(`the file ${name} is outside \`folder\` of --secret-stores`)
    return path
  }
}

/** A certificate and a key that are replaced one after the other do not match for a moment. They are never used. */
function parsePair(pem: string): Contents {
  const blocks = [...pem.matchAll(PEM_BLOCK)]
  const textOf = (type: string): string =>
    blocks
      .flatMap(([block, label]) => (label?.endsWith(type) === true ? `${block}\n` : []))
      .join('')
  const [certificate, key] = [textOf('CERTIFICATE'), textOf('PRIVATE KEY')]
  if (certificate === '' || key === '')
    throw new Error(`it has no ${certificate === '' ? 'certificate' : 'private key'} as PEM`)
  if (certificate.length > CERTIFICATE_CHARS_MAX || key.length > SECRET_CHARS_MAX)
    throw new Error('the chain or the key is too long')
  const fault = pairFault(certificate, key)
  if (fault !== null) throw new Error(`its ${fault.path} ${fault.message}`)
  return { certificate, key }
}
