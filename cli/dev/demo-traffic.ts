/** The host of the sample APIs. */
export const DEMO_HOST = 'api.demo.example.com'

/** The sample APIs. `share` is their part of the traffic, and `ms` the usual latency of their target. */
export const DEMO_APIS = [
  { name: 'catalog', team: 'shop', share: 10, ms: 12, paths: ['products', 'products/ID'] },
  { name: 'orders', team: 'shop', share: 7, ms: 45, paths: ['', 'ID', 'ID/items'] },
  { name: 'search', team: 'discovery', share: 5, ms: 80, paths: ['products', 'suggestions'] },
  { name: 'payments', team: 'billing', share: 2, ms: 150, paths: ['charges/ID', 'refunds'] },
  { name: 'shipping', team: 'logistics', share: 2, ms: 60, paths: ['rates', 'parcels/ID'] },
  { name: 'invoices', team: 'billing', share: 1, ms: 110, paths: ['ID'] },
  { name: 'reviews', team: 'discovery', share: 1, ms: 25, paths: ['products/ID'] },
] as const

/** The sample Consumers, with their Plans. */
export const DEMO_CONSUMERS = {
  'acme-mobile': 'business',
  'acme-web': 'business',
  'back-office': 'internal',
  'globex-marketplace': 'business',
  'price-watch': 'free',
  'warehouse-sync': 'internal',
} as const

/** The APIs that the Plan `free` allows. */
export const FREE_APIS: readonly string[] = ['catalog', 'search', 'reviews']

/** A request of the demo, and how its target responds. */
export type DemoRequest = {
  readonly api: string
  readonly path: string
  /** Null: the key is invalid. */
  readonly consumer: string | null
  readonly status: 200 | 404
  readonly delayMs: number
}

const BY_SHARE = DEMO_APIS.flatMap((api) => Array.from({ length: api.share }, () => api))
const CALLERS = Object.entries(DEMO_CONSUMERS)
const PAYING_CALLERS = CALLERS.filter(([, plan]) => plan !== 'free')

/** Returns a random request to the sample APIs. */
export function drawRequest(): DemoRequest {
  const { name, paths, ms } = pick(BY_SHARE)
  const chance = Math.random()
  const id = String(1_000 + Math.floor(Math.random() * 200))
  return {
    api: name,
    path: `/${name}/${pick(paths).replace('ID', id)}`,
    consumer: chance < 0.02 ? null : pick(FREE_APIS.includes(name) ? CALLERS : PAYING_CALLERS)[0],
    status: chance > 0.96 ? 404 : 200,
    delayMs: ms * (0.5 - Math.log(1 - Math.random()) / 2),
  }
}

/** Returns a random item of a list that is not empty. */
export function pick<T>(list: readonly T[]): T {
  return list[Math.floor(Math.random() * list.length)] as T
}
