import { resolve } from 'node:path'
import type { OptionSpecs } from '#shared/command/command.ts'

/** For every command that validates or uses definitions. */
export const PLUGINS_OPTION = {
  plugins: {
    type: 'string',
    describe: 'folder with your own plugins, one subfolder each; they run as trusted code',
  },
} as const satisfies OptionSpecs

/**
 * Sets the folder of the user's own plugins. Must run before any code that loads their schemas. Threads and child
 * processes inherit the setting.
 */
export function usePlugins(argv: readonly string[]): void {
  const at = argv.findIndex((word) => word === '--plugins' || word.startsWith('--plugins='))
  const word = argv[at]
  const folder = word === '--plugins' ? argv[at + 1] : word?.slice('--plugins='.length)
  if (folder !== undefined && folder !== '') process.env['RAFTWAY_PLUGINS'] = resolve(folder)
}
