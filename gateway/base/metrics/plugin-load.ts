import { PLUGIN_LOADS_MAX } from '#shared/base/bounds.ts'
import type { PluginLoad } from '#shared/protocols/watch-protocol.ts'
import { sumSeries } from './series.ts'
import { PLUGIN_TIME_SERIES, type MetricsMemory } from './slots.ts'

/** Returns the milliseconds that each plugin has run for each API, over all workers. */
export function pluginTimes({
  pluginTimes: memory,
}: MetricsMemory): { api: string; plugin: string; ms: number }[] {
  return [...sumSeries(memory, PLUGIN_TIME_SERIES)].flatMap(([series, [ms = 0]]) => {
    const [api = '', plugin = api] = series.split(' ')
    return ms > 0 ? [{ api, plugin, ms }] : []
  })
}

/** Turns the times of plugins into rates, for the reports of a gateway. */
export class PluginLoadMeter {
  #totalsMs = new Map<string, number>()
  #sampledMs = performance.now()
  #latest: PluginLoad[] = []

  /** The plugins that took the most time between the last two samples, the busiest first. */
  get latest(): PluginLoad[] {
    return this.#latest
  }

  /** Call it regularly. Returns false while no plugin runs, so `latest` stays empty. */
  sample(memory: MetricsMemory): boolean {
    const [times, nowMs, wasBusy] = [
      pluginTimes(memory),
      performance.now(),
      this.#latest.length > 0,
    ]
    this.#latest = times
      .map(({ api, plugin, ms }) => {
        const usedMs = ms - (this.#totalsMs.get(`${api} ${plugin}`) ?? 0)
        return { api, plugin, msPerSecond: (1_000 * usedMs) / (nowMs - this.#sampledMs) }
      })
      .filter(({ msPerSecond }) => msPerSecond > 0)
      .sort((a, b) => b.msPerSecond - a.msPerSecond)
      .slice(0, PLUGIN_LOADS_MAX)
    this.#totalsMs = new Map(times.map(({ api, plugin, ms }) => [`${api} ${plugin}`, ms]))
    this.#sampledMs = nowMs
    return wasBusy || this.#latest.length > 0
  }
}
