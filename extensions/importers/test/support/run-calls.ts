import type { ImportedDefinition, ImportSource } from '../../source.ts'
import { importedYaml } from '../../yaml.ts'
import { runRequests, type Difference } from './run-requests.ts'
import type { SampleRequest } from './sample.ts'

/** A request, and what the old gateway did with it. */
export type KnownCall = {
  readonly send: SampleRequest['send']
  /** `none`: the old gateway refused it. */
  readonly target: SampleRequest['target']
}

/** Imports one file as `raftway import --partial` does. */
export function importText(source: ImportSource, text: string): readonly ImportedDefinition[] {
  const input = {
    files: [{ name: 'original', text }],
    read: () => undefined,
    document: () => undefined,
    env: {},
    options: { defaults: false, keepErrors: false },
  }
  return source(input).definitions
}

/** Sends calls to a gateway with imported definitions, and returns where it differed from the old gateway. */
export async function runCalls(
  definitions: readonly ImportedDefinition[],
  targets: Readonly<Record<string, string>>,
  calls: readonly KnownCall[],
): Promise<readonly Difference[]> {
  const requests = calls.map(({ send, target }) => ({
    send,
    target,
    response: { headers: {}, ...(target !== 'none' && { status: 200 }) },
  }))
  const file = { targets: { ...targets }, documents: {}, requests }
  return await runRequests(importedYaml(definitions), file)
}
