import { MessagePort } from 'node:worker_threads'
import { createBirpc, type BirpcReturn } from 'birpc'
import { describeError } from '#shared/base/errors.ts'

/** A worker thread, or the port to its parent. */
type Channel = {
  postMessage(message: unknown, transfer: (ArrayBuffer | MessagePort)[]): void
  on(event: 'message', listener: (message: unknown) => void): unknown
}

/** The functions of another thread. A call returns a promise, and `asEvent` sends it without waiting for a result. */
export type Remote<Functions extends object> = BirpcReturn<Functions, object>

/** A message of birpc: its type and id, and either the arguments of a call or a result. */
type Message = {
  readonly t: string
  readonly i?: string
  readonly a?: readonly unknown[]
  readonly r?: unknown
}

const MOVED = new WeakSet<object>()

/** Marks bytes that a call or its result transfers instead of copying. This thread cannot use their buffer afterwards. */
export function moved(bytes: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer> {
  MOVED.add(bytes)
  return bytes
}

/**
 * Lets another thread call `functions`, and returns the functions of that thread. Calls start in the order in which they were sent,
 * and have no timeout. Ports among the arguments are transferred. A promise that rejects fails its call, but an exception that is
 * thrown directly is a bug, and ends this thread.
 */
export function connectThread<Theirs extends object>(
  channel: Channel,
  functions: object,
): Remote<Theirs> {
  return createBirpc<Theirs, object>(functions, {
    post(message: Message) {
      try {
        channel.postMessage(message, (message.a ?? [message.r]).flatMap(transferable))
      } catch (error) {
        if (message.a !== undefined) throw error
        // A result or an error that cannot be cloned fails its call. birpc would end this thread.
        channel.postMessage({ t: message.t, i: message.i, e: new Error(describeError(error)) }, [])
      }
    },
    on: (listener) => void channel.on('message', listener),
    timeout: -1,
    // birpc would silently drop an exception in an event.
    resolver:
      (_name, run) =>
      (...args) => {
        try {
          return run(...args)
        } catch (error) {
          return process.nextTick(() => {
            throw error
          })
        }
      },
  })
}

function transferable(value: unknown): readonly (ArrayBuffer | MessagePort)[] {
  if (value instanceof MessagePort) return [value]
  return value instanceof Uint8Array && MOVED.delete(value) ? [value.buffer as ArrayBuffer] : []
}
