import { CONFIRMATION, type Difference } from '#shared/api/confirmation.ts'
import type { ResponseOf } from '#shared/api/contract.ts'
import { ApiProblem } from './command/failures.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { DEFINITIONS_MAX } from '#shared/base/bounds.ts'
import { COMPARED_PER_PAGE_MAX, COMPARISON_MS_MAX } from '#shared/protocols/comparison-protocol.ts'
import type { ControlClient } from './client/control-client.ts'
import { renderTable } from './render/table.ts'

/** Gateways that are compared at the same time. */
const GATEWAYS_AT_ONCE = 8
/** Ends the comparison with a gateway that invents pages. */
const PAGES_MAX = (2 * DEFINITIONS_MAX) / COMPARED_PER_PAGE_MAX
const CONSUMERS_PER_WRITE_MAX = 1_000
const GATEWAYS_NAMED_MAX = 3

const CREDENTIAL_NOUNS = {
  keys: 'key',
  basic: 'password of',
  hmac: 'HMAC secret',
  certificates: 'certificate',
  subjects: 'subject',
} as const

type Page = ResponseOf<typeof CONFIRMATION.compareGateway>
/** A finding, and the gateways that have reported it. */
type WithReporters<T> = T & { readonly gateways: string[] }

/** What a confirmation would change on several gateways. */
export type FleetComparison = {
  readonly isRestored: boolean
  readonly differences: readonly WithReporters<Difference>[]
  readonly revocations: readonly WithReporters<Page['revocations'][number]>[]
  /** The gateways that have responded, and the others. */
  readonly compared: readonly string[]
  readonly unreachable: readonly string[]
}

/** Compares each gateway with the cluster, and merges equal findings. Throws as the client does. */
export async function compareGateways(
  client: ControlClient,
  names: readonly string[],
): Promise<FleetComparison> {
  const differences = new Map<string, FleetComparison['differences'][number]>()
  const revocations = new Map<string, FleetComparison['revocations'][number]>()
  const unreachable = new Set<string>()
  let isRestored = false
  const queue = names.values()
  const work = async (): Promise<void> => {
    for (const name of queue) {
      const pages = await readPages(client, name)
      if (pages === null) unreachable.add(name)
      for (const page of pages ?? []) {
        isRestored = page.isRestored
        merge(differences, page.differences, name)
        merge(revocations, page.revocations, name)
      }
    }
  }
  await Promise.all(Array.from({ length: GATEWAYS_AT_ONCE }, work))
  return {
    isRestored,
    differences: [...differences.values()],
    revocations: [...revocations.values()],
    compared: names.filter((name) => !unreachable.has(name)),
    unreachable: names.filter((name) => unreachable.has(name)),
  }
}

/** Writes the revocations, those of each Consumer together. Throws as the client does. */
export async function repeatRevocations(
  client: ControlClient,
  listed: FleetComparison['revocations'],
): Promise<void> {
  const plain = listed.map(({ gateways: _gateways, groups: _groups, ...revocation }) => revocation)
  const byConsumer = [...Map.groupBy(plain, ({ consumer }) => consumer).values()]
  for (let at = 0; at < byConsumer.length; at += CONSUMERS_PER_WRITE_MAX) {
    const revocations = byConsumer.slice(at, at + CONSUMERS_PER_WRITE_MAX).flat()
    await client.call(CONFIRMATION.repeatRevocations, { body: { revocations } })
  }
}

/** Formats the differences and the revocations as tables. */
export function renderComparison({ differences, revocations }: FleetComparison): string {
  if (differences.length === 0) return 'no differences\n'
  const changes = renderTable(
    ['EFFECT', 'DEFINITION', 'GATEWAYS'],
    differences.map(({ effect, kind, name, gateways }) => [
      effect,
      `${kind}/${name}`,
      abridge(gateways),
    ]),
  )
  if (revocations.length === 0) return changes
  const rows = revocations.map(({ action, expiresAt, consumer, credential, groups, gateways }) => [
    expiresAt === undefined ? action : `${action} at ${expiresAt}`,
    consumer,
    credential === undefined ? 'all' : `${CREDENTIAL_NOUNS[credential.type]} ${credential.id}`,
    groups.join(', '),
    abridge(gateways),
  ])
  return `${changes}\n${renderTable(['REVOCATION', 'CONSUMER', 'CREDENTIAL', 'VALID IN', 'REPORTED BY'], rows)}`
}

/** Returns null if the gateway does not deliver all pages. */
async function readPages(client: ControlClient, name: string): Promise<readonly Page[] | null> {
  const pages: Page[] = []
  try {
    for (let after: string | null = ''; after !== null; after = pages.at(-1)?.next ?? null) {
      if (pages.length === PAGES_MAX) return null
      const input = { params: { name }, query: { after }, waitMs: COMPARISON_MS_MAX }
      pages.push(await client.call(CONFIRMATION.compareGateway, input))
    }
    return pages
  } catch (error) {
    if (error instanceof ApiProblem && error.code === 'GATEWAY_NOT_CONNECTED') return null
    throw error
  }
}

function merge<T extends object>(
  known: Map<string, WithReporters<T>>,
  findings: readonly T[],
  gateway: string,
): void {
  for (const finding of findings) {
    const { gateways } = getOrCreate(known, JSON.stringify(finding), () => ({
      ...finding,
      gateways: [],
    }))
    if (gateways.at(-1) !== gateway) gateways.push(gateway)
  }
}

function abridge(names: readonly string[]): string {
  const more = names.length - GATEWAYS_NAMED_MAX
  return names.slice(0, GATEWAYS_NAMED_MAX).join(', ') + (more > 0 ? ` and ${more} more` : '')
}
