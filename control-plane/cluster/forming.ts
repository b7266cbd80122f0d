import { randomBytes } from 'node:crypto'
import { z } from 'zod'
import { backoffMs } from '#shared/base/backoff.ts'
import { describeError, isRaftwayError, levelOfFailure, RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Random } from '#shared/base/random.ts'
import type { Clock } from '../base/clock.ts'
import type { Lookup, NodeAddress, NodeId, Transport } from '../ports.ts'
import type { FormingResponder, Invite } from './forming-responder.ts'
import { chooseFounders, listSize } from './founders.ts'
import { expandJoin } from './join-list.ts'
import {
  boundTo,
  resolveFormation,
  findCluster,
  type Formation,
  type PromisedState,
  type FormationState,
} from './formation-state.ts'
import { Survey, type Round, type SurveyResponse } from './survey.ts'
import { FORM_CALL_MS_MAX, FORM_LOG_MS } from '../base/peer-bounds.ts'

const FORM_POLL_MS = 100
const FORM_JOIN_MS_MAX = 10_000
const FORM_RETRY_MS_MAX = 5_000
/** If not every founder responds to a proposal in this time, it is dropped and the node tries others. */
const FORM_PROPOSAL_MS_MAX = 10_000

export { FormingResponder } from './forming-responder.ts'

export type FormingOptions = {
  /** Answers other nodes for this one, and holds its formation state. */
  readonly responder: FormingResponder
  /** Peer addresses. They may include this node's own. */
  readonly join: readonly string[]
  /** Resolves the join list, in every round; null if all entries are addresses. */
  readonly lookup: Lookup | null
  /** The member id that this node had before it lost its data. It asks to replace that member. */
  readonly replaces?: NodeId
  /** Number of nodes that found the cluster. Null to only join, or to found alone without a join list. */
  readonly expect: number | null
  readonly call: Transport['call']
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly signal: AbortSignal
}

/**
 * Finds a cluster for a node without data. It founds one with other nodes or joins one. Without a join list it founds one alone.
 * Retries until it succeeds. Rejects with STOPPING when aborted, and if the notes cannot be written. The result is durable: after a
 * crash it resolves with the same result.
 *
 * Founding is a two-phase commit. The proposer is the lowest id of N free nodes that see each other. It binds itself to a proposal and
 * asks the others to do the same. Once all N are bound, it founds the cluster. The others follow when the proposer notifies them, or
 * when they contact a node of that cluster.
 *
 * No node is in two clusters. It is bound to one at a time, on disk before other nodes learn of it. The binding is permanent once the
 * node has founded or joined. A founder that has only asked to join is released if its whole join list responds, and no node belongs to
 * that cluster any more: an empty cluster of one gives itself up when it gets a join list.
 *
 * No two clusters arise from one join list. Founders are more than half of it, so any two sets of founders share a node (`mayFound`),
 * and that node is bound to one of them at a time.
 *
 * A node is released only when the proposed cluster can never exist:
 *
 * - a cluster exists from the moment its proposer founds it
 * - the proposer never founds a proposal that it has released
 * - a bound node learns of the release from the proposer itself, by a request sent after the node was bound
 *
 * Lost, late and repeated messages are harmless. An agreement counts only for the attempt that asked for it. A late proposal binds a
 * node only until it asks the proposer again.
 *
 * The price is that of every two-phase commit: while the proposer of an unfinished proposal is down, the bound nodes wait for it. If
 * its disk is lost, another node responds at its address. When the others see that no founder has founded anything, they release the
 * proposal.
 */
export async function formOrJoin(options: FormingOptions): Promise<Formation> {
  const { responder, join, expect, signal, random } = options
  if (join.length === 0 && (expect ?? 1) === 1) await responder.foundAlone(newClusterId())
  const search = new Search(options)
  for (;;) {
    if (signal.aborted) throw new RaftwayError('STOPPING', 'this node is stopping')
    const state = await responder.state()
    const formation = resolveFormation(state, responder.self.id)
    if (formation !== null) return formation
    await search.step(state)
    await search.pause(FORM_POLL_MS / 2 + random.below(FORM_POLL_MS))
  }
}

