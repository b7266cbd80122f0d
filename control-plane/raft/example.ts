// Three Raft nodes in one process: `node control-plane/raft/example.ts`. README.md explains it.
import { Random } from '#shared/base/random.ts'
import { NO_CONF_STATE } from './entry.ts'
import type { LogStorage } from './log/log-storage.ts'
import type { Entry, HardState, Message, NodeId } from './messages.ts'
import { RawNode } from './raw-node.ts'

const VOTERS = [1, 2, 3]
const TICKS_MAX = 100

/** The durable state of a node. This one is in memory, and is never compacted. */
class Disk implements LogStorage {
  hardState: HardState = { term: 0, vote: 0, commit: 0 }
  readonly #entries: Entry[] = []

  initialState(): ReturnType<LogStorage['initialState']> {
    return { hardState: this.hardState, confState: { ...NO_CONF_STATE, voters: VOTERS } }
  }

  firstIndex(): number {
    return 1
  }

  lastIndex(): number {
    return this.#entries.length
  }

  term(index: number): number | 'unavailable' {
    return index === 0 ? 0 : (this.#entries[index - 1]?.term ?? 'unavailable')
  }

  entries(low: number, high: number): readonly Entry[] {
    return this.#entries.slice(low - 1, high - 1)
  }

  snapshot(): null {
    return null
  }

  /** An entry replaces the one at its index, and all that follow. */
  append(entry: Entry): void {
    this.#entries.splice(entry.index - 1, Infinity, entry)
  }
}

/** `applied` is the state machine: the commands that the node has applied, in order. */
type Node = { readonly raft: RawNode; readonly disk: Disk; readonly applied: string[] }

const running = new Map<NodeId, Node>()
const network: Message[] = []

function start(id: NodeId, disk: Disk): void {
  const raft = new RawNode({
    id,
    storage: disk,
    applied: 0,
    random: new Random(id),
    electionTicks: 10,
    heartbeatTicks: 1,
    preVote: true,
    checkQuorum: true,
    readOnly: 'quorum',
    asyncStorageWrites: false,
    messageBytesMax: 1 << 20,
    committedBytesMax: 0,
    uncommittedBytesMax: 0,
    inflightMessagesMax: 256,
    inflightBytesMax: 0,
    disableProposalForwarding: false,
    disableConfChangeValidation: false,
    stepDownOnRemoval: true,
    log: null,
  })
  running.set(id, { raft, disk, applied: [] })
}

function handleReady({ raft, disk, applied }: Node): void {
  const ready = raft.ready()
  // 1. Persist. A vote or an acknowledgement must survive a crash before another node sees it.
  if (ready.hardState !== null) disk.hardState = ready.hardState
  for (const entry of ready.entries) disk.append(entry)
  // 2. Send. Messages may be lost, repeated or reordered.
  network.push(...ready.messages)
  // 3. Apply. Each leader begins its term with an empty entry.
  for (const { data } of ready.committed) {
    if (data.length > 0) applied.push(Buffer.from(data).toString())
  }
  raft.advance()
}

/** Advances time, and delivers the messages of each tick, until the condition holds. */
function runUntil(isDone: (nodes: readonly Node[]) => boolean): void {
  const nodes = [...running.values()]
  for (let ticks = 0; !isDone(nodes); ticks++) {
    if (ticks === TICKS_MAX) throw new Error(`no progress after ${TICKS_MAX} ticks`)
    for (const message of network.splice(0)) running.get(message.to)?.raft.step(message)
    for (const node of nodes) {
      node.raft.tick()
      while (node.raft.hasReady()) handleReady(node)
    }
  }
}

function electLeader(): [NodeId, Node] {
  runUntil((nodes) => nodes.some(({ raft }) => raft.role === 'leader'))
  for (const [id, node] of running) {
    if (node.raft.role !== 'leader') continue
    console.log(`node ${id} is the leader in term ${node.raft.term}`)
    return [id, node]
  }
  throw new Error('no leader')
}

function awaitApplied(command: string): void {
  runUntil((nodes) => nodes.every(({ applied }) => applied.includes(command)))
  for (const [id, { applied }] of running) console.log(`  node ${id} applied ${applied.join(', ')}`)
}

for (const id of VOTERS) start(id, new Disk())
const [firstId, first] = electLeader()
first.raft.propose([Buffer.from('x=1')])
awaitApplied('x=1')

console.log(`node ${firstId} crashes`)
running.delete(firstId)
const [, second] = electLeader()
second.raft.propose([Buffer.from('y=2')])
awaitApplied('y=2')

console.log(`node ${firstId} restarts from its disk`)
start(firstId, first.disk)
awaitApplied('y=2')
