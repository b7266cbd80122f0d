import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import type { Clock } from '../base/clock.ts'
import type { WriteResponse, WriteCommand, WriteRequest, WriteResult } from '../ports.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { inputText } from '#shared/definitions/text.ts'
import { encodeCommand, encodeInSteps } from '../state-machine/command.ts'
import { storageKey } from '../state-machine/idempotency.ts'
import { Proposer, type Proposal, type ProposalContext } from '../admission/proposer.ts'
import type { ReplicatedState } from '../state-machine/state.ts'
import type { FeatureGate } from './feature-gate.ts'
import { SMALL_WRITE_BYTES, SMALL_WRITE_OPERATIONS } from './applier.ts'
import { fingerprintInSteps, computeFingerprint } from '../admission/fingerprint.ts'
import type { AdmissionRule } from '../admission/rule.ts'
import { UNCOMMITTED_BYTES_MAX } from './core-options.ts'
import { runInSlices } from '#shared/process/slices.ts'

/** Entries proposed at once. Larger batches would block the core for too long. */
const PROPOSALS_PER_BATCH_MAX = 1_024

type PendingProposal = {
  readonly resolve: (result: Extract<WriteResult, { ok: true }>) => void
  readonly reject: (error: Error) => void
}

/** A proposal, with its encoded command if that is known already. */
type EncodedProposal = Proposal & { readonly payload?: Uint8Array }

/**
 * Pending writes of the leader. Each write is checked against the state that earlier writes will leave, so every
 * committed write is valid. Writes that arrive in one turn are proposed as one batch.
 */
export class Proposals {
  readonly #clock: Clock
  readonly #makeId: () => string
  readonly #propose: (payloads: readonly Uint8Array[]) => boolean
  readonly #isClosed: () => boolean
  readonly #assertWritable: () => void
  readonly #wake: () => void
  readonly #gate: () => Pick<FeatureGate, 'assertAdmitted' | 'markProposed'>
  readonly #confirm: (revision: number) => Promise<void>
  readonly #whileBusy: <T>(work: () => Promise<T>) => Promise<T>
  readonly #extensionRules: (() => readonly AdmissionRule[]) | undefined
  #proposer: Proposer
  /** Admitted writes that the core does not have yet, in order. */
  #gathered: { readonly command: WriteCommand; readonly payload: Uint8Array }[] = []
  readonly #pending = new Map<string, PendingProposal[]>()
  readonly #inFlight = new Map<WriteCommand['key'], number>()
  /** Commands by their encoded bytes, so that this node need not decode its own entries. */
  readonly #commands = new Map<Uint8Array, WriteCommand>()
  #bytes = 0
  /** A large write is being prepared. Others wait for it. */
  #preparing: Promise<void> | null = null
  /** Incremented whenever all admitted writes are invalidated. */
  #abandoned = 0

  /**
   * `gate` refuses commands that some member does not support (FEATURE_UNAVAILABLE). `assertWritable` throws while the
   * state may lack acknowledged writes (NO_LEADER, NOT_LEADER). `propose` passes a batch to the core and returns
   * whether it was accepted. `isClosed` returns whether it would be refused now. `wake` requests a `flush` soon.
   * `confirm` resolves when a revision is applied on this node and a majority has since confirmed the leader. It
   * rejects with TIMEOUT or NO_LEADER. `whileBusy` runs a large write, from its admission to its result.
   */
  constructor(options: {
    readonly clock: Clock
    readonly makeId: () => string
    readonly state: ReplicatedState
    readonly extensionRules?: (() => readonly AdmissionRule[]) | undefined
    readonly propose: (payloads: readonly Uint8Array[]) => boolean
    readonly isClosed: () => boolean
    readonly assertWritable: () => void
    readonly wake: () => void
    readonly gate: () => Pick<FeatureGate, 'assertAdmitted' | 'markProposed'>
    readonly confirm: (revision: number) => Promise<void>
    readonly whileBusy: <T>(work: () => Promise<T>) => Promise<T>
  }) {
    this.#clock = options.clock
    this.#makeId = options.makeId
    this.#propose = options.propose
    this.#isClosed = options.isClosed
    this.#assertWritable = options.assertWritable
    this.#wake = options.wake
    this.#gate = options.gate
    this.#confirm = options.confirm
    this.#whileBusy = options.whileBusy
    this.#extensionRules = options.extensionRules
    this.#proposer = new Proposer(options.state, this.#extensionRules)
  }

