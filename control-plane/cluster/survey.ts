import type { z } from 'zod'
import { describeError, isRaftwayError } from '#shared/base/errors.ts'
import type { Auth, NodeAddress, NodeId, PeerIdentity, Transport } from '../ports.ts'
import { helloResponseSchema, type FormingResponder } from './forming-responder.ts'
import type { FreshNode } from './founders.ts'
import type { Expansion } from './join-list.ts'
import { FORM_CALL_MS_MAX, FORM_CONTACTS_MAX } from '../base/peer-bounds.ts'

/** After this many rounds without a response, an address outside the join list is forgotten. */
const SILENT_ROUNDS_MAX = 50

/** A node's response in one round. */
export type SurveyResponse = {
  readonly id: NodeId
  readonly name: string
  /** The address that was queried. */
  readonly asked: string
  /** The cluster that the node belongs to, or null. */
  readonly clusterId: string | null
  /** Undefined for a node without an API. */
  readonly auth: Auth | undefined
  /** What a node without a cluster reports about itself. */
  readonly fresh: FreshNode | null
}

/** All responses of one round. */
export type Round = {
  /** One entry per node, without this one. */
  readonly sightings: readonly SurveyResponse[]
  /** Addresses that did not respond, and why. */
  readonly silent: ReadonlyMap<string, string>
  /** Why a reachable node refuses this one, or this one refuses it; null if no node did. */
  readonly refusal: string | null
}

/** Contacts all known nodes: the join list, nodes that called, and nodes that others reported. */
export class Survey {
  readonly #responder: FormingResponder
  readonly #call: Transport['call']
  readonly #expand: () => Promise<Expansion>
  /** The latest addresses of each join list entry. */
  readonly #found = new Map<string, readonly string[]>()
  /** Addresses of the join list, and entries that could not be resolved. */
  #list: Map<string, NodeId | null>
  /** Addresses that other nodes reported, with the number of rounds without a response. */
  readonly #reported = new Map<string, number>()

  /** `expand` resolves the join list before every round. */
  constructor(options: {
    readonly responder: FormingResponder
    readonly join: readonly string[]
    readonly expand: () => Promise<Expansion>
    readonly call: Transport['call']
  }) {
    this.#responder = options.responder
    this.#expand = options.expand
    this.#call = options.call
    this.#list = new Map(options.join.map((peer) => [peer, null]))
  }

  /** The join list with the nodes that answered there. */
  get list(): ReadonlyMap<string, NodeId | null> {
    return this.#list
  }

  /** Whether the join list contains only this node. */
  get isAlone(): boolean {
    const { id, peer } = this.#responder.self
    return [...this.#list].every(([entry, meant]) => meant === id || entry === peer)
  }

  /** Queries all known nodes and those at `further` in parallel. All requests are sent after this call began. */
  async query(further: readonly string[]): Promise<Round> {
    const { self, callers } = this.#responder
    const silent = new Map<string, string>()
    let refusal: string | null = null
    await this.#lookUp(silent)
    const addresses = new Set([...this.#list.keys(), ...callers, ...this.#reported.keys()])
    for (const entry of silent.keys()) addresses.delete(entry)
    for (const peer of further) addresses.add(peer)
    // This node contacts itself only if the join list may contain it under another name.
    if (!this.#list.has(self.peer)) addresses.delete(self.peer)
    const responses = await Promise.all(
      [...addresses].map((peer) =>
        this.#hello(peer).catch((error: unknown) => {
          silent.set(peer, describeError(error))
          if (isRaftwayError(error, 'PEER_REFUSED')) refusal = error.message
          return null
        }),
      ),
    )
    const sightings = new Map<NodeId, SurveyResponse>()
    for (const sighting of responses) {
      if (sighting === null) continue
      if (this.#list.has(sighting.asked)) this.#list.set(sighting.asked, sighting.id)
      // A node with two addresses counts once. If one of its responses reports a cluster, that response wins.
      const isOlder = (sightings.get(sighting.id)?.clusterId ?? null) !== null
      if (sighting.id !== self.id && !isOlder) sightings.set(sighting.id, sighting)
    }
    this.#forgetSilent(silent)
    return { sightings: [...sightings.values()], silent, refusal }
  }

  /** Resolves the join list again. An entry that fails keeps its old addresses, or counts as one silent node. */
  async #lookUp(silent: Map<string, string>): Promise<void> {
    const { peers, failed } = await this.#expand()
    for (const [entry, found] of peers) this.#found.set(entry, found)
    for (const [entry, reason] of failed) silent.set(entry, reason)
    const before = this.#list
    this.#list = new Map()
    for (const entry of [...peers.keys(), ...failed.keys()]) {
      for (const peer of this.#found.get(entry) ?? [entry]) {
        this.#list.set(peer, before.get(peer) ?? null)
      }
    }
  }

  async #hello(peer: string): Promise<SurveyResponse> {
    const { from, body } = await this.#call(peer, { type: 'hello', body: null }, FORM_CALL_MS_MAX)
    const { id, name, clusterId, auth } = from
    const who = { id, name, asked: peer, auth }
    if (clusterId !== null) return { ...who, clusterId, fresh: null }
    const response = helloResponseSchema.parse(body)
    this.#addContacts(response.contacts)
    const fresh =
      response.clusterId === null ? { ...response, address: toAddress(from), options: from } : null
    return { ...who, clusterId: response.clusterId, fresh }
  }

  #addContacts(contacts: z.infer<typeof helloResponseSchema>['contacts']): void {
    for (const peer of contacts) {
      if (this.#reported.size >= FORM_CONTACTS_MAX) return
      if (!this.#reported.has(peer)) this.#reported.set(peer, 0)
    }
  }

  #forgetSilent(silent: ReadonlyMap<string, string>): void {
    for (const [peer, rounds] of this.#reported) {
      this.#reported.set(peer, silent.has(peer) ? rounds + 1 : 0)
      if (rounds < SILENT_ROUNDS_MAX) continue
      this.#reported.delete(peer)
      this.#responder.forget(peer)
    }
  }
}

function toAddress({ id, name, api, peer, release }: PeerIdentity): NodeAddress {
  return { id, name, api, peer, ...(release && { release }) }
}
