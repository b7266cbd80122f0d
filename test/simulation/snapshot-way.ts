import type { NodeAddress, OutgoingSnapshot, PeerIdentity } from '#control-plane/ports.ts'
import type { MessageOf } from '#control-plane/raft/messages.ts'
import { decodeMessage, encodeMessage } from '#control-plane/transport/message-codec.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { Life } from './life.ts'
import type { Network } from './network.ts'
import type { Listener } from './virtual-transport.ts'

/** A stream is abandoned after this time without data. */
const SILENT_MS_MAX = 5_000

/** One end of a stream that was closed, and the reason. */
class Inbox {
  readonly #chunks: Uint8Array[] = []
  #isWhole = false
  #failure: Error | null = null
  #wake: () => void = () => {}
  #cancel: () => void = () => {}

  /** The receiver abandons a silent stream. */
  expectMore(life: Life): void {
    this.#cancel()
    this.#cancel = life.in(SILENT_MS_MAX, '', () =>
      this.fail(new RaftwayError('PEER_UNREACHABLE', 'the snapshot’s stream was silent')),
    )
  }

  push(chunk: Uint8Array): void {
    this.#chunks.push(chunk)
    this.#wake()
  }

  end(): void {
    this.#cancel()
    this.#isWhole = true
    this.#wake()
  }

  fail(error: Error): void {
    this.#failure ??= error
    this.#wake()
  }

  async *read(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const chunk = this.#chunks.shift()
      if (chunk !== undefined) yield chunk
      else if (this.#isWhole) return
      else if (this.#failure !== null) throw this.#failure
      else
        await new Promise<void>((resolve) => {
          this.#wake = resolve
        })
    }
  }
}

/**
 * Sends a snapshot between two processes. Each chunk is acknowledged before the next one is read. Rejects if the stream
 * breaks on either side, or if the receiver refuses the snapshot.
 */
export async function carrySnapshot(options: {
  readonly machine: string
  readonly life: Life
  readonly network: Network
  readonly self: () => PeerIdentity
  readonly listenerAt: (peer: string) => Listener | null
  readonly machineAt: (peer: string) => string
  readonly to: NodeAddress
  readonly message: MessageOf<'snap'>
  readonly snapshot: OutgoingSnapshot
}): Promise<void> {
  const { machine, life, network, to, message, snapshot } = options
  const machineTo = options.machineAt(to.peer)
  const from = options.self()
  const inbox = new Inbox()
  let receiver: Listener | null = null
  let fail: (error: Error) => void = () => {}
  const failed = new Promise<never>((_, reject) => {
    fail = reject
  })
  failed.catch(() => {})
  const gone = (why: string) => new RaftwayError('PEER_UNREACHABLE', `the snapshot's stream ${why}`)

  /** Runs `act` on the other side, and resolves when its response arrives. */
  const step = (label: string, act: (done: (error?: Error) => void) => void): Promise<void> => {
    const there = new Promise<void>((resolve, reject) => {
      const cancel = life.in(SILENT_MS_MAX, '', () => reject(gone('was silent')))
      network.send({
        from: machine,
        to: machineTo,
        label: `${machine}>${machineTo} ${label}`,
        arrive: () =>
          act((error) =>
            network.send({
              from: machineTo,
              to: machine,
              label: '',
              arrive: () =>
                life.enter(() => {
                  cancel()
                  if (error === undefined) resolve()
                  else reject(error)
                }),
            }),
          ),
      })
    })
    return Promise.race([there, failed])
  }

  let handled: Promise<void> | null = null
  const inReceiver = (done: (error?: Error) => void, act: (target: Listener) => void): void => {
    if (receiver === null || receiver.life.isOver) return done(gone('has no receiver'))
    const target = receiver
    target.life.enter(() => act(target))
  }
  const acknowledge = (done: (error?: Error) => void) => () => done()
  const refuse = (done: (error?: Error) => void) => (error: unknown) =>
    done(error instanceof Error ? error : gone('failed'))
  const breakOff = (why: string): void => {
    const target = receiver
    network.send({
      from: machine,
      to: machineTo,
      label: `${machine}>${machineTo} stream ${why}`,
      arrive: () => target?.life.enter(() => inbox.fail(gone(why))),
    })
  }
  // The receiver notices the end of the sender. The code of the sender has ended with its process.
  const stop = life.onEnd(() => breakOff('broke'))
  try {
    const bytes = encodeMessage(message)
    await step(`snapshot ${message.snapshot.index}`, (done) => {
      receiver = options.listenerAt(to.peer)
      const isExpected = receiver !== null && receiver.self().id === to.id
      if (!isExpected) receiver = null
      inReceiver(done, (target) => {
        const decoded = decodeMessage(bytes)
        if (decoded.type !== 'snap' || target.self().clusterId !== from.clusterId) {
          done(gone('was refused'))
          return
        }
        target.life.onEnd(() => fail(gone('lost its receiver')))
        inbox.expectMore(target.life)
        handled = target.handler.onSnapshot(decoded, inbox.read())
        handled.catch(() => {})
        done()
      })
    })
    for await (const chunk of snapshot.chunks()) {
      if (network.breaks()) throw gone('broke')
      const copy = Uint8Array.from(chunk)
      await step('chunk', (done) =>
        inReceiver(done, ({ life }) => {
          inbox.expectMore(life)
          inbox.push(copy)
          done()
        }),
      )
    }
    await step('end', (done) =>
      inReceiver(done, () => {
        inbox.end()
        const word = handled ?? Promise.reject(gone('never began'))
        word.then(acknowledge(done), refuse(done))
      }),
    )
  } catch (error) {
    breakOff('broke')
    throw error
  } finally {
    stop()
  }
}
