import type { Clock } from './clock.ts'

/** The system's clock. Its timers do not keep the process alive: `bin/main.ts` does, until the command has ended. */
export const SYSTEM_CLOCK: Clock = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  every(ms, action) {
    const timer = setInterval(action, ms)
    timer.unref()
    return () => clearInterval(timer)
  },
  after(ms, action) {
    const timer = setTimeout(action, ms)
    timer.unref()
    return () => clearTimeout(timer)
  },
  defer(action) {
    setImmediate(action)
  },
}
