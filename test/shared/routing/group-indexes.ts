import type { Definition, DefinitionInput } from '#shared/definitions/kinds.ts'
import { parseDefinition, withRevision } from '#shared/definitions/parse.ts'
import { GroupIndex, hashed } from '#shared/routing/groups/group-index.ts'
import { runToEnd } from '#shared/base/steps.ts'
import { KEY_AUTH } from '../../kit/key-plugin.ts'

/** With this API, the group `default` receives the Consumers. */
export const AUTHENTICATING_API = {
  kind: 'Api',
  name: 'shop',
  spec: { routes: [{ path: '/' }], upstream: 'shop', plugins: { [KEY_AUTH]: {} } },
} satisfies DefinitionInput

/** Validates a definition and adds its revisions. */
export function storedAt(input: object, revision: number): Definition {
  const parsed = parseDefinition(input)
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.issues))
  return withRevision(parsed.value, { revision, createdRevision: 1 })
}

/** The index of these definitions. */
export function indexOf(inputs: readonly object[]): GroupIndex {
  const index = new GroupIndex()
  runToEnd(
    index.apply(inputs.map((each) => ({ op: 'put', definition: hashed(storedAt(each, 1)) }))),
  )
  return index
}
