import { useEffect, useState } from 'preact/hooks'
import { formatAgo, formatTime } from './format.ts'

const REFRESH_MS = 10_000

/** A relative time, with the exact time in the tooltip. */
export function Ago({ time }: { readonly time: string | number }) {
  const [nowMs, setNowMs] = useState(Date.now())
  useEffect(() => {
    const timer = setInterval(() => setNowMs(Date.now()), REFRESH_MS)
    return () => clearInterval(timer)
  }, [])
  const text = formatAgo(time, Math.max(nowMs, new Date(time).getTime()))
  return (
    <time dateTime={new Date(time).toISOString()} title={formatTime(time)}>
      {text}
    </time>
  )
}
