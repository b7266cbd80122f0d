import type { ParsedChange } from '../base/definition-text.ts'
import type { Reply } from '../http/reply.ts'
import { detachBytes } from '#shared/detach.ts'

const PREFIX = '/.well-known/acme-challenge/'
const LINES = 'Content-Type: application/octet-stream\r\nCache-Control: no-store\r\n'

/** The pending HTTP-01 challenges of Certificates (RFC 8555 8.3). Other tokens go to the routes, because a target may run its own client. */
export class HttpChallenges {
  readonly #byCertificate = new Map<string, readonly (readonly [path: string, Reply])[]>()
  #byPath: ReadonlyMap<string, Reply> = new Map()

  /** Extracts the challenges from changed definitions. */
  adopt({ puts, deletes }: ParsedChange): void {
    for (const { kind, name } of deletes)
      if (kind === 'Certificate') this.#byCertificate.delete(name)
    for (const { kind, name, spec } of puts) {
      if (kind !== 'Certificate') continue
      const replies = (spec.status?.challenges ?? []).flatMap((each) => {
        if (each.type !== 'http-01') return []
        const reply = { status: 200, lines: LINES, body: detachBytes(each.response), code: null }
        return [[PREFIX + each.token, reply] as const]
      })
      if (replies.length === 0) this.#byCertificate.delete(name)
      else this.#byCertificate.set(name, replies)
    }
    this.#byPath = new Map([...this.#byCertificate.values()].flat())
  }

  /** The response to a request for a challenge, or undefined for any other path. */
  replyTo(path: string): Reply | undefined {
    return this.#byPath.size === 0 ? undefined : this.#byPath.get(path)
  }
}
