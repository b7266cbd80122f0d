import { encodeForUrl, getBodyEncoder, Placeholders } from 'raftway/callers'
import { READ_BODY_BYTES_MAX } from 'raftway/content'
import type { Changes } from './changes.ts'
import { readOutput } from './read-output.ts'
import type { ScriptRequest } from './protocol.ts'
import type { ScriptFunction } from './sandbox.ts'
import { ScriptRunner, type CallResult, type FetchResponse } from './script-runner.ts'

type Pairs = readonly (readonly [string, string])[]

/** The input of a dry run. */
export type DryRunInput = {
  readonly source: string
  /** The request as scripts see it. */
  readonly request: { readonly path: string; readonly query: string } & Readonly<
    Record<string, unknown>
  >
  readonly requestBody: string | null
  /** Null: only the request functions run. */
  readonly response: { readonly status: number; readonly headers: Pairs } | null
  readonly responseBody: string | null
  readonly secrets: Readonly<Record<string, string>>
  readonly fetch: (request: ScriptRequest) => Promise<FetchResponse>
}

/** The result of one step of a dry run: the functions that ran, and their changes. */
export type DryRunStep = {
  readonly functions: readonly ScriptFunction[]
  /** Why the script failed. Null: it did not. */
  readonly fault: string | null
  /** A response that ends the request early. */
  readonly reply: { readonly status: number; readonly headers: Pairs } | null
  readonly changes: Changes | null
  /** The new body, or that of the reply. Null: unchanged. */
  readonly body: string | null
  readonly cpuMs: number
}

export type DryRunResult = {
  readonly steps: readonly DryRunStep[]
  readonly logged: readonly string[]
}

type Step = {
  readonly wanted: readonly ScriptFunction[]
  readonly isResponse: boolean
  readonly body: string | null
}

/** A dry run: runs a script without a gateway, in the same sandbox and with the same limits. */
export async function dryRun(input: DryRunInput): Promise<DryRunResult> {
  const logged: string[] = []
  const runner = new ScriptRunner({
    fetch: (request) => input.fetch(withValues(request)),
    log: ({ text }) => void logged.push(text),
    warn: () => {},
  })
  try {
    const compiled = await runner.compile(1, input.source)
    if (compiled.type === 'unusable') return { steps: [failed([], compiled.reason)], logged }
    const steps: DryRunStep[] = []
    let state: unknown = {}
    for (const step of listSteps(input)) {
      const names = step.wanted.filter((name) => compiled.functions.includes(name))
      if (names.length === 0) continue
      const result = await runner.call(buildCall(input, step, { names, state }))
      const output = result.type === 'done' ? readOutput(named(result, result.output)) : null
      steps.push(toStep(names, result, output))
      state = output?.state
      // A reply ends the request.
      if (output?.changes === undefined) break
    }
    return { steps, logged }
  } finally {
    await runner.close()
  }
}

/** Shows the names of Secrets in place of their placeholders. */
function named({ secrets }: Extract<CallResult, { type: 'done' }>, text: string): string {
  return new Placeholders(secrets).named(text)
}

/** The values come from the command line, and have no `hosts`. */
function withValues(request: ScriptRequest): ScriptRequest {
  const { body, headers, path } = request
  const secrets = new Placeholders(request.secrets)
  const type = headers.find(([name]) => name.toLowerCase() === 'content-type')?.[1] ?? ''
  return {
    ...request,
    path: secrets.open(path, encodeForUrl),
    headers: headers.map(([name, value]) => [name, secrets.open(value)]),
    body: typeof body === 'string' ? secrets.open(body, getBodyEncoder(type)) : body,
  }
}

function listSteps({ requestBody, response, responseBody }: DryRunInput): readonly Step[] {
  const steps: Step[] = [{ wanted: ['request', 'requestHead'], isResponse: false, body: null }]
  if (requestBody !== null) {
    steps.push({ wanted: ['requestBody'], isResponse: false, body: requestBody })
  }
  if (response === null) return steps
  const wanted: readonly ScriptFunction[] =
    responseBody === null ? ['responseHead'] : ['responseHead', 'responseBody']
  steps.push({ wanted, isResponse: true, body: responseBody })
  steps.push({ wanted: ['done'], isResponse: true, body: null })
  return steps
}

function buildCall(
  { source, request, response, secrets }: DryRunInput,
  { isResponse, body }: Step,
  { names, state }: { readonly names: readonly ScriptFunction[]; readonly state: unknown },
): Parameters<ScriptRunner['call']>[0] {
  const input = { names, request, response: isResponse ? response : null, state, seed: 1 }
  return {
    script: 1,
    api: '',
    source,
    input: JSON.stringify(input),
    body,
    secrets,
    bodyBytesMax: READ_BODY_BYTES_MAX,
    isForTarget: !isResponse,
  }
}

function toStep(
  functions: readonly ScriptFunction[],
  result: CallResult,
  output: ReturnType<typeof readOutput>,
): DryRunStep {
  if (result.type === 'dropped') return failed(functions, 'it was cancelled')
  if (result.type === 'failed') return failed(functions, result.reason, result.cpuMs)
  if (output === null)
    return failed(functions, 'it returned a value that cannot be sent', result.cpuMs)
  const { body } = result
  return {
    functions,
    fault: null,
    reply: output.reply ?? null,
    changes: output.changes ?? null,
    body: body === null ? null : named(result, Buffer.from(body).toString()),
    cpuMs: result.cpuMs,
  }
}

function failed(functions: readonly ScriptFunction[], fault: string, cpuMs = 0): DryRunStep {
  return { functions, fault, reply: null, changes: null, body: null, cpuMs }
}
