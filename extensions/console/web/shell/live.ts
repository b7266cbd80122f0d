import { useEffect, useState } from 'preact/hooks'
import { LiveConnection, type LiveChange, type LiveEvent } from './live-connection.ts'
import type { LiveRequest } from './live-worker.ts'
import { sessionHeaders } from './session-key.ts'

type Connection = Exclude<LiveEvent, { readonly type: 'changed' }> | { readonly type: 'connecting' }

type Listener = (change: LiveChange) => void

const listeners = new Set<{ readonly kinds: readonly string[]; readonly call: Listener }>()
const followers = new Set<(state: Connection) => void>()
let state: Connection = { type: 'connecting' }
let post: ((request: LiveRequest) => void) | null = null

/** Begins to follow the changes of the cluster. `url`: the live stream of the API. */
export function openLive(url: string): void {
  const source = { url, headers: sessionHeaders() }
  if (post !== null) {
    post({ type: 'restart', source })
    return
  }
  post = typeof SharedWorker === 'undefined' ? ownConnection() : sharedConnection()
  post({ type: 'open', source })
}

/** Calls `listener` after changes of these kinds, see `LoadOptions.on`. Returns a function that stops it. */
export function onChange(kinds: readonly string[], listener: Listener): () => void {
  const entry = { kinds, call: listener }
  listeners.add(entry)
  return () => listeners.delete(entry)
}

/** The current state of the connection to the node. */
export function useConnection(): Connection {
  const [shown, setShown] = useState(state)
  useEffect(() => {
    setShown(state)
    followers.add(setShown)
    return () => followers.delete(setShown)
  }, [])
  return shown
}

function sharedConnection(): (request: LiveRequest) => void {
  const worker = new SharedWorker(new URL('./live-worker.ts', import.meta.url), { type: 'module' })
  const send = (request: LiveRequest): void => worker.port.postMessage(request)
  worker.port.addEventListener('message', ({ data }: MessageEvent<LiveEvent>) => onEvent(data))
  worker.port.start()
  window.addEventListener('pagehide', () => send({ type: 'close' }))
  // The browser may show a page again that it kept in memory.
  window.addEventListener('pageshow', ({ persisted }) => {
    if (persisted) location.reload()
  })
  return send
}

/** For browsers without shared workers, such as those of some phones: each tab has a connection. */
function ownConnection(): (request: LiveRequest) => void {
  let connection: LiveConnection | null = null
  return (request) => {
    if (request.type === 'open') connection = new LiveConnection(request.source, onEvent)
    else if (request.type === 'restart') connection?.restart(request.source)
  }
}

function onEvent(event: LiveEvent): void {
  if (event.type !== 'changed') {
    state = event
    for (const follow of followers) follow(event)
    return
  }
  announce(event)
}

/** Notifies this page immediately of a change that it made itself. The node's notification follows a moment later. */
export function announce(change: LiveChange): void {
  for (const { kinds, call } of listeners) {
    const isMeant = change.changes.some(({ kind }) => kinds.includes(kind))
    if (change.isAll === true || isMeant || kinds.includes('*')) call(change)
  }
}
