import { parentPort, receiveMessageOnPort, workerData } from 'node:worker_threads'
import type { PlacedSecrets, Placeholders } from 'raftway/callers'
import { assert, BoundedMap, unreachable } from 'raftway/util'
import {
  SCRIPT_CPU_MS_MAX,
  SCRIPT_IMAGES_MAX,
  SCRIPT_OUTPUT_CHARS_MAX,
  SCRIPT_WAITING_BYTES_MAX,
  SCRIPTS_BATCH_MS,
  SCRIPTS_WAITING_BYTES_MAX,
  WARM_UP_MS,
} from './bounds.ts'
import { CallHost } from './call-host.ts'
import type { Image } from './image.ts'
import {
  estimateMs,
  RUNNING,
  RUNS,
  type FromScripts,
  type Report,
  type ScriptCall,
  type ToScripts,
  type TurnTime,
} from './protocol.ts'
import {
  flavorFor,
  Sandbox,
  type Flavor,
  type CompiledScript,
  type Outcome,
  type RunInput,
  type ScriptBody,
  type ScriptFault,
} from './sandbox.ts'
import type { ScriptOutput } from './changes.ts'
import { readOutput } from './read-output.ts'

const NOTHING: ScriptOutput = {}

// Runs scripts sequentially. The owner terminates the thread if a run hangs.

const state = workerData as Int32Array // See `RUNNING`.
const port = parentPort
assert(port !== null, 'this file runs as a worker thread')

/** A run that allocates this much forces a new instance, and costs time to collect the old one. */
const LARGE_BYTES = 4 * 1_024 * 1_024
const RENEWAL_MS = 30

/** A call that waits for responses. */
type SuspendedCall = {
  readonly given: ScriptCall
  readonly image: Image
  readonly host: CallHost
  readonly cpuMs: number
}

/** Ordered from least to most recently called. */
const compiled = new BoundedMap<number, CompiledScript>(SCRIPT_IMAGES_MAX)
const waiting = new Map<number, SuspendedCall>()
const queue: ToScripts[] = []
/** Queued calls that go back to the owner without running. */
const returned = new WeakSet<ToScripts>()
let isBusy = false
let warmUpLeftMs = WARM_UP_MS
let outbox: Report = { messages: [], turns: [] }
const sandboxes: Partial<Record<Flavor, Sandbox>> = { plain: await Sandbox.open('plain') }

port.on('message', (messages: readonly ToScripts[]) => {
  queue.push(...messages)
  if (!isBusy) void work()
})

/** Never rejects: a failure is reported as the run's outcome. */
async function work(): Promise<void> {
  isBusy = true
  let previous = 0
  let usedMs = 0
  for (let message = next(); message !== undefined; message = next()) {
    const given = message.type === 'fetched' ? waiting.get(message.call)?.given : message
    if (given === undefined || returned.delete(message)) {
      outbox.turns.push(given === undefined ? [0, 0] : null)
      continue
    }
    // Results must not wait for another script.
    if (given.script !== previous) flush()
    previous = given.script
    const flavor = flavorFor(given.source)
    const sandbox = (sandboxes[flavor] ??= await Sandbox.open(flavor))
    const time = handle(sandbox, message)
    if (time !== null) outbox.turns.push(time)
    usedMs += time === null ? 0 : estimateMs(time)
    if (usedMs > 2 * SCRIPTS_BATCH_MS) {
      returnCalls()
      usedMs = 0
    }
    if (!sandbox.needsRenewal) continue
    flush()
    await sandbox.renew()
  }
  flush()
  isBusy = false
}

function next(): ToScripts | undefined {
  if (queue.length === 0) receive()
  return queue.shift()
}

/** Queues the batches that have arrived meanwhile. The owner sends a bounded number of calls until it gets a report. */
function receive(): void {
  for (let got = port && receiveMessageOnPort(port); got; got = port && receiveMessageOnPort(port))
    queue.push(...(got.message as readonly ToScripts[]))
}

/** The batch has taken far longer than expected, so its other calls wait for a new turn. */
function returnCalls(): void {
  receive()
  for (const message of queue) if (message.type !== 'compile') returned.add(message)
}

/** Waking the other thread costs more than a small script, so messages are batched. */
function post(message: FromScripts): void {
  outbox.messages.push(message)
}

function flush(): void {
  if (outbox.messages.length === 0 && outbox.turns.length === 0) return
  port?.postMessage(outbox)
  outbox = { messages: [], turns: [] }
}

/** Returns the time of a turn. Null: the message is not one. */
function handle(sandbox: Sandbox, message: ToScripts): TurnTime | null {
  switch (message.type) {
    case 'compile':
      announce(message.script, compile(sandbox, message))
      return null
    case 'call':
      return begin(sandbox, message.call, message)
    case 'fetched':
      return resume(sandbox, message)
    default:
      return unreachable(message)
  }
}

function announce(script: number, result: CompiledScript | ScriptFault): void {
  if (result.type === 'failed') post({ type: 'unusable', script, reason: describeReason(result) })
  else post({ type: 'compiled', script, functions: result.functions })
}

function compile(
  sandbox: Sandbox,
  { script, source }: Pick<ScriptCall, 'script' | 'source'>,
): CompiledScript | ScriptFault {
  const known = compiled.get(script)
  const result = known ?? running(-script, () => sandbox.compile(source))
  return result.type === 'failed' ? result : compiled.set(script, result)
}

