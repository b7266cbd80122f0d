import { z } from 'zod'
import { BoundedMap } from '#shared/base/bounded-map.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { CommonOptions, NodeAddress, NodeId, PeerIdentity, PeerNote } from '../ports.ts'
import { describeDifference } from './common-options.ts'
import { mayFound, type JoinList } from './founders.ts'
import {
  boundTo,
  identitySchema,
  findCluster,
  nodeAddressSchema,
  proposalSchema,
  formationStateSchema,
  type PromisedState,
  type Proposal,
  type FormationState,
} from './formation-state.ts'
import { FORM_CONTACTS_MAX } from '../base/peer-bounds.ts'

/** Small values that survive a restart. `put` resolves when the value is durable. */
export type Notes = {
  get(key: string): Promise<unknown>
  put(key: string, value: unknown): Promise<void>
}

/** What a node without a cluster knows about other nodes. `formOrJoin` keeps it current. */
export type View = {
  readonly expect: number | null
  readonly list: JoinList
  readonly sees: readonly NodeId[]
  /** A node of an existing cluster answered recently, so no new cluster is needed. */
  readonly hasCluster: boolean
}

/** The response of a node without a cluster to `hello`. */
export const helloResponseSchema = z.object({
  /** The cluster that it has just founded or joined, or null. */
  clusterId: z.string().nullable(),
  /** The cluster or proposal that it is bound to, or null. */
  bound: z.string().nullable(),
  expect: z.int().nullable(),
  sees: z.array(z.int()).max(10 * FORM_CONTACTS_MAX),
  lists: z.array(z.int()).max(10 * FORM_CONTACTS_MAX),
  /** Peer addresses of other nodes that it knows. */
  contacts: z.array(z.string().max(300)).max(10 * FORM_CONTACTS_MAX),
})

const inviteSchema = z.object({
  identity: identitySchema,
  members: z.array(nodeAddressSchema),
})

/** A cluster's confirmation that the node is a member. */
export type Invite = z.infer<typeof inviteSchema>

const commitSchema = z.object({ clusterId: z.string() })

const KEY = 'forming'
const NOTHING_SEEN: View = { expect: null, list: new Map(), sees: [], hasCluster: false }

/**
 * Holds the formation state of a node without a cluster. It makes one decision at a time, and stores every change before reporting it
 * to other nodes. Answers `hello`, `form-propose`, `form-commit` and `invite`. All other calls get NOT_FORMED.
 */
export class FormingResponder {
  readonly #self: () => NodeAddress
  readonly #notes: Notes
  readonly #logger: Logger
  readonly options: CommonOptions
  #state: FormationState | null = null
  /** Decisions run one after another: two proposals must not both find the node free. */
  #turn: Promise<unknown> = Promise.resolve()
  #failure: RaftwayError | null = null
  #view = NOTHING_SEEN
  /** Peer addresses of nodes that called, oldest first. They may be nodes that this one is looking for. */
  readonly #callers = new BoundedMap<string, true>(FORM_CONTACTS_MAX)
  #onDelta: () => void = () => {}

  /** `self().id` must stay the same as long as the notes exist. */
  constructor(options: {
    readonly self: () => NodeAddress
    readonly notes: Notes
    readonly logger: Logger
    readonly options?: CommonOptions
  }) {
    this.#self = options.self
    this.#notes = options.notes
    this.#logger = options.logger
    this.options = options.options ?? {}
  }

  get self(): NodeAddress {
    return this.#self()
  }

