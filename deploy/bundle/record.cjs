// Preloaded into the processes of code-cache.ts. Saves what V8 has compiled, when the process is told to stop or exits.
const { mkdirSync, writeFileSync } = require('node:fs')
const { join } = require('node:path')
const { setFlagsFromString } = require('node:v8')

const { scripts, cacheDir } = require(process.env.BUNDLE_LOADER)

process.once('SIGUSR2', () => process.exit(0))
process.once('exit', () => {
  // A cache fits the options that V8 has when it is saved, and a gateway sets these after its start.
  setFlagsFromString('--heap-growing-percent=0 --allocation-site-pretenuring')
  // The program makes its files private.
  process.umask(0o022)
  mkdirSync(cacheDir, { recursive: true })
  // The result includes the cache that the script was loaded with.
  for (const [name, script] of scripts)
    writeFileSync(join(cacheDir, `${name}.bin`), script.createCachedData())
})