  /**
   * Runs the rules on a write, and queues it for the log. Resolves when the write is applied on this node. Rejects with INVALID_DEFINITION,
   * REVISION_CONFLICT, DEFINITION_NOT_FOUND, INVALID_REQUEST or OVERLOADED. Rejects with WRITE_UNCERTAIN if leadership
   * was lost after the proposal, and with NO_LEADER if it was lost before a refusal was certain. `configAtRollback` is
   * the target config of a rollback, and null for other writes.
   */
  async submit(
    request: WriteRequest,
    configAtRollback: readonly Definition[] | null,
  ): Promise<WriteResponse> {
    while (this.#preparing !== null) await this.#preparing
    const context = {
      atMs: this.#clock.now(),
      key: storageKey(request.key ?? this.#makeId(), request),
      configAtRollback,
    }
    // A node that has just become leader may have to compile its routing table first.
    if (
      !isSmall(request) ||
      this.#proposer.mayStage(request) ||
      this.#proposer.uncompiledCount > SMALL_WRITE_OPERATIONS
    )
      return this.#whileBusy(() => this.#submitInSlices(request, context))
    // Small writes are prepared synchronously, so that those that arrive together share a batch.
    const fingerprint = computeFingerprint(request)
    const proposal = orRefusal(() => this.#proposer.prepare(request, { ...context, fingerprint }))
    return proposal instanceof RaftwayError
      ? this.#refuse(proposal)
      : this.#enqueue(request, proposal)
  }

  async #submitInSlices(
    request: WriteRequest,
    context: Omit<ProposalContext, 'fingerprint'>,
  ): Promise<WriteResponse> {
    const turn = Promise.withResolvers<void>()
    this.#preparing = turn.promise
    let response: Promise<WriteResponse>
    try {
      const proposal = await runInSlices(this.#prepare(request, context), this.#clock)
      response =
        proposal instanceof RaftwayError ? this.#refuse(proposal) : this.#enqueue(request, proposal)
    } finally {
      this.#preparing = null
      turn.resolve()
    }
    return response
  }

  /** Prepares and encodes a write, or returns its refusal. Starts over if the proposal is invalidated while it is encoded. */
  *#prepare(
    request: WriteRequest,
    context: Omit<ProposalContext, 'fingerprint'>,
  ): Generator<undefined, EncodedProposal | RaftwayError> {
    const fingerprint = yield* fingerprintInSteps(request)
    for (;;) {
      const proposer = this.#proposer
      let proposal: Proposal
      try {
        proposal = yield* proposer.prepareInSteps(request, { ...context, fingerprint })
      } catch (error) {
        if (proposer === this.#proposer) return asRefusal(error)
        continue
      }
      const { epoch } = proposer
      const { command } = proposal
      const isLogged = command !== null && !request.dryRun
      const prepared = isLogged ? { ...proposal, payload: yield* encodeInSteps(command) } : proposal
      if (proposer === this.#proposer && proposer.epoch === epoch) return prepared
    }
  }

  /** Passes collected writes to the core, in order and in batches. While the log is closed, they stay collected. */
  flush(): void {
    while (this.#gathered.length > 0 && !this.#isClosed()) {
      const batch = this.#gathered.splice(0, PROPOSALS_PER_BATCH_MAX)
      if (this.#propose(batch.map(({ payload }) => payload))) continue
      // The whole batch was refused, so everything admitted after it is invalid too.
      this.abandon(new RaftwayError('WRITE_UNCERTAIN', 'the write was not appended to the log'))
    }
  }

  /** Returns the command that this node proposed with exactly these bytes, once. Null for other entries. */
  consumeProposed(data: Uint8Array): WriteCommand | null {
    const command = this.#commands.get(data)
    if (command === undefined) return null
    this.#commands.delete(data)
    return command
  }

  /** A write was applied, whichever node proposed it. */
  onApplied(command: WriteCommand, result: WriteResult): void {
    this.#proposer.settled(command)
    this.#bytes -= this.#inFlight.get(command.key) ?? 0
    this.#inFlight.delete(command.key)
    const waiting = this.#pending.get(command.key)
    if (waiting === undefined) return
    this.#pending.delete(command.key)
    for (const { resolve, reject } of waiting) {
      if (result.ok) resolve(result)
      else reject(refusal(result))
    }
  }

  /** Leadership was lost, or the state was replaced. Pending writes may or may not commit. */
  abandon(error: RaftwayError, state?: ReplicatedState): void {
    this.#abandoned++
    if (state === undefined) this.#proposer.reset()
    else this.#proposer = new Proposer(state, this.#extensionRules)
    this.#gathered = []
    this.#inFlight.clear()
    this.#commands.clear()
    this.#bytes = 0
    this.failWaiting(error)
  }

  /** Fails all waiting callers with `error`. Their writes stay pending, and may still commit. */
  failWaiting(error: RaftwayError): void {
    for (const key of this.#pending.keys()) this.#end(key, error)
  }

  /**
   * Leadership was transferred to a node that has all entries proposed here. It commits them first, and this node
   * applies them as a follower. Writes not applied within `graceMs` fail as with `abandon`.
   */
  handOff(error: RaftwayError, graceMs: number): void {
    const tooLate = new RaftwayError('NOT_LEADER', 'leadership was transferred before the write')
    for (const { command } of this.#gathered) this.#end(command.key, tooLate)
    const kept = new Map(this.#pending)
    this.#pending.clear()
    this.abandon(error)
    for (const [key, waiting] of kept) this.#pending.set(key, waiting)
    this.#clock.after(graceMs, () => {
      for (const [key, waiting] of kept) {
        if (this.#pending.get(key) === waiting) this.#end(key, error)
      }
    })
  }

  #end(key: string, error: RaftwayError): void {
    const waiting = this.#pending.get(key) ?? []
    this.#pending.delete(key)
    for (const { reject } of waiting) reject(error)
  }

  /** Must run in the same turn as the admission: the next write is checked on top of this one. */
  #enqueue(
    request: WriteRequest,
    { command, predicted, unchanged, warnings = [], payload: encoded }: EncodedProposal,
  ): Promise<WriteResponse> {
    if (command !== null) this.#gate().assertAdmitted(command)
    if (request.dryRun) return Promise.resolve({ ...predicted, unchanged, warnings })
    if (command === null)
      return this.#withoutEntry({
        ...predicted,
        unchanged,
        ...(warnings.length > 0 && { warnings }),
      })
    // Leadership may have been lost and regained while a large write was prepared. Then other writes came in between.
    this.#assertWritable()
    const payload = encoded ?? encodeCommand(command)
    if (this.#bytes + payload.length > UNCOMMITTED_BYTES_MAX / 2) {
      const detail = `more than ${UNCOMMITTED_BYTES_MAX / 2} bytes of writes are waiting to commit`
      throw new RaftwayError('OVERLOADED', detail)
    }
    this.#bytes += payload.length
    this.#inFlight.set(command.key, (this.#inFlight.get(command.key) ?? 0) + payload.length)
    this.#proposer.markProposed(command)
    this.#gate().markProposed(command)
    this.#gathered.push({ command, payload })
    // Definitions from outside equal what decoding the log would give, field by field. The result of an edit may not,
    // so it is decoded from the log.
    if (request.action.type === 'operations') this.#commands.set(payload, command)
    this.#wake()
    const settled = this.#settlement(command.key)
    return warnings.length === 0 ? settled : settled.then((each) => ({ ...each, warnings }))
  }

  /** A repeated write returns its first result, which is committed. A no-op result must be confirmed first. */
  async #withoutEntry(response: WriteResponse): Promise<WriteResponse> {
    if (response.unchanged) await this.#confirmResponse()
    return response
  }

  async #refuse(refusal: RaftwayError): Promise<never> {
    await this.#confirmResponse()
    throw refusal
  }

  /**
   * A response without a log entry may depend on pending writes that never commit, or on an outdated state. It is valid
   * once those writes are applied, and a majority has confirmed this leader after the request.
   */
  async #confirmResponse(): Promise<void> {
    const abandoned = this.#abandoned
    try {
      await this.#confirm(this.#proposer.revision)
    } catch (error) {
      if (!isRaftwayError(error, 'TIMEOUT')) throw error
      throw new RaftwayError('NO_LEADER', 'no majority confirmed the response in time', {
        cause: error,
      })
    }
    if (abandoned === this.#abandoned) return
    throw new RaftwayError('NO_LEADER', 'leadership was lost before the response was certain')
  }

  #settlement(key: string): Promise<WriteResponse> {
    return new Promise((resolve, reject) => {
      const waiting = this.#pending.get(key) ?? []
      waiting.push({
        resolve: ({ revision, results }) => resolve({ revision, results, unchanged: false }),
        reject,
      })
      this.#pending.set(key, waiting)
    })
  }
}

