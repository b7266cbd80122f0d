import { LoadShedder } from '../callers/limits/load-shedder.ts'

/** How often a worker measures its event-loop delay. */
const LATENESS_SAMPLE_MS = 20

/** Starts load shedding, which learns regularly how late a timer fires. Null: `shedLateMs` is 0, so it is off. */
export function startShedding(shedLateMs: number, now: () => number): LoadShedder | null {
  if (shedLateMs === 0) return null
  const shedding = new LoadShedder(shedLateMs)
  watchLateness(now, (lateMs) => shedding.recordLag(lateMs))
  return shedding
}

/** Measures regularly how late a timer fires, and reports it. Returns a function that stops this. */
export function watchLateness(now: () => number, onLook: (lateMs: number) => void): () => void {
  let meantAtMs = now() + LATENESS_SAMPLE_MS
  const timer = setInterval(() => {
    const nowMs = now()
    onLook(nowMs - meantAtMs)
    meantAtMs = nowMs + LATENESS_SAMPLE_MS
  }, LATENESS_SAMPLE_MS)
  timer.unref()
  return () => clearInterval(timer)
}
