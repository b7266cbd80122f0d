// Writes sdk/client/generated/ and sdk/config/generated/. deploy/prepare.ts runs this when the sources have changed.
import '#bin/modules.ts'
import { loadSchemas } from '#shared/definitions/spec-schemas.ts'
import { mkdir, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { clientFiles } from './client-types.ts'
import { configTypes } from './config-types.ts'

await loadSchemas()
for (const [entry, files] of Object.entries({ config: configTypes(), client: clientFiles() })) {
  const folder = join(import.meta.dirname, '../../sdk', entry, 'generated')
  await mkdir(folder, { recursive: true })
  for (const [name, text] of files) {
    // A running test may load the file at any time.
    const partial = join(folder, `.${name}.${process.pid}`)
    await writeFile(partial, text)
    await rename(partial, join(folder, name))
  }
}
