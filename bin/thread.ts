// Starts a thread or a child process that needs the plugins and extensions. Its last argument is the URL of the file to run.
import { createRequire } from 'node:module'
import { fileURLToPath } from 'node:url'
import './modules.ts'

if (process.env['RAFTWAY_PLUGINS'])
  await (await import('#cli/plugins/custom-plugins.ts')).loadCustomPlugins()
const file = process.argv.at(-1) ?? ''
// The files of the bundle are CommonJS, and need not start Node's loader of ES modules.
if (file.endsWith('.ts')) await import(file)
else createRequire(import.meta.url)(fileURLToPath(file))
