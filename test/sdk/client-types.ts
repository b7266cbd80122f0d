// Only compiled, never run: in the checkout, and against the package by test/processes/package.test.ts.
import {
  ApiProblem,
  type Client,
  type Definition,
  type DefinitionInput,
  type Result,
} from 'raftway/client'

// Only a module that is loaded can be augmented.
export type { PluginOptions } from 'raftway/config'

declare module 'raftway/config' {
  interface PluginOptions {
    'own-plugin': { header: string }
  }
}

export async function useTypes(client: Client, error: unknown): Promise<unknown> {
  const params = { name: 'shop' }
  const spec = { routes: [{ path: '/' }], upstream: 'shop' }
  const written: DefinitionInput<'Api'> = { kind: 'Api', name: 'shop', spec }
  await client.transact({ body: { operations: [{ op: 'put', ...written }] } })
  const api: Definition<'Api'> = await client.getApi({ params })
  await client.putApi({ params, body: api })
  await client.replaceConfig({ body: await client.getConfig() })
  await client.putApi({
    params,
    body: { spec: { ...spec, plugins: { cors: false, 'own-plugin': { header: 'a' } } } },
  })
  const sinks: Result<'listSinks'> = await client.listSinks()

  // @ts-expect-error The name is missing.
  await client.getApi()
  // @ts-expect-error The routes are missing.
  await client.putApi({ params, body: { spec: { upstream: 'shop' } } })
  // @ts-expect-error There is no such field.
  await client.putApi({ params, body: { spec: { ...spec, host: ['a'] } } })
  // @ts-expect-error There is no such plugin.
  await client.putApi({ params, body: { spec: { ...spec, plugins: { keyauth: {} } } } })
  const plugins = { 'concurrency-limit': { limit: '1' } }
  // @ts-expect-error The limit is a number.
  await client.putApi({ params, body: { spec: { ...spec, plugins } } })
  const operations = [{ op: 'put', kind: 'Listener', name: 'a', spec }] as const
  // @ts-expect-error The spec is of another kind.
  await client.transact({ body: { operations } })
  // @ts-expect-error There is no such parameter.
  await client.listApis({ query: { limt: 1 } })
  // @ts-expect-error There is no such code.
  if (error instanceof ApiProblem && error.code === 'REVISION_CONFLIKT') return sinks
  // @ts-expect-error There is no such field.
  return api.spec.rotes
}
