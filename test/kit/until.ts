import { setTimeout as pause } from 'node:timers/promises'

/** Only ends a test that hangs. It must not expire on a busy machine. */
const TIMEOUT_MS = 60_000
const PAUSE_MS_MIN = 5
/** Tests poll less often the longer they wait. Benchmarks do not, because they measure the wait. */
const PAUSE_MS_MAX = process.env['VITEST'] === undefined ? PAUSE_MS_MIN : 50

type Pending = null | undefined | false
type Probe<T> = () => T | Pending | Promise<T | Pending>
/** What the test waits for. A function is called after the timeout, so it can include a log. */
type Description = string | (() => string)

/**
 * Polls until `probe` returns something other than null, undefined or false, and returns that. Rejects if `probe` throws, or after
 * the timeout. Without a description, the error shows the source of `probe`.
 */
export async function until<T>(
  ...args: [probe: Probe<T>] | [what: Description, probe: Probe<T>, timeoutMs?: number | undefined]
): Promise<T> {
  const [what, probe, timeoutMs = TIMEOUT_MS] =
    args.length === 1 ? [String(args[0]), ...args] : args
  const startMs = performance.now()
  for (;;) {
    const result = await probe()
    if (result !== null && result !== undefined && result !== false) return result
    const waitedMs = performance.now() - startMs
    if (waitedMs > timeoutMs)
      throw new Error(
        `timed out after ${timeoutMs} ms: ${typeof what === 'string' ? what : what()}`,
      )
    await pause(Math.min(PAUSE_MS_MIN + waitedMs / 10, PAUSE_MS_MAX))
  }
}

/** Like `until`, but also tries again if `probe` throws, as a call to a starting process does. The timeout shows the last error. */
export function eventually<T>(what: string, probe: Probe<T>, timeoutMs?: number): Promise<T> {
  let lastError: unknown = 'none'
  const attempt = async (): Promise<T | Pending> => {
    try {
      return await probe()
    } catch (error) {
      lastError = error
      return null
    }
  }
  return until(() => `${what}; last error: ${String(lastError)}`, attempt, timeoutMs)
}
