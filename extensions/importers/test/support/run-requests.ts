import { compare } from '#extensions/testing/compare.ts'
import { suiteSchema } from '#extensions/testing/suite.ts'
import { runSuite } from '#extensions/testing/test-gateway.ts'
import { compileLoaded, loadDefinitions } from '#cli/documents/load-definitions.ts'
import { Readable } from 'node:stream'
import type { RequestFile } from './sample.ts'

/** A difference between what a sample expects and what happened. */
export type Difference = ReturnType<typeof compare>[number] & {
  /** Number of the request, from 0. */
  readonly request: number
  readonly send: string
  readonly why?: string
}

/** Runs requests as `raftway test` does, and returns every difference. `yaml` is what `raftway import` printed. */
export async function runRequests(
  yaml: string,
  {
    targets,
    documents,
    group,
    requests,
  }: Pick<RequestFile, 'targets' | 'documents' | 'requests' | 'group'>,
): Promise<readonly Difference[]> {
  const loaded = await loadDefinitions(['-'], { stdin: Readable.from([yaml]) })
  compileLoaded(loaded)
  if (requests.length === 0) return []
  const cases = requests.map(({ send, response, ...rest }) => {
    const { originalStatus: _, ...expected } = response ?? {}
    // The samples were recorded with a client on the gateway's machine.
    return { ...rest, send: { ...send, from: send.from ?? '127.0.0.1' }, response: expected }
  })
  const suite = suiteSchema.parse({ targets, documents, group, requests: cases })
  const observations = await runSuite(
    loaded.map(({ definition }) => definition),
    suite,
  )
  return observations.flatMap((observation, request) => {
    const testCase = suite.requests[request]
    if (testCase === undefined) return []
    const { send, why } = testCase
    const facts = { request, send: `${send.method} ${send.url}`, ...(why !== undefined && { why }) }
    return compare(testCase, observation).map((difference) => ({ ...facts, ...difference }))
  })
}
