import type { Worker } from 'node:worker_threads'
import { parseHtpasswd } from 'raftway/callers'
import { Identity } from 'raftway/plugin'
import type { PluginServices } from 'raftway/plugin'
import { getOrCreate, startThread } from 'raftway/util'
import { PASSWORDS_WAITING_MAX } from './passwords.ts'
import type { Login, Users } from './users.ts'

/** The work of SHA-crypt grows with the length of the password. `htpasswd` has the same limit. */
const PASSWORD_BYTES_MAX = 256
const THREAD_IDLE_MS = 10_000

/** The users of the htpasswd file in a Secret. Without the Secret, there are none. */
export function htpasswdUsers(name: string, secrets: PluginServices['secrets']): Users {
  let text: string | null = null
  let logins: ReadonlyMap<string, Login> = new Map()

  function find(user: string): Login | null {
    const current = secrets.get(name)
    if (current !== text) {
      text = current
      const { hashes } = parseHtpasswd(text ?? '')
      logins = new Map(hashes.entries().map(([each, hash]) => [each, parseLogin(each, hash)]))
    }
    return logins.get(user) ?? null
  }

  function parseLogin(user: string, hash: string): Login {
    const identity = new Identity({
      consumer: null,
      credential: user,
      key: `htpasswd ${name} ${user}`,
      validity: () => (find(user)?.hash === hash ? Infinity : 0),
    })
    return { hash, identity }
  }

  return {
    find,
    unknown: 'the htpasswd Secret has no such user, or the format of its hash is not supported',
    compare(hash, password) {
      // An unknown user takes as long as a wrong password.
      const stored = hash ?? logins.values().next().value?.hash
      if (stored === undefined || Buffer.byteLength(password) > PASSWORD_BYTES_MAX)
        return Promise.resolve(false)
      return enqueue(name, () => compareInThread(stored, password))
    },
  }
}

/** By the name of the Secret. They take turns, so that the expensive hashes of one cannot starve the others. */
const QUEUES = new Map<string, { length: number; last: Promise<unknown> }>()

/** Null: too many comparisons are waiting. */
function enqueue(name: string, compare: () => Promise<boolean>): Promise<boolean> | null {
  const queue = getOrCreate(QUEUES, name, () => ({ length: 0, last: Promise.resolve() }))
  if (queue.length >= PASSWORDS_WAITING_MAX) return null
  queue.length += 1
  const result = queue.last.then(compare).finally(() => {
    queue.length -= 1
    if (queue.length === 0) QUEUES.delete(name)
  })
  queue.last = result.catch(() => {})
  return result
}

type Thread = {
  readonly worker: Worker
  readonly pending: PromiseWithResolvers<boolean>[]
}

/** Runs only while it is needed: a valid password is verified once. */
let thread: Thread | null = null

/** Rejects if the thread fails. */
function compareInThread(stored: string, password: string): Promise<boolean> {
  const result = Promise.withResolvers<boolean>()
  thread ??= startVerifier()
  thread.pending.push(result)
  thread.worker.postMessage([stored, password], [])
  return result.promise
}

function startVerifier(): Thread {
  const worker = startThread('./htpasswd-thread.ts', import.meta.url)
  const pending: Thread['pending'] = []
  const stop = (): void => {
    if (thread?.worker === worker) thread = null
    // It never rejects.
    void worker.terminate()
  }
  const idle = setTimeout(() => pending.length === 0 && stop(), THREAD_IDLE_MS).unref()
  worker.on('message', (matches: boolean) => {
    pending.shift()?.resolve(matches)
    idle.refresh()
  })
  worker.on('error', (error) => {
    stop()
    for (const { reject } of pending.splice(0)) reject(error)
  })
  worker.unref()
  return { worker, pending }
}
