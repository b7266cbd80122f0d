import type { Mutant } from './mutant.ts'

const BREAKER = 'test/gateway/upstream/breaker.test.ts'
const SELECTOR = 'test/gateway/upstream/selector.test.ts'
const BALANCE = 'test/gateway/upstream/balance.test.ts'
const STRICT = 'test/gateway/http/http1/strict.test.ts'
const VALIDATE = 'plugins/validate/test/validate.test.ts'

/** Faults in the data plane: message framing and request routing. */
export const GATEWAY_MUTANTS: readonly Mutant[] = [
  {
    name: 'script-keeps-memory',
    fatal: 'a script sees what it has kept of the request of another consumer',
    file: 'plugins/script/sandbox/sandbox.ts',
    text: `loadImage(this.buffer, image, usedBytes)`,
    replacement: `if (usedBytes === 0) loadImage(this.buffer, image, usedBytes)`,
    suites: ['plugins/script/test/script-attacks.test.ts'],
  },
  {
    name: 'framing-takes-length-beside-chunks',
    fatal: 'a request that the target reads otherwise carries a second one past every check',
    file: 'gateway/http/http1/framing.ts',
    text: `if (this.contentLength !== null) return BOTH`,
    replacement: `if (minor < 0) return BOTH`,
    suites: [STRICT],
  },
  {
    name: 'framing-takes-what-ends-in-chunked',
    fatal: 'a coding that others do not know as chunked is: TE.TE',
    file: 'gateway/http/http1/framing.ts',
    text: `if (equalsLower(bytes, from, to, 'chunked')) {`,
    replacement: `if (equalsLower(bytes, to - 7, to, 'chunked')) {`,
    suites: [STRICT],
  },
  {
    name: 'breaker-half-open-lets-all-through',
    fatal: 'targets that just fell over get the whole load for a probe',
    file: 'gateway/upstream/breaker.ts',
    text: `if (this.#probesUnderWay + this.#probesGood >= this.#options.probes) return REFUSED`,
    replacement: `if (this.#probesUnderWay + this.#probesGood >= Infinity) return REFUSED`,
    suites: [BREAKER],
  },
  {
    name: 'breaker-hears-old-news',
    fatal: 'a slow request from before it opened closes it, or opens it anew',
    file: 'gateway/upstream/breaker.ts',
    text: `if (permit !== this.#stretch) return`,
    replacement: `if (permit < 0) return`,
    suites: [BREAKER],
  },
  {
    name: 'ejection-takes-all-targets',
    fatal: 'a fault that all targets have in common leaves nobody to ask',
    file: 'gateway/upstream/selector.ts',
    text: `return ejected < Math.max(1, Math.floor((count * percentMax) / 100))`,
    replacement: `return ejected < Math.max(count, percentMax)`,
    suites: [SELECTOR],
  },
  {
    name: 'panic-leaves-nobody',
    fatal: 'health checks that go wrong take a whole upstream away',
    file: 'gateway/upstream/selector.ts',
    text: `const available = this.#isPanic ? all : well`,
    replacement: `const available = well`,
    suites: [SELECTOR],
  },
  {
    name: 'hash-forgets-the-target',
    fatal: 'every client goes to the same target',
    file: 'gateway/upstream/balance.ts',
    text: `const lot = (mix(client ^ target.seed) + 1) / 0x1_0000_0001`,
    replacement: `const lot = (mix(client) + 1) / 0x1_0000_0001`,
    suites: [BALANCE],
  },
  {
    name: 'half-a-response-ends-in-order',
    fatal: 'clients of HTTP/1.0 keep half a file for all of it when a gateway stops',
    file: 'gateway/http/break-off.ts',
    text: `carrier.resetAndDestroy()`,
    replacement: `carrier.destroy()`,
    suites: ['test/gateway/process/drain.test.ts'],
  },
  {
    name: 'streams-outlive-their-key',
    fatal: 'whoever had a stolen key goes on listening after it was revoked',
    file: 'gateway/request/revocation-check.ts',
    text: `return nowMs < this.#untilMs`,
    replacement: `return nowMs < Infinity`,
    suites: ['test/gateway/request/revocation-check.test.ts'],
  },
  {
    name: 'validate-reads-the-last-name-only',
    fatal: 'a target that reads the first one gets a value that nobody has checked',
    file: 'sdk/content/json-body.ts',
    text: `if (known === names) return { values: [value] }`,
    replacement: `if (known <= names) return { values: [value] }`,
    suites: [VALIDATE],
  },
  {
    name: 'validate-takes-other-characters',
    fatal: 'a target reads a body in UTF-16, and the gateway checks other text',
    file: 'plugins/validate/body-reader.ts',
    text: `if (!/^(utf-?8|us-ascii)?$/i.test(parameters.get('charset') ?? '')) return null`,
    replacement: `if (parameters.size > 9) return null`,
    suites: [VALIDATE],
  },
]
