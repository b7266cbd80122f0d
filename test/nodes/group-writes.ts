// A cluster with gateway groups, and writes to it with several tokens.
import { operationsOf, startGroups, type Input } from './group-cluster.ts'
import { addToken } from './tokens.ts'

export const TLS_TARGETS = { targets: [{ url: 'https://127.0.0.1:9' }] }

export const secret = (spec: object = {}): Input => ({
  kind: 'Secret',
  name: 's',
  spec: { value: 'v', ...spec },
})

export const plan = (name: string, spec: object = {}): Input => ({ kind: 'Plan', name, spec })

export async function start() {
  const groups = await startGroups()
  const writeAs =
    (token: string) =>
    (...definitions: readonly (Input & { labels?: object })[]) =>
      groups.as(token)('POST /v1/transactions', { operations: operationsOf(definitions) })
  const editor = (name: string, limits: object) =>
    addToken(groups.cluster, name, { role: 'editor', ...limits })
  return { ...groups, writeAs, editor, write: writeAs(groups.cluster.adminToken) }
}
