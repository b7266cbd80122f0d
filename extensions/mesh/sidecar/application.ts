import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { constants } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import type { RunningServer } from '#cli/start/run-until-stopped.ts'
import { withOriginalUmask } from '#cli/start/umask.ts'
import type { RunningGateway } from '#gateway/main.ts'
import type { Terminal } from '#shared/registry/command.ts'
import { describeError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { hasCode } from '#shared/process/files.ts'
import { hostPortText, parseListenAddress } from '#shared/process/options.ts'

const POLL_MS = 20
/** How long the application waits for its sidecar before the log says why. */
const WARN_AFTER_MS = 3_000
/** These go straight to the application. SIGINT and SIGTERM wait for the drain. */
const PASSED_SIGNALS = ['SIGHUP', 'SIGQUIT', 'SIGUSR2'] as const
/** Exit codes as in a shell (POSIX, Shell Command Language 2.8.2). */
const [CANNOT_RUN, NOT_FOUND, SIGNALLED] = [126, 127, 128]

type Sidecar = {
  readonly gateway: RunningGateway
  readonly logger: Logger
  /** The value of `--outbound`. Its port may be 0. */
  readonly outbound: string
}

/** The program after `--`. It starts when its sidecar can make calls, and stops after the sidecar's last client. */
export class Application {
  readonly #command: readonly string[]
  readonly #url: URL | null
  readonly #terminal: Pick<Terminal, 'cwd' | 'env'>
  #child: ChildProcess | null = null
  #stopSignal: NodeJS.Signals | null = null
  #exitCode: number | undefined

  /** `url` is where it listens, if it does. */
  constructor(command: readonly string[], url: URL | null, terminal: Terminal) {
    this.#command = command
    this.#url = url
    this.#terminal = terminal
  }

  /** Undefined until it has ended. */
  get exitCode(): number | undefined {
    return this.#exitCode
  }

  /** Starts to run it, and returns a server that consists of both. */
  attach(server: RunningServer, sidecar: Sidecar): RunningServer {
    const finished = this.#run(sidecar).then((code) => void (this.#exitCode = code))
    return {
      ...server,
      finished,
      stop: async (signal) => {
        this.#stopSignal = signal === 'SIGINT' ? 'SIGINT' : 'SIGTERM'
        if (this.#exitCode === undefined) await sidecar.gateway.drainClients()
        this.#child?.kill(this.#stopSignal)
        await finished
        // As after Ctrl-C, it does not wait for streams that never end.
        await server.stop('SIGINT')
      },
    }
  }

  /** Resolves with the exit code. Never rejects. */
  async #run(sidecar: Sidecar): Promise<number> {
    const { logger } = sidecar
    await this.#waitForCalls(sidecar)
    // A job that has never run must not look successful.
    if (this.#stopSignal !== null) return SIGNALLED + constants.signals[this.#stopSignal]
    const [program = '', ...args] = this.#command
    const pass = (signal: NodeJS.Signals): void => void this.#child?.kill(signal)
    // A second SIGINT or SIGTERM ends this process at once.
    const kill = (): void => pass('SIGKILL')
    process.on('exit', kill)
    for (const signal of PASSED_SIGNALS) process.on(signal, pass)
    try {
      const options = { cwd: this.#terminal.cwd, env: this.#buildEnvironment(sidecar) }
      const child = withOriginalUmask(() => spawn(program, args, { ...options, stdio: 'inherit' }))
      this.#child = child
      await once(child, 'exit')
      const { exitCode, signalCode } = child
      logger.info({ exitCode, signal: signalCode }, 'the application has ended')
      return signalCode === null ? (exitCode ?? 0) : SIGNALLED + constants.signals[signalCode]
    } catch (error) {
      const isMissing = hasCode(error, 'ENOENT')
      const reason = isMissing ? 'not found: check its name and PATH' : describeError(error)
      logger.error({ program, reason }, 'cannot start the application')
      return isMissing ? NOT_FOUND : CANNOT_RUN
    } finally {
      process.off('exit', kill)
      for (const signal of PASSED_SIGNALS) process.off(signal, pass)
    }
  }

  async #waitForCalls({ gateway, logger }: Sidecar): Promise<void> {
    const warning = setTimeout(() => {
      logger.warn(
        { reason: gateway.findUnready() },
        'the application starts when calls can be made',
      )
    }, WARN_AFTER_MS)
    while (this.#stopSignal === null && gateway.findUnready() !== null) await sleep(POLL_MS)
    clearTimeout(warning)
  }

  #buildEnvironment({ gateway, outbound }: Sidecar): NodeJS.ProcessEnv {
    const { env } = this.#terminal
    const host = parseListenAddress(outbound, '127.0.0.1')?.host ?? ''
    const proxy = `http://${hostPortText({ host, port: gateway.otherPorts['outbound'] ?? 0 })}`
    const direct = [env['NO_PROXY'], env['no_proxy'], 'localhost,127.0.0.1']
    const noProxy = [...new Set(direct.join().split(','))].filter(Boolean).join()
    // The options of the sidecar include its token. `restartLight` has set MALLOC_ARENA_MAX, which would slow down a program with threads.
    const inherited = Object.entries(env).filter(
      ([name, value]) =>
        !name.startsWith('RAFTWAY_') && `${name}=${value}` !== 'MALLOC_ARENA_MAX=1',
    )
    return {
      ...(this.#url?.port && { PORT: this.#url.port }),
      NODE_USE_ENV_PROXY: '1',
      ...Object.fromEntries(inherited),
      HTTP_PROXY: proxy,
      http_proxy: proxy,
      NO_PROXY: noProxy,
      no_proxy: noProxy,
    }
  }
}
