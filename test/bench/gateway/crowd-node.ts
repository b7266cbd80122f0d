// A small server as control plane for a gateway with very many Consumers. It has a prepared snapshot, and changes one
// key after another. Its cost is not counted for the gateway.
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { ConfigHash } from '#shared/definitions/config-hash.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { VERSION } from '#shared/base/version.ts'

const PIECE_CHARS = 1_000_000

/** The first key of a Consumer. */
export function firstKey(consumer: number): string {
  return `rwk_first-of-${consumer}`
}

export class CrowdNode {
  readonly #consumers: number
  readonly #hash = new ConfigHash()
  /** Lines of the snapshot. */
  readonly #pieces: Buffer[] = []
  readonly #history: string[] = []
  /** Texts of changed Consumers. */
  readonly #changed = new Map<number, string>()
  readonly #watches = new Set<ServerResponse>()
  readonly #server: Server

  private constructor(consumers: number, targetUrl: string) {
    this.#consumers = consumers
    this.#prepare(targetUrl)
    this.#server = createServer((request, response) => this.#answer(request, response))
  }

  /** Creates a config with one API that requires a key, a Plan, and Consumers with one key each. */
  static async open(consumers: number, targetUrl: string): Promise<CrowdNode> {
    const node = new CrowdNode(consumers, targetUrl)
    node.#server.listen(0, '127.0.0.1')
    await once(node.#server, 'listening')
    return node
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  get revision(): number {
    return 1 + this.#history.length
  }

  /** Changes the key of a Consumer, and notifies the watcher. */
  changeKey(consumer: number, key: string): void {
    const revision = this.revision + 1
    const text = consumerText(consumer, key, revision)
    this.#hash.remove(this.#changed.get(consumer) ?? consumerText(consumer, firstKey(consumer), 1))
    this.#hash.add(text)
    this.#changed.set(consumer, text)
    const head = `{"type":"change","revision":${revision},"hash":"${this.#hash.toHex()}"`
    const line = `${head},"changes":[{"op":"put","definition":${text}}]}\n`
    this.#history.push(line)
    for (const watch of this.#watches) watch.write(line)
  }

  close(): void {
    this.#server.close()
    this.#server.closeAllConnections()
  }

  #prepare(targetUrl: string): void {
    const spec = {
      routes: [{ path: '/' }],
      upstream: { targets: [{ url: targetUrl }] },
      // The bench tries each key until it works.
      plugins: { 'key-auth': {}, authentication: { attempts: false } },
    }
    const api = { kind: 'Api', name: 'bench', spec, revision: 1, createdRevision: 1 }
    const plan = { kind: 'Plan', name: 'gold', spec: {}, revision: 1, createdRevision: 1 }
    let piece = [api, plan].map((each) => this.#lineOf(JSON.stringify(each))).join('')
    for (let at = 0; at < this.#consumers; at++) {
      piece += this.#lineOf(consumerText(at, firstKey(at), 1))
      if (piece.length < PIECE_CHARS && at < this.#consumers - 1) continue
      this.#pieces.push(Buffer.from(piece))
      piece = ''
    }
    const hash = this.#hash.toHex()
    this.#pieces.push(Buffer.from(`{"type":"snapshot-end","revision":1,"hash":"${hash}"}\n`))
  }

  #lineOf(text: string): string {
    this.#hash.add(text)
    return `{"type":"definition","definition":${text}}\n`
  }

  #answer(request: IncomingMessage, response: ServerResponse): void {
    const url = new URL(request.url ?? '', 'http://node')
    if (url.pathname !== '/v1/watch') {
      request.resume()
      response.end('{}')
      return
    }
    response.writeHead(200, {
      'Content-Type': 'application/x-ndjson',
      'Raftway-Version': VERSION,
    })
    const from = url.searchParams.get('from')
    // A client that disconnects has finished.
    void this.#watch(response, from === null ? null : Number(from)).catch(() => undefined)
  }

  async #watch(response: ServerResponse, from: number | null): Promise<void> {
    response.on('close', () => this.#watches.delete(response))
    if (from === null) {
      response.write(`{"type":"snapshot","revision":1,"count":${this.#consumers + 2}}\n`)
      for (const piece of this.#pieces) if (!response.write(piece)) await once(response, 'drain')
    }
    for (const line of this.#history.slice((from ?? 1) - 1)) response.write(line)
    response.write(`{"type":"bookmark","revision":${this.revision}}\n`)
    this.#watches.add(response)
  }
}

/** As created by `raftway key create`, with members in the order in which nodes write them. */
function consumerText(consumer: number, key: string, revision: number): string {
  const keys = [
    {
      createdAt: '2026-12-18T15:01:30.123Z',
      hash: hashApiKey(key),
      lastFour: key.slice(-4).padStart(4, '-'),
      name: 'default',
      prefix: 'rwk_firs',
    },
  ]
  const name = `consumer-${String(consumer).padStart(7, '0')}`
  const spec = { credentials: { keys }, plans: ['gold'] }
  return JSON.stringify({ kind: 'Consumer', name, spec, revision, createdRevision: 1 })
}