/** Returns the result, or the RaftwayError that it throws. */
function orRefusal<T>(prepare: () => T): T | RaftwayError {
  try {
    return prepare()
  } catch (error) {
    return asRefusal(error)
  }
}

function asRefusal(error: unknown): RaftwayError {
  if (isRaftwayError(error)) return error
  throw error
}

function isSmall({ action }: WriteRequest): boolean {
  if (action.type === 'edit') return true
  if (action.type !== 'operations' || action.operations.length > SMALL_WRITE_OPERATIONS)
    return false
  let routes = 0
  let chars = 0
  for (const each of action.operations) {
    // Every API may have to be checked with new Defaults.
    if ((each.op === 'put' ? each.definition.kind : each.kind) === 'Defaults') return false
    if (each.op === 'delete') continue
    if (each.definition.kind === 'Api') routes += each.definition.spec.routes.length
    chars += inputText(each.definition).length
    if (chars > SMALL_WRITE_BYTES) return false
  }
  return routes <= SMALL_WRITE_OPERATIONS
}

/** Converts a refusal of the state machine into an error for the caller. */
function refusal(result: Extract<WriteResult, { ok: false }>): RaftwayError {
  const path = result.at === null ? '' : `operations.${result.at}`
  return new RaftwayError(result.code, result.detail, {
    issues: [{ path, message: result.detail }],
    extra: { currentRevision: result.currentRevision },
  })
}
