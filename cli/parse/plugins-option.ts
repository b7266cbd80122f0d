import { resolve } from 'node:path'
import type { OptionSpecs } from '#shared/command/command.ts'

/** For every command that validates or uses definitions. */
export const PLUGINS_OPTION = {
  plugins: {
    type: 'string',
    describe: 'folder with your own plugins, one file or subfolder each; they run as trusted code',
  },
} as const satisfies OptionSpecs

/**
 * Loads the user's own plugins, or throws PLUGIN_UNUSABLE. Must run before any code that uses the catalog. Threads and child
 * processes inherit the setting.
 */
export async function usePlugins(argv: readonly string[]): Promise<void> {
  const at = argv.findIndex((word) => word === '--plugins' || word.startsWith('--plugins='))
  const word = argv[at]
  const folder = word === '--plugins' ? argv[at + 1] : word?.slice('--plugins='.length)
  if (folder !== undefined && folder !== '') process.env['RAFTWAY_PLUGINS'] = resolve(folder)
  if (process.env['RAFTWAY_PLUGINS'])
    await (await import('#shared/plugins/custom-plugins.ts')).loadCustomPlugins()
}
