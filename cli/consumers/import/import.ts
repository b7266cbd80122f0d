import { randomBytes } from 'node:crypto'
import type { DefinitionResponse } from '#shared/api/common.ts'
import { definitionContracts } from '#shared/api/definitions.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import type { ControlClient } from '../../client/control-client.ts'
import { consumerSpec } from '../edit.ts'
import type { KeyFile, MadeKey } from './key-file.ts'
import { mergeRow, type MergeResult } from './merge.ts'
import type { Row, RowKey } from './rows.ts'
import { ApiProblem } from '../../client/problem.ts'
import { openWatch } from '../../client/watch.ts'

const KEY_BYTES = 32
const PREFIX_CHARS = 8

/** The changes of an import, and the keys to create first. */
export type ImportPlan = {
  readonly merged: readonly { readonly row: Row; readonly merged: MergeResult }[]
  readonly made: readonly MadeKey[]
}

/**
 * Plans an import. Keys to be generated are taken from `keyFile` if an earlier attempt made them. An existing key with
 * the same name is kept. `nowMs` is the creation time of new keys.
 */
export async function planImport(
  client: ControlClient,
  rows: readonly Row[],
  options: { readonly keyFile: KeyFile | null; readonly nowMs: number },
): Promise<ImportPlan> {
  // A linearizable read. From now on the node has every earlier write.
  await client.call(definitionContracts('Consumer').list, { query: { limit: 1 } })
  const standing = await standingConsumers(client, new Set(rows.map(({ name }) => name)))
  const createdAt = new Date(options.nowMs).toISOString()
  const made: MadeKey[] = []
  const merged = rows.map((row) => {
    const before = standing.get(row.name)
    const key = keyFor(row, before, options.keyFile, createdAt)
    if (key?.isNew === true) made.push(key.made)
    const wanted = key === null ? row : withKey(row, key.made)
    return { row, merged: mergeRow(wanted, before) }
  })
  return { merged, made }
}

function keyFor(
  { name, keyName }: Row,
  standing: DefinitionResponse | undefined,
  keyFile: KeyFile | null,
  createdAt: string,
): { readonly made: MadeKey; readonly isNew: boolean } | null {
  if (keyName === null || keyFile === null) return null
  const known = keyFile.find(name, keyName)
  if (known !== undefined) return { made: known, isNew: false }
  const keys = standing === undefined ? [] : (consumerSpec(standing).credentials?.keys ?? [])
  if (keys.some((key) => key.name === keyName)) return null
  const key = `rwk_${randomBytes(KEY_BYTES).toString('base64url')}`
  return { made: { consumer: name, name: keyName, key, createdAt }, isNew: true }
}

function withKey(row: Row, { name, key, createdAt }: MadeKey): Row {
  const stored: RowKey = {
    name,
    hash: hashApiKey(key),
    prefix: key.slice(0, PREFIX_CHARS),
    lastFour: key.slice(-4),
    createdAt,
  }
  const { credentials } = row.spec
  const keys = [...(credentials?.keys ?? []), stored]
  return { ...row, spec: { ...row.spec, credentials: { ...credentials, keys } } }
}

/** How a snapshot line with a Consumer begins. The name follows. Nodes write members in this order. */
const CONSUMER = '{"type":"definition","definition":{"kind":"Consumer","name":"'

/**
 * Returns the existing ones of the named Consumers. Reads the snapshot of a watch, which is one call for any number,
 * and parses only the wanted lines.
 */
async function standingConsumers(
  client: ControlClient,
  names: ReadonlySet<string>,
): Promise<ReadonlyMap<string, DefinitionResponse>> {
  const standing = new Map<string, DefinitionResponse>()
  for await (const line of (await openWatch(client.transport, {})).lines) {
    if (line.startsWith('{"type":"snapshot-end"')) return standing
    if (!line.startsWith(CONSUMER)) continue
    const name = line.slice(CONSUMER.length, line.indexOf('"', CONSUMER.length))
    if (!names.has(name)) continue
    const { definition } = JSON.parse(line) as { readonly definition: DefinitionResponse }
    standing.set(name, definition)
  }
  const detail = `${client.url} ended the list of Consumers early. Nothing was imported: try again`
  throw new ApiProblem({ code: 'UNREACHABLE', status: 0, detail })
}
