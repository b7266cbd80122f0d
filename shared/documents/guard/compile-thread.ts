// The thread that validates definitions with documents. `compile-process.ts` starts and watches it.
import { parentPort, workerData } from 'node:worker_threads'
import { assert } from '../../base/assert.ts'
import { describeError } from '../../base/errors.ts'
import { pluginsIn } from '../../definitions/embedded/documents.ts'
import type { DefinitionInput } from '../../definitions/kinds.ts'
import { parseDefinitionInSteps } from '../../definitions/parse.ts'
import { loadSchemas } from '../../definitions/spec-schemas.ts'
import { inputText } from '../../definitions/text.ts'
import { listPluginRules } from '../../registry/sections.ts'
import { checkByPlugins } from '../../routing/compile/plugin-rules.ts'
import { DOCUMENTS_RULES_MS_MAX } from './bounds.ts'
import type { CompileRequest, CompileResult } from './protocol.ts'

/** Counts the pauses, so that the process notices a step that does not end. */
const pauses: Int32Array = workerData

// A failure ends the thread, and with it the process.
void serve()

async function serve(): Promise<void> {
  const port = parentPort
  assert(port !== null, 'this is a thread')
  await loadSchemas()
  port.on('message', (request: CompileRequest) => port.postMessage(compile(request)))
  port.postMessage('ready')
}

function compile({ text, at }: CompileRequest): CompileResult {
  const steps = parseDefinitionInSteps(JSON.parse(text), at)
  let step = steps.next()
  for (; step.done !== true; step = steps.next()) Atomics.add(pauses, 0, 1)
  Atomics.add(pauses, 0, 1)
  const parsed = step.value
  if (!parsed.ok) return { type: 'invalid', issues: parsed.issues }
  const before = process.threadCpuUsage()
  try {
    runRules(parsed.value)
  } catch (error) {
    const message = `cannot be validated: ${describeError(error)}`
    return { type: 'invalid', issues: [{ path: at, message }] }
  }
  const { user, system } = process.threadCpuUsage(before)
  if ((user + system) / 1_000 > DOCUMENTS_RULES_MS_MAX) return { type: 'exceeded', limit: 'rules' }
  return { type: 'valid', text: inputText(parsed.value) }
}

/** Runs the rules that admission and the routing table will run without a pause. Only their cost matters here. */
function runRules({ kind, spec }: DefinitionInput): void {
  for (const { path, value } of pluginsIn(spec)) {
    for (const { rules, options } of listPluginRules({ [path.at(-1) ?? '']: value })) {
      rules.references?.(options)
      rules.needsUpstream?.(options)
      rules.admitsOnlyConsumers?.(options)
      rules.limits?.(options)
      rules.login?.(options)
      rules.restrictsNetworks?.(options)
      rules.createsConsumers?.isEnabled(options)
      rules.identityHeaders?.(options)
      rules.warnings?.(options)
      rules.regexes?.(options)
      rules.fixedResponse?.(options)
    }
  }
  if (kind === 'Api') checkByPlugins(spec, () => {})
}
