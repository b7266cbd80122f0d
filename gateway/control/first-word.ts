import type { Logger } from '../../shared/logger.ts'

const TOLD_AFTER_MS = 3_000

/** State of the attempts to get a config. */
export type FirstWordParts = {
  readonly logger: Logger
  /** The last address that was tried, and why there is no config. */
  why(): { readonly url: string; readonly reason: string }
  /** Whether the gateway serves a saved config. */
  hasConfig(): boolean
}

/** The startup warning: logged if no node has responded since the start. Each reason is logged once. */
export class FirstWord {
  readonly #parts: FirstWordParts
  readonly #timer: NodeJS.Timeout
  readonly #told = new Set<string>()

  constructor(parts: FirstWordParts) {
    this.#parts = parts
    this.#timer = setInterval(() => this.#tell(), TOLD_AFTER_MS)
    this.#timer.unref()
  }

  /** Stops the warnings: a node has responded, or the gateway stops. */
  end(): void {
    clearInterval(this.#timer)
  }

  #tell(): void {
    const parts = this.#parts
    const fields = parts.why()
    if (this.#told.has(fields.reason)) return
    this.#told.add(fields.reason)
    const text = parts.hasConfig()
      ? 'no node has sent a config yet; serving the previous one'
      : 'no config has been received yet: every request gets 503'
    parts.logger.warn(fields, text)
  }
}
