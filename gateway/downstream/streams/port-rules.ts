/** A range of ports, both ends included. */
export type PortRange = { readonly from: number; readonly to: number }

/** The ports that Streams or Listeners may use. The gateway's operator decides this, not the author of a definition. */
export type PortRules = {
  /** The option that sets `allowed`. */
  readonly flag: '--stream-ports' | '--listener-ports'
  readonly allowed: readonly PortRange[]
  /** Ports that the gateway uses itself. */
  readonly own: ReadonlySet<number>
}

/** How often to retry ports that could not be opened. */
export const PORT_RETRY_MS = 1_000

/** Parses `8443` or `5000-5999`. Returns null for other texts. */
export function parsePortRange(text: string): PortRange | null {
  const parts = /^([1-9][0-9]{0,4})(?:-([1-9][0-9]{0,4}))?$/.exec(text)
  if (parts === null) return null
  const from = Number(parts[1])
  const to = Number(parts[2] ?? parts[1])
  return to <= 65_535 && from <= to ? { from, to } : null
}

/** Returns why a port may not be opened, or null if it may. */
export function whyNotOpen(port: number, { allowed, flag, own }: PortRules): string | null {
  if (own.has(port)) return `port ${port} is used by the gateway itself`
  if (allowed.some(({ from, to }) => from <= port && port <= to)) return null
  if (allowed.length === 0) {
    return `port ${port} is not opened: this gateway was started without ${flag}`
  }
  const ranges = allowed.map(({ from, to }) => (from === to ? `${from}` : `${from}-${to}`))
  return `port ${port} is not opened: ${flag} of this gateway is ${ranges.join(',')}`
}