/** Refusals that no retry of this process can change. */
const FINAL_REFUSALS = ['JOIN_REFUSED', 'TOKEN_USED_UP', 'FORBIDDEN'] as const

const referralSchema = z.object({ leader: z.string() })

class Search {
  readonly #options: FormingOptions
  readonly #survey: Survey
  /** Time of the last log line per level. */
  readonly #loggedMs = new Map<string, number>()
  /** When this process first sent the current proposal. */
  #proposedMs: number | null = null
  /** No proposal or join request is sent before this time. */
  #restUntilMs = 0
  #joinFailures = 0

  constructor(options: FormingOptions) {
    const { responder, join, lookup, call } = options
    this.#options = options
    this.#survey = new Survey({ responder, join, call, expand: () => expandJoin(join, lookup) })
    this.#observe([], false)
  }

  /** Runs one survey round and acts on the result. */
  async step(state: FormationState): Promise<void> {
    const { responder } = this.#options
    const further = state.type === 'promised' ? state.founders.map(({ peer }) => peer) : []
    const round = await this.#survey.query(further)
    if (round.refusal !== null) this.#log('error', {}, `forming: ${round.refusal}`)
    this.#observe(
      round.sightings,
      round.sightings.some(({ clusterId }) => clusterId !== null),
    )
    // The results are compared with the state from before the first request.
    if (state.type === 'promised') await this.#settle(state, round)
    else if (state.type === 'joining') await this.#join(state, round)
    else if ((await responder.state()) === state) await this.#begin(round)
  }

  /** Waits for `ms`, or until something changes or the search is aborted. */
  pause(ms: number): Promise<void> {
    const { clock, responder, signal } = this.#options
    return new Promise((resolve) => {
      const over = (): void => {
        cancel()
        signal.removeEventListener('abort', over)
        responder.onUpdate(() => {})
        resolve()
      }
      const cancel = clock.after(ms, over)
      signal.addEventListener('abort', over)
      responder.onUpdate(over)
    })
  }

  #observe(sightings: readonly SurveyResponse[], hasCluster: boolean): void {
    const { responder, expect } = this.#options
    const sees = sightings.filter(({ fresh }) => fresh !== null).map(({ id }) => id)
    responder.observe({ expect, list: this.#survey.list, sees, hasCluster })
  }

  /** For a free node: joins a cluster that it sees, or proposes one, or waits. */
  async #begin(round: Round): Promise<void> {
    const { responder, expect, logger } = this.#options
    const clusters = new Set(round.sightings.map(({ clusterId }) => clusterId))
    clusters.delete(null)
    const [clusterId] = clusters
    if (clusters.size > 1) {
      return this.#log(
        'error',
        { clusters: [...clusters] },
        'the join list leads to more than one cluster: not joining any of them',
      )
    }
    if (typeof clusterId === 'string') {
      await responder.beginJoin(clusterId)
      return
    }
    if (expect === null) return this.#logAlone(round)
    const { self } = responder
    const fresh = round.sightings.flatMap((sighting) => sighting.fresh ?? [])
    const { options } = responder
    const choice = chooseFounders({ self, options, expect, list: this.#survey.list, fresh })
    if (!choice.ok) {
      const silent = Object.fromEntries(round.silent)
      const level = choice.isMistake === true ? 'error' : 'info'
      return this.#log(level, { silent }, `forming: ${choice.missing}`)
    }
    if (this.#isResting()) return
    this.#proposedMs = null
    const { founders } = choice
    const proposal = { clusterId: newClusterId(), founders: [...founders] }
    const state = await responder.propose(proposal)
    // Another proposal may have been faster. Then its proposer drives it.
    if (boundTo(state) !== proposal.clusterId || state.type !== 'promised') return
    const names = founders.map(({ name }) => name)
    logger.info({ founders: names, listed: listSize(this.#survey.list) }, 'proposing a cluster')
    await this.#drive(state)
  }

  /** For a node bound to a proposal: determines its outcome. */
  async #settle(promise: PromisedState, round: Round): Promise<void> {
    const { responder, logger } = this.#options
    const { clusterId, proposer, founders } = promise
    if (round.sightings.some((sighting) => sighting.clusterId === clusterId)) {
      await responder.found(promise)
    } else if (proposer === responder.self.id) {
      await this.#drive(promise)
    } else if (isGivenUp(promise, round, responder.self)) {
      logger.info({ clusterId }, 'the proposed cluster was abandoned: accepting other proposals')
      await responder.release(promise)
    } else {
      const { name, peer } = founders.find(({ id }) => id === proposer) ?? responder.self
      this.#log(
        'info',
        { clusterId, proposer: name, peer },
        'waiting for the proposer of a cluster',
      )
    }
  }

  /** For the proposer: asks every founder, and founds the cluster once all have agreed. */
  async #drive(promise: PromisedState): Promise<void> {
    const { responder, clock, logger, random } = this.#options
    this.#proposedMs ??= clock.monotonic()
    const { clusterId, founders } = promise
    const others = founders.filter(({ id }) => id !== responder.self.id)
    const responses = await Promise.all(
      others.map((founder) => this.#requestAgreement(founder, promise)),
    )
    if (responses.every((answer) => answer === 'agreed')) {
      if (findCluster(await responder.found(promise)) !== clusterId) return
      logger.info({ clusterId, founders: founders.map(({ name }) => name) }, 'founded a cluster')
      await Promise.all(others.map((founder) => this.#notifyFounder(founder, clusterId)))
      return
    }
    const isLate = clock.monotonic() - this.#proposedMs > FORM_PROPOSAL_MS_MAX
    if (!isLate && !responses.includes('refused')) return
    logger.info({ clusterId, isLate }, 'withdrawing the cluster proposal')
    await responder.release(promise)
    // A random delay, so that two competing proposers do not collide again.
    this.#rest(random.below(20 * FORM_POLL_MS))
  }

  async #requestAgreement(
    founder: NodeAddress,
    { clusterId, founders }: PromisedState,
  ): Promise<'agreed' | 'refused' | 'unknown'> {
    const { call, logger } = this.#options
    try {
      const note = { type: 'form-propose', body: { clusterId, founders } }
      const { from } = await call(founder.peer, note, FORM_CALL_MS_MAX)
      if (from.id === founder.id) return 'agreed'
      logger.warn(
        { founder: founder.name, answers: from.name },
        'another node responds at the address of a founder',
      )
      return 'refused'
    } catch (error) {
      if (isRaftwayError(error, 'PEER_UNREACHABLE', 'TIMEOUT', 'STOPPING')) return 'unknown'
      logger.info({ founder: founder.name, err: error }, 'a founder does not agree')
      return 'refused'
    }
  }

  /** Best effort: a founder that misses this message contacts a node of the cluster later. */
  async #notifyFounder(founder: NodeAddress, clusterId: string): Promise<void> {
    const { call, logger } = this.#options
    const note = { type: 'form-commit', body: { clusterId } }
    await call(founder.peer, note, FORM_CALL_MS_MAX).catch((error: unknown) => {
      logger[levelOfFailure(error)](
        { founder: founder.name, err: error },
        'a founder does not know yet that the cluster exists',
      )
    })
  }

  async #join(joining: Extract<FormationState, { type: 'joining' }>, round: Round): Promise<void> {
    const { responder, expect, random, logger } = this.#options
    const { clusterId } = joining
    const members = round.sightings.filter((sighting) => sighting.clusterId === clusterId)
    const member = members[random.below(Math.max(1, members.length))]
    if (member === undefined && expect !== null && round.silent.size === 0) {
      logger.info({ clusterId }, 'the cluster that this node was joining no longer exists')
      await responder.release(joining)
      return
    }
    if (member === undefined) {
      return this.#log(
        'warn',
        { clusterId },
        'no node of the cluster that this node is joining responds',
      )
    }
    if (this.#isResting()) return
    const invite = await this.#requestJoin(member).catch((error: unknown) => {
      this.#onRefused(member, clusterId, error)
    })
    if (invite === undefined) return
    await responder.finishJoin(invite)
    logger.info({ clusterId, by: member.name }, 'joined a cluster')
  }

  #onRefused(by: SurveyResponse, clusterId: string, error: unknown): void {
    const { random, logger } = this.#options
    if (isRaftwayError(error, ...FINAL_REFUSALS)) throw error
    const isTaken = isRaftwayError(error, 'MEMBER_EXISTS', 'MEMBERSHIP_REFUSED')
    const isOurs = isTaken || isRaftwayError(error, 'VERSION_TOO_OLD', 'MEMBER_REMOVED')
    const hint = isTaken
      ? ': start this node under another name or peer address, or remove that member'
      : ''
    logger[isOurs ? 'error' : 'info'](
      { clusterId, by: by.name, err: error },
      `was not admitted: ${describeError(error)}${hint}`,
    )
    const delayMs = backoffMs(this.#joinFailures++, FORM_POLL_MS, FORM_RETRY_MS_MAX)
    this.#rest(delayMs / 2 + random.below(delayMs))
  }

  /** A follower may respond with `{ leader }`, the leader's peer address, instead of forwarding the request. */
  async #requestJoin(member: SurveyResponse): Promise<Invite> {
    const { call, responder, replaces } = this.#options
    const note = { type: 'join', body: { ...responder.self, replaces } }
    const { body } = await call(member.asked, note, FORM_JOIN_MS_MAX)
    const referral = referralSchema.safeParse(body)
    if (!referral.success) return responder.openInvite(body)
    return responder.openInvite((await call(referral.data.leader, note, FORM_JOIN_MS_MAX)).body)
  }

  #isResting(): boolean {
    return this.#options.clock.monotonic() < this.#restUntilMs
  }

  #rest(ms: number): void {
    this.#restUntilMs = this.#options.clock.monotonic() + ms
  }

  #logAlone(round: Round): void {
    if (this.#survey.isAlone) {
      const text =
        'the join list contains only this node, so it will wait forever: add other nodes, or omit --join'
      return this.#log('error', {}, text)
    }
    this.#log(
      'info',
      { silent: Object.fromEntries(round.silent) },
      'no cluster to join has responded yet',
    )
  }

  /** Logs at most once per FORM_LOG_MS and level, not in every round. */
  #log(level: 'info' | 'warn' | 'error', fields: object, text: string): void {
    const nowMs = this.#options.clock.monotonic()
    if (nowMs - (this.#loggedMs.get(level) ?? -Infinity) < FORM_LOG_MS) return
    this.#loggedMs.set(level, nowMs)
    this.#options.logger[level](fields, text)
  }
}

/**
 * Whether `round` proves that the promised cluster can never exist. All of its responses must be newer than the promise.
 */
function isGivenUp(promise: PromisedState, round: Round, self: NodeAddress): boolean {
  const { clusterId, founders } = promise
  const seen = new Map(round.sightings.map((sighting) => [sighting.id, sighting]))
  const proposer = seen.get(promise.proposer)
  if (proposer !== undefined) {
    return proposer.clusterId !== clusterId && proposer.fresh?.bound !== clusterId
  }
  // The proposer's disk is lost. It may have founded the cluster before. If no other founder belongs to that cluster,
  // the proposer was its only member.
  const isReplaced = (founder: NodeAddress): boolean =>
    round.sightings.some(({ asked, id }) => asked === founder.peer && id !== founder.id)
  return founders.every((founder) => {
    if (founder.id === self.id) return true
    const sighting = seen.get(founder.id)
    return sighting === undefined ? isReplaced(founder) : sighting.clusterId !== clusterId
  })
}

/** 128 random bits, so that cluster ids never collide. */
function newClusterId(): string {
  return randomBytes(16).toString('hex')
}
