import type { Logger } from '#shared/base/logger.ts'

const WARN_AFTER_MS = 3_000

/** State of the attempts to get a config. */
export type StartupWarningDependencies = {
  readonly logger: Logger
  /** The last address that was tried, and why there is no config. */
  why(): { readonly url: string; readonly reason: string }
  /** Whether the gateway serves a saved config. */
  hasConfig(): boolean
}

/** The startup warning: logged if no node has responded since the start. Each reason is logged once. */
export class StartupWarning {
  readonly #dependencies: StartupWarningDependencies
  readonly #timer: NodeJS.Timeout
  readonly #reported = new Set<string>()

  constructor(dependencies: StartupWarningDependencies) {
    this.#dependencies = dependencies
    this.#timer = setInterval(() => this.#warn(), WARN_AFTER_MS)
    this.#timer.unref()
  }

  /** Stops the warnings: a node has responded, or the gateway stops. */
  end(): void {
    clearInterval(this.#timer)
  }

  #warn(): void {
    const dependencies = this.#dependencies
    const fields = dependencies.why()
    if (this.#reported.has(fields.reason)) return
    this.#reported.add(fields.reason)
    const text = dependencies.hasConfig()
      ? 'no node has sent a config yet; serving the previous one'
      : 'no config has been received yet: every request gets 503'
    dependencies.logger.warn(fields, text)
  }
}
