/**
 * The environment of a script, as JavaScript source for the sandbox. It evaluates to a function that accepts `ask`, the only channel
 * to the host, and returns `[register, run, settle]`. `ask` returns `=` followed by a result, or `!` followed by an error. A script's
 * changes to these objects are discarded after each call.
 */
export const PRELUDE = String.raw`(ask) => {
  'use strict'
  const { parse, stringify } = JSON
  const { Error, Map, Object, Promise, String, TypeError, Uint8Array, URL, URLSearchParams } = globalThis
  const host = (what, a, b, c, d) => {
    const answer = c === undefined && d === undefined ? (b === undefined ? ask(what, a) : ask(what, a, b)) : ask(what, a, b, c, d)
    if (answer === undefined) return undefined
    if (answer[0] === '!') throw new TypeError(answer.slice(1))
    return answer.slice(1)
  }

  // The URL of the engine lacks it.
  if (URL !== undefined) Object.defineProperty(URL.prototype, 'searchParams', {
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

  // Everything below runs in an interpreter for each call, so it does as little as it can until a script asks for more.
  class Headers {
    #pairs
    #edits
    #values = null
    #cookies = null
    #applied = 0
    // The pairs may be JSON.
    constructor(pairs, edits) {
      this.#pairs = pairs
      this.#edits = edits
    }
    #read() {
      if (this.#values === null) {
        this.#values = new Map()
        this.#cookies = []
        const pairs = typeof this.#pairs === 'string' ? parse(this.#pairs) : this.#pairs
        for (let at = 0; at < pairs.length; at++) this.#put(pairs[at][0].toLowerCase(), pairs[at][1])
      }
      while (this.#edits !== null && this.#applied < this.#edits.length) {
        const edit = this.#edits[this.#applied++]
        const key = edit[1].toLowerCase()
        if (edit[0] !== 'add' && key === 'set-cookie') this.#cookies = []
        if (edit[0] !== 'add') this.#values.delete(key)
        if (edit[0] !== 'remove') this.#put(key, edit[2])
      }
      return this.#values
    }
    #put(key, value) {
      if (key === 'set-cookie') this.#cookies.push(value)
      const before = this.#values.get(key)
      this.#values.set(key, before === undefined ? value : before + (key === 'cookie' ? '; ' : ', ') + value)
    }
    #edit(edit) {
      if (this.#edits === null) throw new TypeError('these headers cannot be changed here')
      host('field', edit[1])
      this.#edits.push(edit)
      if (this.#values !== null) this.#read()
    }
    get(name) { return this.#read().get(String(name).toLowerCase()) ?? null }
    has(name) { return this.#read().has(String(name).toLowerCase()) }
    set(name, value) { this.#edit(['set', String(name), String(value)]) }
    append(name, value) { this.#edit(['add', String(name), String(value)]) }
    delete(name) { this.#edit(['remove', String(name)]) }
    getSetCookie() { this.#read(); return [...this.#cookies] }
    entries() { return this.#read().entries() }
    keys() { return this.#read().keys() }
    [Symbol.iterator]() { return this.#read().entries() }
    toJSON() { return Object.fromEntries(this.#read()) }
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
    for (const [field] of pairs) host('field', field)
    return { status, headers: pairs, body: bodyOf(body, pairs) }
  }

  // The objects that scripts get exist before any call, which only supplies their values.
  const message = (names) => {
    const self = { object: {}, values: null, open: null, edits: null }
    for (const name of names) {
      Object.defineProperty(self.object, name, {
        enumerable: true,
        configurable: true,
        get: () => self.values[name],
        set: (value) => {
          // Assigning to the others would change nothing.
          if (!self.open.includes(name)) throw new TypeError("'" + name + "' is read-only")
          self.values[name] = value
        },
      })
    }
    return self
  }
  const asked = message(['method', 'host', 'path', 'query', 'clientAddress', 'isTls', 'consumer', 'claims', 'id', 'headers', 'body', 'state'])
  const answered = message(['status', 'code', 'headers', 'body'])
  const OPEN = { state: ['state'], head: ['path', 'query', 'state'], all: ['path', 'query', 'state', 'body'] }

  const fill = (self, values, body, edits) => {
    values.headers = new Headers(values.headers, edits)
    values.body = body
    self.values = values
    self.edits = edits
    self.open = edits === null ? OPEN.state : body === undefined ? OPEN.head : OPEN.all
  }

  const finish = (result, body) => host('done', stringify(result), body)

  const fail = (error) => {
    const isError = error instanceof Error
    host('fail', isError ? error.name + ': ' + error.message : 'threw ' + String(error), isError ? String(error.stack) : '')
  }

  const act = async ({ names, request, response, state, seed }, body) => {
    random = seed
    const { path, query } = request
    request.state = state
    if (response === null) fill(asked, request, body, [])
    else {
      fill(asked, request, undefined, null)
      fill(answered, response, body, [])
    }
    for (let at = 0; at < names.length; at++) {
      const name = names[at]
      const given = response === null
        ? await functions[name](asked.object)
        : await functions[name](answered.object, asked.object)
      if (given === undefined || given === null) continue
      const reply = replyOf(given, name)
      finish({ reply: { status: reply.status, headers: reply.headers }, state: request.state }, reply.body)
      return
    }
    const { values, edits } = response === null ? asked : answered
    const changes = { headers: edits }
    if (request.path !== path) changes.path = String(request.path)
    if (request.query !== query) changes.query = String(request.query)
    finish({ changes, state: request.state }, values.body === body ? undefined : (bodyOf(values.body, []) ?? ''))
  }

  let random = 1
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
    for (const [name] of pairs) host('field', name)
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
