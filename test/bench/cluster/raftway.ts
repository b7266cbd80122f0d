// Encodes Raftway's calls, and defines the data that both sides store.
import type { Client } from './load.ts'
import { cyclic, type KeyValue } from './etcd.ts'
import { RawHttp, requestBytes } from './raw-http.ts'

/** Definitions that the load cycles through. */
export const KEYS = 1_000
/** Rounds until a text repeats. Every write must change something. */
const VARIANTS = 3

type Written = { readonly name: string; readonly body: object }

/** The definitions of one load: about 300 bytes each, with every name once per round. */
const WRITES: readonly Written[] = Array.from({ length: KEYS * VARIANTS }, (_, at) => ({
  name: `service-${at % KEYS}`,
  body: {
    labels: { team: `team-${at % 10}` },
    spec: {
      hosts: [`host-${at % 50}.example.com`],
      routes: [
        {
          path: `/service-${at % KEYS}/`,
          methods: ['GET', 'POST', 'PUT'],
          rewrite: { prefix: `/variant-${Math.floor(at / KEYS)}/` },
        },
      ],
      upstream: {
        targets: [{ url: 'http://10.0.0.1:9000' }, { url: 'http://10.0.0.2:9000' }],
      },
    },
  },
}))

/** The same definitions as etcd stores them: the text of the body under the name. */
export const PAIRS: readonly KeyValue[] = WRITES.map(({ name, body }) => ({
  key: `/definitions/api/${name}`,
  value: JSON.stringify(body),
}))

/** Definitions in one transaction. */
export const GROUP = 100

/** Groups items for transactions. */
export function grouped<T>(items: readonly T[]): readonly (readonly T[])[] {
  const groups: T[][] = []
  for (let at = 0; at < items.length; at += GROUP) groups.push(items.slice(at, at + GROUP))
  return groups
}

export const RAFTWAY_PUTS: readonly Buffer[] = WRITES.map(({ name, body }) =>
  requestBytes('PUT', `/v1/apis/${name}`, body),
)

export const RAFTWAY_TRANSACTIONS: readonly Buffer[] = grouped(WRITES).map((group) => {
  // With other labels, a later PUT changes the definition too.
  const labels = { team: 'shared' }
  const operations = group.map(({ name, body }) => ({
    op: 'put',
    kind: 'Api',
    name,
    ...body,
    labels,
  }))
  return requestBytes('POST', '/v1/transactions', { operations })
})

export const RAFTWAY_GETS: readonly Buffer[] = WRITES.slice(0, KEYS).map(({ name }) =>
  requestBytes('GET', `/v1/apis/${name}`, undefined),
)

/** Number of requests sent from each list. A load that started again would repeat writes, and nodes skip a PUT that changes nothing. */
const sent = new Map<readonly Buffer[], number>()

/** Returns the request that follows the last one of this list. */
export function nextRequest(requests: readonly Buffer[]): Buffer {
  const at = sent.get(requests) ?? 0
  sent.set(requests, at + 1)
  return cyclic(requests, at)
}

/** A client of one node. */
export async function raftwayClient(port: number, requests: readonly Buffer[]): Promise<Client> {
  const connection = await RawHttp.open(port)
  return {
    async call() {
      const { status, body } = await connection.call(nextRequest(requests))
      if (status >= 300) throw new Error(`raftway answered ${status}: ${body.toString()}`)
    },
    close: () => connection.close(),
  }
}
