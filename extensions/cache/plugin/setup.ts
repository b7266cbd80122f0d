import { compileValue } from 'raftway/content'
import { isSignedForTarget } from 'raftway/http'
import type { Effects, Setup } from 'raftway/plugin'
import { getPluginEffects } from 'raftway/routing'
import type { WorkerCache } from './store/worker-cache.ts'
import { CACHED_IN_MEMORY_BYTES_MAX } from './bounds.ts'
import { compileCaller } from './caller.ts'
import plugin from './plugin.ts'
import { buildLookupRequest, type CacheRoute, RESULTS } from './lookup/lookup-request.ts'
import { pass } from './lookup/pass.ts'
import { responseOwner } from './policy/storage.ts'
import { digest } from './policy/variant.ts'
import { compileSettings, type CacheSettings } from './settings.ts'
import { service } from './service.ts'

/** A short digest is enough, because few routes share a URL. */
const EFFECTS_DIGEST_CHARS = 16

/** Serves requests from the store that all workers share. */
export const setup: Setup<typeof plugin> = (given, host) => {
  const { api } = host

  const { cache, lookup } = host.service(service)
  const metrics = host.workerMetrics.of(plugin)
  const key = (given.key ?? []).map((template) => compileValue(template, host))
  /** Null until the first request, when the effects of the other plugins are known. */
  let route: CacheRoute | null = null
  const routeOf = (effects: readonly Effects[]): CacheRoute => {
    const options = boundedSettings(compileSettings(given, effects), cache)
    const nobody = responseOwner(
      { method: 'GET', hasBody: false, caller: null, get: () => undefined },
      options,
    )
    return {
      api,
      createdRevision: () => host.current.createdRevisionOf(api),
      options,
      key,
      nobody,
      told: effectsKey(effects),
      callerOf: compileCaller(effects),
    }
  }
  return {
    effects: { responseHeaders: ['Age', 'Cache-Status'] },
    serve(context, forwarder) {
      if (context.upstream === null) return false
      if (context.outgoing.upgrade !== null || context.isGrpc || context.response.isLive)
        return false
      route ??= routeOf(getPluginEffects(context))
      // A rollout's change must neither hide behind stored responses, nor leave its own behind.
      const { rollout } = host.current
      const isStaged = rollout !== null && rollout.apis?.includes(api) !== false
      const own = isStaged ? { ...route, told: `${route.told}@${rollout.id}` } : route
      const requested = buildLookupRequest(own, context, forwarder)
      if (isSignedForTarget(context)) RESULTS.set(context, { cache: 'pass', notStored: 'signed' })
      else if (lookup.serve(requested)) return true
      pass(requested, cache)
      return false
    },
    done(context) {
      const result = RESULTS.get(context)
      if (result === undefined) return
      context.record(result)
      metrics.requests.add(1, { outcome: result.cache })
      if (result.notStored !== null) metrics.notStored.add(1, { reason: result.notStored })
    },
  }
}

/**
 * Identifies the data, other than the caller, that plugins may send to the target. It can differ between routes with the same URL, and
 * a target need not list headers in Vary that clients do not send. Empty: none.
 */
function effectsKey(effects: readonly Effects[]): string {
  const all = effects.map(({ requestEdits }) => requestEdits).filter((one) => one !== undefined)
  return all.length === 0 ? '' : digest(JSON.stringify(all)).slice(0, EFFECTS_DIGEST_CHARS)
}

/** Without disk space, only small bodies are stored. */
function boundedSettings(options: CacheSettings, { files }: WorkerCache): CacheSettings {
  const bodyBytesMax = Math.min(options.bodyBytesMax, CACHED_IN_MEMORY_BYTES_MAX)
  return files === null ? { ...options, bodyBytesMax } : options
}
