import type { WorkerCache } from './store/worker-cache.ts'
import type { CompilePlugin } from '../../gateway/request/phases/plugin.ts'
import { compileValue } from '../../gateway/request/phases/template-value.ts'
import { CACHED_IN_MEMORY_BYTES_MAX } from './limits.ts'
import { OWN_NAMES } from '../../shared/plugins/own.ts'
import type { PluginSet } from '../../shared/plugins/schema.ts'
import { isSignedForTarget } from '../../gateway/request/phases/signed-request.ts'
import { compileCaller } from './caller.ts'
import { manifest } from './manifest.ts'
import type { declaration } from './options.ts'
import { askedOf, type CacheRoute } from './lookup/asked.ts'
import { pass } from './lookup/pass.ts'
import { Passage } from './lookup/passage.ts'
import { ownerOf } from './policy/storage.ts'
import { digest } from './policy/variant.ts'
import { settingsOf, type CacheSettings } from './settings.ts'

/** Enough of a digest: there are few routes for one URL. */
const TOLD_CHARS = 16

const OUTCOMES = manifest.metrics.requests.labels.outcome
const REASONS = manifest.metrics.notStored.labels.reason

/** Serves requests from the store that all workers share. */
export const compile: CompilePlugin<typeof declaration> = (given, services, { api, plugins }) => {
  const options = boundedSettings(settingsOf(given, plugins), services.cache)
  const passage = passageOf(services.cache)
  const key = options.key.map((template) => compileValue(template, services))
  const nobody = ownerOf(
    { method: 'GET', hasBody: false, caller: null, get: () => undefined },
    options,
  )
  const route: CacheRoute = {
    api,
    options,
    key,
    nobody,
    told: toldBy(plugins),
    callerOf: compileCaller(plugins, services),
  }
  const metrics = services.metrics.of(manifest)
  return {
    serve(context, forwarder) {
      if (context.upgrade !== null || context.isGrpc || context.mcp !== null) return false
      const asked = askedOf(route, context, forwarder)
      if (isSignedForTarget(context)) context.record({ cache: 'pass', notStored: 'signed' })
      else if (passage.serve(asked)) return true
      pass(asked, services.cache)
      return false
    },
    done({ fetch, fields }) {
      const outcome = OUTCOMES.find((each) => each === fields?.cache)
      if (fetch !== null || outcome === undefined) return
      metrics.requests.add(1, { outcome })
      const reason =
        outcome === 'pass' ? REASONS.find((each) => each === fields?.notStored) : undefined
      if (reason !== undefined) metrics.notStored.add(1, { reason })
    },
  }
}

/**
 * Stands for what plugins may tell the target beside who calls. Routes with the same URL may differ in it, and a target need not name
 * in Vary what clients do not send. Empty: nothing.
 */
function toldBy(plugins: PluginSet): string {
  const own = Object.entries(plugins).filter(([name]) => OWN_NAMES.includes(name))
  const all = [plugins.headers?.request, plugins.script, ...own].filter((one) => one !== undefined)
  return all.length === 0 ? '' : digest(JSON.stringify(all)).slice(0, TOLD_CHARS)
}

/** Without a place for files only small bodies are stored. */
function boundedSettings(options: CacheSettings, { files }: WorkerCache): CacheSettings {
  const bodyBytesMax = Math.min(options.bodyBytesMax, CACHED_IN_MEMORY_BYTES_MAX)
  return files === null ? { ...options, bodyBytesMax } : options
}

/** One for each worker. */
const PASSAGES = new WeakMap<WorkerCache, Passage>()

function passageOf(cache: WorkerCache): Passage {
  const known = PASSAGES.get(cache)
  if (known !== undefined) return known
  const passage = new Passage(cache)
  PASSAGES.set(cache, passage)
  return passage
}
