import { put } from '#test/kit/put.ts'

type Names = {
  readonly apis?: readonly string[]
  readonly consumers?: readonly string[]
  readonly token?: string
}

/** Writes the definitions that `accessRecord` refers to, and further ones. A node drops records about definitions that do not exist. */
export async function putRecordedDefinitions(
  url: string,
  { apis = [], consumers = [], ...options }: Names = {},
): Promise<void> {
  await put(url, 'upstreams/pets', { targets: [{ url: 'http://127.0.0.1:1' }] }, options)
  for (const name of ['ada', ...consumers]) await put(url, `consumers/${name}`, {}, options)
  for (const name of ['petstore', ...apis]) {
    const spec = { hosts: [`${name}.invalid`], routes: [{ path: '/' }], upstream: 'pets' }
    const plugins = name === 'petstore' ? { 'key-auth': {} } : {}
    await put(url, `apis/${name}`, { ...spec, plugins }, options)
  }
}
