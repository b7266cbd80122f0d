import { resolve } from 'node:path'
import type { OptionSpecs } from '#shared/registry/command.ts'
import { peekOption } from './config-option.ts'

/** The variable as this process received it. `usePlugins` overwrites it. */
export const GIVEN_PLUGINS = { RAFTWAY_PLUGINS: process.env['RAFTWAY_PLUGINS'] }

/** Every command accepts it. Those that validate or use definitions list it in their help. */
export const PLUGINS_OPTION = {
  plugins: {
    type: 'string',
    describe:
      'folder with your own plugins and extensions, one file or subfolder each; they run as trusted code',
  },
} as const satisfies OptionSpecs

/**
 * Loads the user's own plugins and extensions, or throws PLUGIN_UNUSABLE. Must run before any code that uses the catalog. Threads and child
 * processes inherit the setting.
 */
export async function usePlugins(argv: readonly string[]): Promise<void> {
  const folder = await peekOption(argv, process.env, 'plugins')
  if (folder !== undefined) process.env['RAFTWAY_PLUGINS'] = resolve(folder)
  if (process.env['RAFTWAY_PLUGINS'])
    await (await import('../plugins/custom-plugins.ts')).loadCustomPlugins()
}

/** Returns the command line without the option, for a command that does not list it. */
export function withoutPluginsOption(argv: readonly string[]): readonly string[] {
  const at = findOption(argv)
  return at < 0 ? argv : argv.toSpliced(at, argv[at] === '--plugins' ? 2 : 1)
}

function findOption(argv: readonly string[]): number {
  return argv.findIndex((word) => word === '--plugins' || word.startsWith('--plugins='))
}
