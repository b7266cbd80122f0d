/**
 * The environment of a script, as JavaScript source for the sandbox. It evaluates to a function that accepts `ask`, the only channel
 * to the host, and returns `[register, run, settle]`. `ask` returns `=` followed by a result, or `!` followed by an error. A script's
 * changes to these objects are discarded after each call.
 */
export const PRELUDE = String.raw`(ask) => {
  'use strict'
  const { parse, stringify } = JSON
  const { Error, Map, Object, Promise, String, TypeError, Uint8Array, URL, URLSearchParams } = globalThis
  const host = (...args) => {
    const answer = ask(...args)
    if (answer === undefined) return undefined
    if (answer[0] === '!') throw new TypeError(answer.slice(1))
    return answer.slice(1)
  }

  // The URL of the engine lacks it.
  Object.defineProperty(URL.prototype, 'searchParams', {
    configurable: true,
    get() {
      const params = new URLSearchParams(this.search)
      for (const name of ['set', 'append', 'delete', 'sort']) {
        const value = (...args) => {
          URLSearchParams.prototype[name].apply(params, args)
          this.search = String(params)
        }
        Object.defineProperty(params, name, { value })
      }
      return params
    },
  })

  let functions = {}
  const waiting = new Map()

  class Headers {
    #values = new Map()
    #cookies = []
    #edits
    constructor(pairs, edits) {
      this.#edits = edits
      for (const [name, value] of pairs) this.#put(name, value)
    }
    #put(name, value) {
      const key = name.toLowerCase()
      if (key === 'set-cookie') this.#cookies.push(value)
      const before = this.#values.get(key)
      this.#values.set(key, before === undefined ? value : before + (key === 'cookie' ? '; ' : ', ') + value)
    }
    #edit(kind, name, value) {
      if (this.#edits === null) throw new TypeError('these headers cannot be changed here')
      host('field', name, value)
      this.#edits.push(value === undefined ? [kind, name] : [kind, name, value])
    }
    get(name) { return this.#values.get(String(name).toLowerCase()) ?? null }
    has(name) { return this.#values.has(String(name).toLowerCase()) }
    set(name, value) {
      this.#edit('set', String(name), String(value))
      this.#forget(name)
      this.#put(String(name), String(value))
    }
    append(name, value) {
      this.#edit('add', String(name), String(value))
      this.#put(String(name), String(value))
    }
    delete(name) {
      this.#edit('remove', String(name))
      this.#forget(name)
    }
    #forget(name) {
      const key = String(name).toLowerCase()
      if (key === 'set-cookie') this.#cookies = []
      this.#values.delete(key)
    }
    getSetCookie() { return [...this.#cookies] }
    entries() { return this.#values.entries() }
    keys() { return this.#values.keys() }
    [Symbol.iterator]() { return this.#values.entries() }
    toJSON() { return Object.fromEntries(this.#values) }
  }

  const pairsOf = (headers) => {
    const pairs = headers === undefined || headers === null ? []
      : typeof headers[Symbol.iterator] === 'function' ? [...headers] : Object.entries(headers)
    return pairs.flatMap(([name, value]) =>
      (Array.isArray(value) ? value : [value]).map((each) => [String(name), String(each)]))
  }

  const bodyOf = (body, pairs) => {
    if (body === undefined || body === null) return undefined
    if (typeof body === 'string' || body instanceof Uint8Array) return body
    if (body instanceof ArrayBuffer) return new Uint8Array(body)
    if (!pairs.some(([name]) => name.toLowerCase() === 'content-type')) {
      pairs.push(['Content-Type', 'application/json'])
    }
    return stringify(body)
  }

  const replyOf = (given, name) => {
    const { status = 200, headers, body } = Object(given)
    if (typeof given !== 'object' || given === null || !Number.isInteger(status) || status < 200 || status > 599) {
      throw new TypeError(name + ' must return nothing, or a response: {status, headers, body}')
    }
    const pairs = pairsOf(headers)
    for (const [field, value] of pairs) host('field', field, value)
    return { status, headers: pairs, body: bodyOf(body, pairs) }
  }

  const message = (given, body, more, edits = []) => {
    const { headers, ...facts } = given
    const object = { ...facts, headers: new Headers(headers, edits), body, ...more }
    // Assigning to the others would change nothing, so it throws.
    const open = edits === null ? ['state'] : ['path', 'query', 'state', body === undefined ? '' : 'body']
    for (const name of Object.keys(object)) {
      if (!open.includes(name)) Object.defineProperty(object, name, { writable: false })
    }
    return { object, edits, given, body }
  }

  const changesOf = ({ object, edits, given }) => {
    const changes = { headers: edits }
    for (const name of ['path', 'query']) {
      if (object[name] !== given[name]) changes[name] = String(object[name])
    }
    return changes
  }

  const finish = (result, body) => host('done', stringify(result), body)

  const fail = (error) => {
    const isError = error instanceof Error
    host('fail', isError ? error.name + ': ' + error.message : 'threw ' + String(error), isError ? String(error.stack) : '')
  }

  const act = async ({ names, request, response, state, seed }, body) => {
    seedRandom(seed)
    const asked = response === null ? message(request, body, { state }) : message(request, undefined, { state }, null)
    const answered = response === null ? null : message(response, body, {})
    const edited = answered ?? asked
    for (const name of names) {
      const given = answered === null
        ? await functions[name](asked.object)
        : await functions[name](answered.object, asked.object)
      if (given === undefined || given === null) continue
      const reply = replyOf(given, name)
      finish({ reply: { status: reply.status, headers: reply.headers }, state: asked.object.state }, reply.body)
      return
    }
    const pairs = []
    const left = edited.object.body
    const changed = left === edited.body ? undefined : (bodyOf(left, pairs) ?? '')
    finish({ changes: changesOf(edited), state: asked.object.state }, changed)
  }

  let random = 1
  const seedRandom = (seed) => { random = seed }
  Math.random = () => {
    // Mulberry32: good enough for shares and jitter. crypto.randomUUID() is for secrets.
    random = (random + 0x6d2b79f5) | 0
    let mixed = Math.imul(random ^ (random >>> 15), 1 | random)
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4294967296
  }

  const textOf = (value) => {
    if (typeof value === 'string') return value
    if (value instanceof Error) return value.name + ': ' + value.message
    try { return stringify(value) ?? String(value) } catch { return String(value) }
  }
  const log = (level) => (...values) => void host('log', level, values.map(textOf).join(' '))
  globalThis.console = { log: log('info'), info: log('info'), debug: log('info'), warn: log('warn'), error: log('warn') }

  const plainBtoa = globalThis.btoa
  globalThis.btoa = (text) => host('btoa', String(text)) ?? plainBtoa(text)
  globalThis.secret = (name) => host('secret', name)
  globalThis.hmac = (algorithm, key, data, encoding = 'hex') => host('hmac', algorithm, encoding, data, key)
  globalThis.hash = (algorithm, data, encoding = 'hex') => host('hash', algorithm, encoding, data)
  globalThis.crypto = { randomUUID: () => host('uuid') }

  globalThis.fetch = async (url, { method = 'GET', headers, body } = {}) => {
    const pairs = pairsOf(headers)
    const sent = bodyOf(body, pairs)
    for (const [name, value] of pairs) host('field', name, value)
    const id = waiting.size + 1
    const { text, bytes } = await new Promise((resolve, reject) => {
      waiting.set(id, { resolve, reject })
      host('fetch', stringify({ id, url: String(url), method: String(method).toUpperCase(), headers: pairs }), sent)
    })
    const { status, headers: got } = text
    return {
      status,
      ok: status >= 200 && status < 300,
      headers: new Headers(got, null),
      text: async () => bytes,
      json: async () => parse(bytes),
    }
  }

  return [
    (given) => { functions = given },
    (text, body) => void act(parse(text), body).catch(fail),
    (text, bytes) => {
      const { id, error, ...answer } = parse(text)
      const { resolve, reject } = waiting.get(id)
      if (error === undefined) resolve({ text: answer, bytes })
      else reject(new Error(error))
    },
  ]
}`
