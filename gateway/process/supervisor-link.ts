import type { MessagePort } from 'node:worker_threads'
import type { Alarms } from '#shared/base/alarms.ts'
import { connectThread, type Remote } from '../base/rpc.ts'
import type { SupervisorCalls, WorkerCalls } from './worker-protocol.ts'

/** What a worker needs from its supervisor. */
export type Supervisor = Pick<SupervisorLink, 'alarms' | 'log' | 'send' | 'warn'> & {
  readonly calls: Pick<SupervisorCalls, 'callService' | 'writeRecords'> & {
    addBlock(...args: Parameters<SupervisorCalls['addBlock']>): Promise<Uint8Array<ArrayBuffer>>
  }
}

/** A worker's side of the connection to its supervisor. `WorkerLink` is the other side. */
export class SupervisorLink {
  readonly calls: Remote<SupervisorCalls>
  readonly warn: SupervisorCalls['warn'] = (...args) => this.send('warn', ...args)
  readonly log: SupervisorCalls['log'] = (...args) => this.send('log', ...args)
  readonly alarms: Pick<Alarms, 'raise' | 'clear'> = {
    raise: (name, reason) => this.send('raiseAlarm', name, reason),
    clear: (name) => this.send('clearAlarm', name),
  }
  readonly #handlers = {}
  readonly #serving = Promise.withResolvers<void>()

  constructor(port: MessagePort) {
    // The port queues the supervisor's calls until it has a listener.
    this.calls = connectThread<SupervisorCalls>(
      {
        postMessage: port.postMessage.bind(port),
        on: (event, listener) => void this.#serving.promise.then(() => port.on(event, listener)),
      },
      this.#handlers,
    )
  }

  /** Starts to handle the supervisor's calls, beginning with those that have waited. */
  serve(handlers: WorkerCalls): void {
    Object.assign(this.#handlers, handlers)
    this.#serving.resolve()
  }

  /** Calls the supervisor without waiting for a result. */
  send<Name extends keyof SupervisorCalls>(
    method: Name,
    ...args: Parameters<SupervisorCalls[Name]>
  ): void {
    void this.calls.$callRaw({ method, args, event: true })
  }
}
