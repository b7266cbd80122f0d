import type { z } from 'zod'
import { RaftwayError } from '#shared/base/errors.ts'
import { addCustomPlugins, hasPlugin } from '#shared/registry/catalog.ts'
import { checkPlugin } from '#cli/plugins/custom-plugins.ts'
import type { Plugin } from '#shared/registry/plugin.ts'
import type { TestGateway, TestSettings } from './types.ts'

/** The gateways that have not been stopped. */
const running = new Set<TestGateway>()

/**
 * Starts a gateway whose API `shop` has this plugin, in front of a stand-in target. Rejects if the options or the definitions are
 * invalid, or if `registerPlugins` throws for the plugin.
 *
 * @example
 * await using gateway = await testPlugin(tenant, { header: 'X-Tenant' })
 * const response = await gateway.fetch('/', { headers: { 'X-Tenant': 'acme' } })
 * expect(gateway.target.requests[0].headers['x-tenant']).toBe('acme')
 */
export async function testPlugin<Schema extends z.ZodType>(
  plugin: Plugin & { readonly options?: Schema },
  options?: NoInfer<z.input<Schema>>,
  settings: TestSettings = {},
): Promise<TestGateway> {
  registerPlugins(plugin)
  const plugins = { [plugin.name]: options ?? {}, ...settings.plugins }
  return testGateway({ ...settings, plugins })
}

/**
 * Starts a gateway with built-in plugins, and those of `registerPlugins`. It has the API `shop` only if the settings have `plugins` or
 * `api`. Rejects if a definition is invalid.
 *
 * @example
 * await using gateway = await testGateway({ definitions: [api('pets', '/pets', targets(url), { plugins })] })
 */
export async function testGateway(settings: TestSettings = {}): Promise<TestGateway> {
  // Loaded on demand, because many tests need only the other helpers of this entry.
  const { startTestGateway } = await import('./gateway.ts')
  const gateway: TestGateway = await startTestGateway(settings, {
    onStop: () => running.delete(gateway),
  })
  running.add(gateway)
  return gateway
}

/**
 * Makes plugins known by their names, as `--plugins` does. A plugin with the name of a built-in one replaces it. The plugins of a
 * process are fixed when its first gateway starts, so call this at the top of a test file that uses several of your own.
 * Throws if a plugin is invalid, or comes too late.
 */
export function registerPlugins(...plugins: readonly Plugin[]): void {
  for (const plugin of plugins) {
    if (hasPlugin(plugin)) continue
    checkPlugin(plugin)
    try {
      addCustomPlugins([plugin])
    } catch (error) {
      const detail =
        `the plugin "${plugin.name}" comes too late, because a gateway has already started in this process: ` +
        'pass all your plugins to registerPlugins() before the first test'
      throw new RaftwayError('PLUGIN_UNUSABLE', detail, { cause: error })
    }
  }
}

/** Stops every gateway that is still running: `afterEach(stopAll)`. It is the alternative to `await using`, unless tests run concurrently. */
export async function stopAll(): Promise<void> {
  await Promise.all([...running].map((gateway) => gateway.stop()))
}
