import { parentPort, workerData } from 'node:worker_threads'
import { BoundedMap } from '../../../shared/bounded-map.ts'
import { assert, unreachable } from '../../../shared/assert.ts'
import type { PlacedSecrets, Placeholders } from '../../../shared/process/placeholders.ts'
import {
  SCRIPT_CPU_MS_MAX,
  SCRIPT_IMAGES_MAX,
  SCRIPT_OUTPUT_CHARS_MAX,
  SCRIPT_WAITING_BYTES_MAX,
  SCRIPTS_WAITING_BYTES_MAX,
} from './bounds.ts'
import { CallHost } from './call-host.ts'
import type { Image } from './image.ts'
import { RUNNING, RUNS, type FromScripts, type ScriptCall, type ToScripts } from './protocol.ts'
import {
  Sandbox,
  type CompiledScript,
  type Outcome,
  type Run,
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

const MESSAGES_AT_ONCE = 8
/** A run that allocates this much forces a new instance, and costs time to collect the old one. */
const LARGE_BYTES = 4 * 1_024 * 1_024
const RENEWAL_MS = 30

/** A call that waits for responses. */
type Waiting = {
  readonly given: ScriptCall
  readonly image: Image
  readonly host: CallHost
  readonly cpuMs: number
}

/** Ordered from least to most recently called. */
const compiled = new BoundedMap<number, CompiledScript>(SCRIPT_IMAGES_MAX)
const waiting = new Map<number, Waiting>()
const queue: ToScripts[] = []
let isBusy = false
let outbox: FromScripts[] = []
const sandbox = await Sandbox.open()

port.on('message', (messages: readonly ToScripts[]) => {
  queue.push(...messages)
  if (!isBusy) void work()
})

/** Never rejects: a failure is reported as the run's outcome. */
async function work(): Promise<void> {
  isBusy = true
  for (let message = queue.shift(); message !== undefined; message = queue.shift()) {
    handle(message)
    if (queue.length === 0 || sandbox.needsRenewal) flush()
    if (sandbox.needsRenewal) await sandbox.renew()
  }
  isBusy = false
}

/** Waking the other thread costs more than a small script, so messages are batched. */
function tell(message: FromScripts): void {
  outbox.push(message)
  if (outbox.length >= MESSAGES_AT_ONCE) flush()
}

function flush(): void {
  port?.postMessage(outbox)
  outbox = []
}

function handle(message: ToScripts): void {
  switch (message.type) {
    case 'compile':
      announce(message.script, compile(message))
      return
    case 'call':
      begin(message.call, message)
      return
    case 'fetched':
      goOn(message)
      return
    default:
      unreachable(message)
  }
}

function announce(script: number, result: CompiledScript | ScriptFault): void {
  if (result.type === 'failed') tell({ type: 'unusable', script, reason: reasonOf(result) })
  else tell({ type: 'compiled', script, functions: result.functions })
}

function compile({
  script,
  source,
}: Pick<ScriptCall, 'script' | 'source'>): CompiledScript | ScriptFault {
  const known = compiled.get(script)
  const result = known ?? running(-script, () => sandbox.compile(source))
  return result.type === 'failed' ? result : compiled.set(script, result)
}

function begin(call: number, given: ScriptCall): void {
  const { api, script, input, body, secrets } = given
  const ready = compile(given)
  if (ready.type === 'failed') {
    tell({ type: 'failed', call, reason: reasonOf(ready), cpuMs: 0 })
    return
  }
  const host = new CallHost(secrets, {
    fetch: (request) => tell({ type: 'fetch', call, ...request }),
    log: (level, text) => tell({ type: 'log', script, api, level, text }),
  })
  const held = { given, image: ready.image, host, cpuMs: SCRIPT_CPU_MS_MAX }
  go(call, held, (run) => sandbox.call({ ...run, input, body }))
}

function goOn({ call, answer, body }: Extract<ToScripts, { type: 'fetched' }>): void {
  const held = waiting.get(call)
  if (held === undefined) return
  waiting.delete(call)
  held.host.openFetches -= 1
  go(call, held, (run) => sandbox.resume({ ...run, input: answer, body }))
}

function go(
  call: number,
  { given, image, host, cpuMs: leftMs }: Waiting,
  run: (run: Omit<Run, 'input' | 'body'>) => Outcome,
): void {
  const [beforeMs, beforeBytes] = [cpuMs(), sandbox.memoryBytes]
  const outcome = running(call, () => run({ image, host: host.answer, cpuMs: leftMs }))
  const usedMs = cpuMs() - beforeMs
  const renewalMs = sandbox.memoryBytes - beforeBytes > LARGE_BYTES ? RENEWAL_MS : 0
  const spentMs = SCRIPT_CPU_MS_MAX - leftMs + usedMs + renewalMs
  if (outcome.type === 'waiting' && host.openFetches > 0 && hasRoom(given.script, outcome.image)) {
    waiting.set(call, { given, image: outcome.image, host, cpuMs: leftMs - usedMs })
    return
  }
  const opened = resultOf(outcome, given, host)
  if (opened.type === 'done') tell({ ...opened, call, cpuMs: spentMs })
  else tell({ type: 'failed', call, reason: host.secrets.named(reasonOf(opened)), cpuMs: spentMs })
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

function resultOf(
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

function reasonOf({ reason, place }: ScriptFault): string {
  return place === '' ? reason : `${reason} (line ${place.replace(':', ', column ')})`
}

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1_000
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
