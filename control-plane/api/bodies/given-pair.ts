import { X509Certificate } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { pairFault } from '#shared/definitions/certificate-checks.ts'
import type { Clock } from '../../base/clock.ts'
import type { PairSource } from '../../ports.ts'
import { Listeners } from '#shared/base/listeners.ts'

/** How often the API's own certificate files are checked for changes. */
const API_PAIR_POLL_MS = 2_000

type Pair = PairSource['pair']

export type GivenPairOptions = {
  /** PEM files. A chain starts with the server's own certificate. */
  readonly certFile: string
  readonly keyFile: string
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * The certificate and key of `--api-cert` and `--api-key`. Reloads them when the files change, so that renewal tools need not notify
 * this process. Ignores files that do not match yet, for example between two renames.
 */
export class GivenPair implements PairSource {
  readonly #options: GivenPairOptions
  readonly #listeners = new Listeners()
  readonly onRenewal = this.#listeners.add
  readonly #stop: () => void
  #pair: Pair
  /** The last error, so that it is logged only once. */
  #lastError: string | null = null

  /** Rejects with INVALID_REQUEST if the files are not usable. The caller must close the result. */
  static async open(options: GivenPairOptions): Promise<GivenPair> {
    try {
      return new GivenPair(options, await readPair(options))
    } catch (cause) {
      // OpenSSL's messages contain no part of a key.
      const detail = `--api-cert and --api-key cannot be used: ${describeError(cause)}`
      throw new RaftwayError('INVALID_REQUEST', detail, { cause })
    }
  }

  private constructor(options: GivenPairOptions, pair: Pair) {
    this.#options = options
    this.#pair = pair
    // `reload` never rejects.
    this.#stop = options.clock.every(API_PAIR_POLL_MS, () => void this.reload())
  }

  get pair(): Pair {
    return this.#pair
  }

  /** Reads the files again now. Keeps the old certificate if they are not usable. */
  async reload(): Promise<void> {
    const { logger, certFile } = this.#options
    try {
      const pair = await readPair(this.#options)
      this.#lastError = null
      if (pair.cert === this.#pair.cert && pair.key === this.#pair.key) return
      this.#pair = pair
      const validTo = new X509Certificate(pair.cert).validToDate.toISOString()
      logger.info({ certFile, validTo }, 'the API has a new certificate')
      this.#listeners.emit()
    } catch (error) {
      const complaint = describeError(error)
      if (complaint === this.#lastError) return
      this.#lastError = complaint
      logger.error({ certFile }, `the API keeps its previous certificate: ${complaint}`)
    }
  }

  close(): void {
    this.#stop()
    this.#listeners.clear()
  }
}

async function readPair({ certFile, keyFile }: GivenPairOptions): Promise<Pair> {
  const [cert, key] = await Promise.all([readFile(certFile, 'utf8'), readFile(keyFile, 'utf8')])
  const fault = pairFault(cert, key)
  if (fault === null) return { cert, key }
  if (fault.path !== 'key') throw new Error(`${certFile}: ${fault.message}`)
  throw new Error(`the key in ${keyFile} does not match the certificate in ${certFile}`)
}
