// Starts a thread of a plugin, which may import the entries of this program. Its last argument is the URL of the file to run.
import './modules.ts'

const { provideEntries } = await import('#cli/plugins/custom-plugins.ts')
provideEntries()
await import(process.argv.at(-1) ?? '')