  get callers(): readonly string[] {
    return [...this.#callers.keys()]
  }

  /** Forgets a caller that no longer answers. */
  forget(peer: string): void {
    this.#callers.delete(peer)
  }

  /** The current state. Rejects with STORAGE_CORRUPT if the stored state cannot be read. */
  state(): Promise<FormationState> {
    return this.#decide((state) => state)
  }

  observe(view: View): void {
    this.#view = view
  }

  /** Registers a callback for the next state change or new caller. Replaces the previous callback. */
  onUpdate(hear: () => void): void {
    this.#onDelta = hear
  }

  /** Binds the node to its own proposal if it is free. Returns the resulting state, which may be another one. */
  propose(proposal: Proposal): Promise<FormationState> {
    return this.#decide((state) =>
      state.type === 'fresh' ? { type: 'promised', ...proposal, proposer: this.self.id } : state,
    )
  }

  /** Releases a promise or a request to join. Does nothing if the state has changed since. */
  release(
    binding: Extract<FormationState, { type: 'promised' | 'joining' }>,
  ): Promise<FormationState> {
    return this.#decide((state) => (state === binding ? { type: 'fresh' } : state))
  }

  /** Turns the promise into a founded cluster. */
  found(promise: PromisedState): Promise<FormationState> {
    return this.#decide((state) => (state === promise ? this.#founded(promise) : state))
  }

