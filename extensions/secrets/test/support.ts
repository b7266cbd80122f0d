import { mkdir, rename, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { TestContext } from 'vitest'
import { withOpenSecrets } from '#control-plane/access/seal-definition.ts'
import { managedFieldsOf } from '#shared/definitions/managed.ts'
import { clusterForTest } from '#test/nodes/support.ts'
import { callAs } from '#test/nodes/tokens.ts'
import { SEAL_KEYS } from '#test/nodes/watched-node.ts'
import { until } from '#test/kit/until.ts'

/** Starts nodes with these contents of `--secret-stores`. `write` replaces a file next to it. */
export async function openStores(
  context: TestContext,
  stores: object,
  files: Readonly<Record<string, string>> = {},
  count = 1,
) {
  const cluster = clusterForTest(context)
  const write = async (name: string, text: string): Promise<void> => {
    const path = join(cluster.dir, name)
    await mkdir(dirname(path), { recursive: true })
    await writeFile(`${path}.new`, text)
    await rename(`${path}.new`, path)
  }
  for (const [name, text] of Object.entries({ ...files, 'stores.yaml': JSON.stringify(stores) }))
    await write(name, text)
  const secrets = { stores: join(cluster.dir, 'stores.yaml'), refreshMs: 100 }
  await cluster.found(count, { auth: 'on', sealKeys: SEAL_KEYS, secrets })
  const admin = (line: string, json?: object) =>
    callAs(cluster.adminToken, cluster.url(0), line, { json })
  const stored = (name: string, kind: 'Secret' | 'Certificate' = 'Secret') => {
    const found = cluster.node(0).state.get(kind, name)
    return found === undefined ? {} : managedFieldsOf(withOpenSecrets(found, SEAL_KEYS))
  }
  return {
    cluster,
    write,
    admin,
    stored,
    becomes: (name: string, value: string) =>
      until(`${name} to be ${value}`, () => stored(name).value === value && !stored(name).status),
    failure: (name: string, kind?: 'Certificate') =>
      until(`${name} to fail`, () => stored(name, kind).status?.error?.message),
  }
}