function begin(sandbox: Sandbox, call: number, given: ScriptCall): TurnTime {
  const { api, script, input, body } = given
  const isCompiled = compiled.get(script) !== undefined
  const ready = compile(sandbox, given)
  const compileMs = isCompiled ? 0 : sandbox.runCpuMs
  if (ready.type === 'failed') {
    post({ type: 'failed', call, reason: describeReason(ready), cpuMs: 0 })
    return [compileMs, compileMs]
  }
  const host = new CallHost(given, {
    fetch: (request) => post({ type: 'fetch', call, ...request }),
    log: (level, text) => post({ type: 'log', script, api, level, text }),
  })
  const held = { given, image: ready.image, host, cpuMs: SCRIPT_CPU_MS_MAX }
  const [cpuMs, elapsedMs] = go(sandbox, call, held, (run) => sandbox.call({ input, body, ...run }))
  return [cpuMs + compileMs, elapsedMs + compileMs]
}

function resume(
  sandbox: Sandbox,
  { call, answer, body }: Extract<ToScripts, { type: 'fetched' }>,
): TurnTime {
  const held = waiting.get(call)
  if (held === undefined) return [0, 0]
  waiting.delete(call)
  held.host.openFetches -= 1
  return go(sandbox, call, held, (run) => sandbox.resume({ ...run, input: answer, body }))
}

function go(
  sandbox: Sandbox,
  call: number,
  { given, image, host, cpuMs: leftMs }: SuspendedCall,
  run: (run: Omit<RunInput, 'input' | 'body'>) => Outcome,
): TurnTime {
  const [startMs, beforeBytes] = [performance.now(), sandbox.memoryBytes]
  const outcome = running(call, () =>
    run({ image, host: host.answer, cpuMs: leftMs + warmUpLeftMs }),
  )
  const usedMs = sandbox.runCpuMs
  warmUpLeftMs = Math.max(0, warmUpLeftMs - Math.max(0, usedMs - leftMs))
  const time = [usedMs, performance.now() - startMs] as const
  const renewalMs = sandbox.memoryBytes - beforeBytes > LARGE_BYTES ? RENEWAL_MS : 0
  const spentMs = SCRIPT_CPU_MS_MAX - leftMs + usedMs + renewalMs
  if (outcome.type === 'waiting' && host.openFetches > 0 && hasRoom(given.script, outcome.image)) {
    waiting.set(call, { given, image: outcome.image, host, cpuMs: Math.max(0, leftMs - usedMs) })
    return time
  }
  const opened = toResult(outcome, given, host)
  if (opened.type === 'done') post({ ...opened, call, cpuMs: spentMs })
  else
    post({
      type: 'failed',
      call,
      reason: host.secrets.named(describeReason(opened)),
      cpuMs: spentMs,
    })
  return time
}

/** Whether one more call may wait. Large calls could otherwise exhaust the gateway's memory. */
function hasRoom(script: number, { ownBytes }: Image): boolean {
  let [own, all] = [ownBytes, ownBytes]
  for (const { given, image } of waiting.values()) {
    all += image.ownBytes
    if (given.script === script) own += image.ownBytes
  }
  return own <= SCRIPT_WAITING_BYTES_MAX && all <= SCRIPTS_WAITING_BYTES_MAX
}

function toResult(
  outcome: Outcome,
  given: ScriptCall,
  host: CallHost,
): ReturnType<typeof withSecrets> {
  switch (outcome.type) {
    case 'failed':
      return outcome
    case 'waiting':
      return fault(
        host.openFetches === 0
          ? 'it is waiting for a promise that never settles'
          : 'too many of its calls are waiting for responses',
      )
    case 'done': {
      if (outcome.output.length > SCRIPT_OUTPUT_CHARS_MAX) {
        return fault(
          `it returned more than ${SCRIPT_OUTPUT_CHARS_MAX} characters in addition to the body`,
        )
      }
      if ((outcome.body?.length ?? 0) > given.bodyBytesMax) {
        return fault(`it returned a body of more than ${given.bodyBytesMax} bytes`)
      }
      return withSecrets(outcome, given, host.secrets)
    }
    default:
      return unreachable(outcome)
  }
}

function fault(reason: string): ScriptFault {
  return { type: 'failed', reason, place: '' }
}

/** Publishes the current run to the owner. */
function running<T>(what: number, run: () => T): T {
  Atomics.add(state, RUNS, 1)
  Atomics.store(state, RUNNING, what)
  try {
    return run()
  } finally {
    Atomics.store(state, RUNNING, 0)
  }
}

function describeReason({ reason, place }: ScriptFault): string {
  return place === '' ? reason : `${reason} (line ${place.replace(':', ', column ')})`
}

type Result = {
  readonly type: 'done'
  readonly output: string
  readonly body: ScriptBody
  readonly secrets: PlacedSecrets
}

/** Adds the values of the placeholders in a script's result. Only a request for a target may contain any. */
function withSecrets(
  { output, body }: Extract<Outcome, { type: 'done' }>,
  { isForTarget }: Pick<ScriptCall, 'isForTarget'>,
  placeholders: Placeholders,
): Result | ScriptFault {
  const found = placeholders.findIn(typeof body === 'string' ? `${output} ${body}` : output)
  if (found.length === 0) return { type: 'done', output, body, secrets: [] }
  const { changes, reply, state } = readOutput(output) ?? NOTHING
  if (changes === undefined || reply !== undefined || !isForTarget) {
    const reason = 'the response contains a Secret, which clients must not receive'
    return { type: 'failed', reason, place: '' }
  }
  // These placeholders are not valid in the next call.
  const kept: unknown =
    state === undefined ? undefined : JSON.parse(placeholders.named(JSON.stringify(state)))
  const secrets = [...new Map(found)]
  return { type: 'done', output: JSON.stringify({ changes, state: kept }), body, secrets }
}