  /** Founds a cluster with only this node. */
  foundAlone(clusterId: string): Promise<FormationState> {
    return this.#decide((state) =>
      state.type === 'fresh' ? this.#founded({ clusterId, founders: [this.self] }) : state,
    )
  }

  /** Binds the node to a cluster before it asks to join. */
  beginJoin(clusterId: string): Promise<FormationState> {
    return this.#decide((state) =>
      state.type === 'fresh' ? { type: 'joining', clusterId } : state,
    )
  }

  /** Records that the cluster has admitted the node. */
  finishJoin(invite: Invite): Promise<FormationState> {
    return this.#decide((state) =>
      state.type === 'joining' && state.clusterId === invite.identity.clusterId
        ? { type: 'joined', ...invite }
        : state,
    )
  }

  /** Reads the response to `join`, or the body of `invite`. Throws INVALID_REQUEST. */
  openInvite(body: unknown): Invite {
    return parse(inviteSchema, body, 'join or invite')
  }

  async onCall(from: PeerIdentity, call: PeerNote): Promise<unknown> {
    switch (call.type) {
      case 'hello':
        return this.#onHello(from)
      case 'form-propose':
        return this.#onPropose(from, parse(proposalSchema, call.body, call.type))
      case 'form-commit':
        return this.#onCommit(parse(commitSchema, call.body, call.type).clusterId)
      case 'invite':
        return this.#onInvite(from, this.openInvite(call.body))
      default:
        throw new RaftwayError('NOT_FORMED', `${this.self.name} has not joined a cluster yet`)
    }
  }

  async #onHello(from: PeerIdentity): Promise<z.infer<typeof helloResponseSchema>> {
    const state = await this.state()
    const { expect, list, sees } = this.#view
    if (from.id !== this.self.id && from.clusterId === null) this.#remember(from.peer)
    return {
      clusterId: findCluster(state),
      bound: boundTo(state),
      expect,
      sees: [...sees],
      lists: [...list.values()].filter((id) => id !== null),
      contacts: this.callers.filter((peer) => peer !== from.peer),
    }
  }

  async #onPropose(from: PeerIdentity, proposal: Proposal): Promise<null> {
    await this.#decide((state) => {
      const isRepeat =
        state.type === 'promised' &&
        state.clusterId === proposal.clusterId &&
        state.proposer === from.id
      if (isRepeat) return state
      const refusalReason = this.#objection(state, from, proposal)
      if (refusalReason !== null) throw new RaftwayError('MEMBERSHIP_REFUSED', refusalReason)
      return { type: 'promised', ...proposal, proposer: from.id }
    })
    const { clusterId } = proposal
    this.#logger.info({ clusterId, proposer: from.name }, 'agreed to found a cluster')
    return null
  }

  #objection(state: FormationState, from: PeerIdentity, { founders }: Proposal): string | null {
    const { id, name } = this.self
    const { expect, list, hasCluster } = this.#view
    const ids = founders.map((founder) => founder.id)
    if (state.type !== 'fresh') return `${name} is bound to cluster ${boundTo(state)}`
    if (hasCluster) return `${name} sees a cluster that it can join`
    const difference = describeDifference({ ...this.options, name }, from)
    if (difference !== null) return difference
    if (expect !== ids.length) return `${name} expects ${expect ?? 'no'} founders`
    if (ids[0] !== from.id || !ids.includes(id)) return `${name} is not among the founders`
    if (ids.some((one, at) => at > 0 && one <= (ids[at - 1] ?? 0)))
      return 'founders are not in order'
    return mayFound(founders, list, id) ? null : `${name} sees too few founders in its join list`
  }

  async #onCommit(clusterId: string): Promise<null> {
    const state = await this.#decide((now) =>
      now.type === 'promised' && now.clusterId === clusterId ? this.#founded(now) : now,
    )
    if (findCluster(state) === clusterId) return null
    throw new RaftwayError(
      'MEMBERSHIP_REFUSED',
      `${this.self.name} has not agreed to found cluster ${clusterId}`,
    )
  }

  async #onInvite(from: PeerIdentity, invite: Invite): Promise<null> {
    const { identity } = invite
    const state = await this.#decide((now) => {
      if (identity.nodeId !== this.self.id || findCluster(now) !== null) return now
      const isFree = boundTo(now) === null || boundTo(now) === identity.clusterId
      return isFree && now.type !== 'promised' ? { type: 'joined', ...invite } : now
    })
    if (findCluster(state) === identity.clusterId && identity.nodeId === this.self.id) {
      this.#logger.info(
        { clusterId: identity.clusterId, by: from.name },
        'was invited into a cluster',
      )
      return null
    }
    throw new RaftwayError(
      'MEMBERSHIP_REFUSED',
      `${this.self.name} (${this.self.id}) is bound to ${boundTo(state) ?? 'nothing'} and cannot be invited`,
    )
  }

  #founded({ clusterId, founders }: Proposal): FormationState {
    return { type: 'founded', clusterId, founders }
  }

  #remember(peer: string): void {
    if (this.#callers.get(peer) === true) return
    this.#callers.set(peer, true)
    this.#onDelta()
  }

  /**
   * Runs a decision on the current state, after all earlier decisions. Resolves with the new state once it is durable.
   */
  #decide(step: (state: FormationState) => FormationState): Promise<FormationState> {
    const decision = this.#turn.then(() => this.#transition(step))
    // The caller gets the error. The next decision does not depend on it.
    this.#turn = decision.catch(() => {})
    return decision
  }

  async #transition(step: (state: FormationState) => FormationState): Promise<FormationState> {
    // After a failed write the state on disk is unknown until the process restarts.
    if (this.#failure !== null) throw this.#failure
    const state = this.#state ?? (await this.#read())
    this.#state = state
    const next = step(state)
    if (next === state) return state
    try {
      await this.#notes.put(KEY, next)
    } catch (cause) {
      this.#failure = new RaftwayError(
        'INTERNAL',
        'the cluster formation state could not be written',
        {
          cause,
        },
      )
      throw this.#failure
    }
    this.#state = next
    this.#onDelta()
    return next
  }

  async #read(): Promise<FormationState> {
    const note = (await this.#notes.get(KEY)) ?? { type: 'fresh' }
    const parsed = formationStateSchema.safeParse(note)
    if (parsed.success) return parsed.data
    throw new RaftwayError('STORAGE_CORRUPT', 'the cluster formation state is damaged', {
      cause: parsed.error,
    })
  }
}

function parse<T>(schema: z.ZodType<T>, body: unknown, call: string): T {
  const parsed = schema.safeParse(body)
  if (parsed.success) return parsed.data
  throw new RaftwayError('INVALID_REQUEST', `the body of ${call} is not valid`, {
    cause: parsed.error,
  })
}
