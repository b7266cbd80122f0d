import { request, type IncomingMessage, type ServerResponse } from 'node:http'
import { setTimeout as pause } from 'node:timers/promises'
import type { DemoContext, DemoPart } from '#cli/dev/demo-parts.ts'
import { findFreePorts } from '#cli/dev/plan.ts'
import { CALLER_HEADER } from '#shared/definitions/service-identity.ts'

/** Who may call each service. `ms` is the usual time that its application needs. */
const SERVICES = {
  storefront: { callers: [], ms: 5 },
  checkout: { callers: ['storefront'], ms: 20 },
  inventory: { callers: ['checkout'], ms: 8 },
} as const
const ORDER_EVERY_MS = 500
/** With one order in this many, `storefront` also calls `inventory`, which does not allow it. */
const DENIED_EVERY = 6
/** `inventory` fails one call in this many. */
const FAILING_EVERY = 25
const CALL_MS_MAX = 5_000

type Name = keyof typeof SERVICES

/** Adds three services to `raftway dev --demo`. Each has its own sidecar, and their applications share the port of the sample target. */
export async function startDemo({ targetUrl, ownUrl }: DemoContext): Promise<DemoPart> {
  const { pathname } = new URL(ownUrl)
  const [storefront = 0, checkout = 0, inventory = 0] = await findFreePorts(3)
  const outbound = { storefront, checkout, inventory }
  const applications = new Applications(pathname, outbound)
  const curl = (service: Name, path: string): readonly string[] => [
    'curl',
    '-i',
    `http://127.0.0.1:${storefront}${path}`,
    '-H',
    `Host: ${service}`,
  ]
  return {
    message: 'Add three services to the mesh',
    definitions: Object.entries(SERVICES).map(([name, { callers }]) => {
      const routes = [{ path: '/', rewrite: { prefix: `${pathname}/${name}/` } }]
      return { kind: 'Api', name, spec: { groups: [name], callers, routes, upstream: 'app' } }
    }),
    gateways: Object.entries(outbound).map(([group, port]) => ({
      name: `${group}-1`,
      role: 'sidecar',
      where: `outbound port on http://127.0.0.1:${port}`,
      flags: {
        group,
        app: targetUrl,
        http: 'off',
        mesh: '127.0.0.1:0',
        outbound: `127.0.0.1:${port}`,
      },
    })),
    hint: 'Three services call each other through their sidecars: see the Services page of the console.',
    suggestions: [
      { what: 'List the services, with their calls', words: ['raftway', 'get', 'services'] },
      {
        what: 'See whose calls to a service fail or are denied',
        words: ['raftway', 'get', 'services', 'inventory'],
      },
      { what: 'Call checkout as the service storefront', words: curl('checkout', '/orders') },
      {
        what: 'Get 403, until you add storefront to the callers of the API inventory',
        words: curl('inventory', '/stock'),
      },
    ],
    serve: (incoming, response) => void applications.serve(incoming, response), // It never rejects.
    startTraffic: (signal) => applications.startTraffic(signal),
  }
}

/** `storefront` sends orders to `checkout`, which reserves their items at `inventory`. */
class Applications {
  readonly #path: string
  readonly #outbound: Readonly<Record<Name, number>>
  #reservations = 0

  constructor(path: string, outbound: Readonly<Record<Name, number>>) {
    this.#path = path
    this.#outbound = outbound
  }

  async serve(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const send = (status: number, body: object): void => {
      response.writeHead(status, { 'content-type': 'application/json' })
      response.end(`${JSON.stringify(body)}\n`)
    }
    const [, service = ''] = incoming.url?.slice(this.#path.length).split('/') ?? []
    if (!isName(service)) return send(404, { error: 'there is no such application' })
    await pause(SERVICES[service].ms * (0.5 + Math.random()))
    const isReservation = service === 'inventory' && incoming.method === 'POST'
    // The first failure comes early, so that there is one to look at.
    if (isReservation && ++this.#reservations % FAILING_EVERY === 4)
      return send(500, { error: 'the stock database is busy' })
    const caller = incoming.headers[CALLER_HEADER.toLowerCase()]
    if (service !== 'checkout') return send(200, { service, caller })
    const status = await this.#call('checkout', 'POST', 'http://inventory/reservations')
    send(200, { service, caller, isReserved: status === 200 })
  }

  startTraffic(signal: AbortSignal): void {
    let orders = 0
    const timer = setInterval(() => {
      // Calls never reject.
      void this.#call('storefront', 'POST', 'http://checkout/orders')
      if (orders++ % DENIED_EVERY === 0)
        void this.#call('storefront', 'GET', 'http://inventory/stock')
    }, ORDER_EVERY_MS)
    signal.addEventListener('abort', () => clearInterval(timer))
  }

  /** Calls a URL through the sidecar of a service, and returns the status. Null: there was no response. */
  #call(from: Name, method: string, url: string): Promise<number | null> {
    const { host, pathname: path } = new URL(url)
    const sidecar = { host: '127.0.0.1', port: this.#outbound[from] }
    const signal = AbortSignal.timeout(CALL_MS_MAX)
    return new Promise((resolve) => {
      request({ ...sidecar, method, path, headers: { host }, signal })
        .on('response', (response) => resolve(response.resume().statusCode ?? null))
        // Users are invited to kill the sidecars.
        .on('error', () => resolve(null))
        .end()
    })
  }
}

function isName(name: string): name is Name {
  return Object.hasOwn(SERVICES, name)
}
