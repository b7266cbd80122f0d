import { BoundedMap } from 'raftway/util'
import type { CallBody } from './request-body.ts'

/** The output tokens that are reserved for a call without a maximum, unless recent calls had more. */
const OUTPUT_TOKENS_DEFAULT = 4_096
/** The most that is reserved for one choice. A higher maximum is rejected by the provider, and would only block other calls. */
const OUTPUT_TOKENS_MAX = 131_072
/** A long output is remembered with this factor for each later call. */
const DECAY = 0.95
const MODELS_MAX = 256

/** Predicts the output tokens of calls, from their requests and from the recent calls to the same model in this worker. */
export class ExpectedOutput {
  readonly #longest = new BoundedMap<string, number>(MODELS_MAX)

  /** Returns the output tokens to reserve for all choices of a call. */
  of({ model, outputTokensMax, choices }: CallBody): number {
    const usual = Math.max(OUTPUT_TOKENS_DEFAULT, this.#longest.get(model) ?? 0)
    return choices * Math.min(outputTokensMax ?? usual, Math.max(usual, OUTPUT_TOKENS_MAX))
  }

  /** Notes the output tokens that a provider has reported. */
  add({ model, choices }: CallBody, tokens: number): void {
    const earlier = (this.#longest.get(model) ?? 0) * DECAY
    this.#longest.set(model, Math.floor(Math.max(earlier, tokens / choices)))
  }
}
