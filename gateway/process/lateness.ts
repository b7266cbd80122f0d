/** How often a worker measures its event-loop delay. */
const LATENESS_LOOK_MS = 20

/** Measures regularly how late a timer fires, and reports it. Returns a function that stops this. */
export function watchLateness(now: () => number, onLook: (lateMs: number) => void): () => void {
  let meantAtMs = now() + LATENESS_LOOK_MS
  const timer = setInterval(() => {
    const nowMs = now()
    onLook(nowMs - meantAtMs)
    meantAtMs = nowMs + LATENESS_LOOK_MS
  }, LATENESS_LOOK_MS)
  timer.unref()
  return () => clearInterval(timer)
}
