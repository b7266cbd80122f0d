import {
  reportResponseError,
  type PluginServices,
  type RequestContext,
  type ResponseError,
} from 'raftway/plugin'
import { ownError } from './error-messages.ts'
import type { Endpoint } from './endpoints.ts'
import { HeldResponse } from './held-response.ts'
import { errorJson, type ProviderError } from './provider-error.ts'
import { stateTagger } from './provider-state.ts'
import type { CallBody } from './request-body.ts'
import {
  choicesReader,
  codedReader,
  jsonReader,
  streamReader,
  withFilter,
  type ResponseReader,
} from './response-reader.ts'

/** What is known when a provider has accepted a call. */
export type AcceptedCall = {
  readonly body: CallBody
  readonly type: Endpoint['type']
  readonly isStream: boolean
  /** Null: the response is not compressed. */
  readonly coding: string | null
  /** Null: calls cannot go to another account, so state needs no tag. */
  readonly account: { readonly tag: string; readonly isOfFirst: boolean } | null
  /** The provider got the gateway's credential, not the caller's. */
  readonly hasOurKey: boolean
}

/** Longest message of a provider in an access record. */
const REASON_CHARS_MAX = 200

const OURS = { status: 502, type: 'api_error', code: 'UPSTREAM_BAD_RESPONSE', param: null }
const NO_OUTPUT: ProviderError = { ...OURS, message: 'the stream ended before any output' }
/** After a cut connection, LangChain4j 1.24 delivers half of a chat response as complete. The first line feed ends an open event. */
const BROKEN_EVENT = Buffer.from(
  `\ndata: ${errorJson({ ...OURS, message: 'the stream ended before it was complete' })}\n\n`,
)
const KEY_REFUSED: ProviderError = {
  ...OURS,
  message: ownError('UPSTREAM_BAD_RESPONSE.provider-key').message ?? '',
}

/** A provider's response with a successful status. It reads the usage, tags the state, and acts on an error in the body. */
export class ProviderResponse {
  readonly reader: ResponseReader
  readonly held: HeldResponse
  readonly isStream: boolean
  /** The client gets the body without the provider's compression. */
  readonly isDecoded: boolean
  firstTokenMs: number | null = null
  /** The provider has sent an error before any output. Like an error status, that costs nothing. */
  isRefusal = false
  readonly #context: RequestContext
  readonly #hasOurKey: boolean
  #hasOutput = false
  #error: ResponseError | null = null

  constructor(accepted: AcceptedCall, context: RequestContext, services: PluginServices) {
    const { account, body, coding, isStream, type } = accepted
    this.#context = context
    this.#hasOurKey = accepted.hasOurKey
    this.isStream = isStream
    const lastEvent = isStream && type === 'chat' && coding === null ? BROKEN_EVENT : null
    this.held = new HeldResponse(isStream ? 'stream' : 'json', lastEvent, services)
    const onError = (error: ProviderError): ProviderError => this.#onError(error)
    const plain = isStream
      ? streamReader({
          hidesUsage: body.hidesUsage,
          hasEventNames: type !== 'chat',
          onError,
          onOutput: () => this.#onOutput(),
          onIncomplete: () => this.#onIncomplete(),
          onFirstToken: () => {
            if (coding === null) this.firstTokenMs = services.now() - context.startedAtMs
          },
        })
      : (body.hasSeveralChoices ? choicesReader : jsonReader)({
          onError,
          countsSearches: type === 'responses',
        })
    const tagged =
      account === null ? plain : withFilter(plain, stateTagger({ ...account, isStream, type }))
    this.isDecoded = coding !== null && account !== null
    this.reader =
      coding === null
        ? tagged
        : codedReader(coding, tagged, this.isDecoded ? 'decoded' : 'unchanged')
    // Such a stream is read only at its end, and its events must not wait for that.
    if (coding !== null && isStream && !this.isDecoded) this.held.release()
  }

  /** Call it when the request has ended. */
  close(): void {
    if (this.#context.response.status === 0) this.held.drop()
    else this.held.stopTimer()
    if (this.#error === null || this.#context.code?.startsWith('UPSTREAM_') !== true) return
    // The provider has disconnected after its error, which explains more.
    this.#context.code = null
    reportResponseError(this.#context, this.#error)
  }

  #onOutput(): void {
    this.#hasOutput = true
    this.held.release()
  }

  #onIncomplete(): boolean {
    if (!this.held.isHolding) {
      this.held.flush()
      return false
    }
    this.#onError(NO_OUTPUT)
    return true
  }

  #onError(given: ProviderError): ProviderError {
    const { held } = this
    // The client would assume that its own key was rejected, and the message may reveal part of ours.
    const error = given.status === 401 && this.#hasOurKey ? KEY_REFUSED : given
    const reason = `the provider reported ${error.code}: ${error.message}`.slice(
      0,
      REASON_CHARS_MAX,
    )
    this.#error = { status: error.status, reason, mayBeClients: error.isUnknown === true }
    this.isRefusal = held.isHolding || (this.isStream && !this.#hasOutput)
    if (reportResponseError(this.#context, this.#error)) held.drop()
    else if (!held.isHolding) held.conclude()
    else {
      // With a status, clients wait and retry as they do for any other refusal.
      this.#context.response.status = error.status
      held.replace(error.status, Buffer.from(`${errorJson(error)}\n`))
    }
    return error
  }
}
