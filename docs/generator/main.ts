// `npm run docs`: regenerates docs/reference/, deploy/grafana/ and sdk/api.txt.
import '#bin/modules.ts'
import { loadSchemas } from '#shared/definitions/spec-schemas.ts'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { dashboards } from './dashboards/dashboards.ts'
import { referencePages } from './pages.ts'
import { formatSnapshot, readEntries } from './public-api.ts'

const FOLDER = join(import.meta.dirname, '../reference')
const GRAFANA = join(import.meta.dirname, '../../deploy/grafana')

await loadSchemas()
await rm(FOLDER, { recursive: true, force: true })
for (const [path, text] of await referencePages()) {
  const file = join(FOLDER, path)
  await mkdir(dirname(file), { recursive: true })
  await writeFile(file, text)
}

await mkdir(GRAFANA, { recursive: true })
for (const [name, text] of dashboards()) await writeFile(join(GRAFANA, name), text)

await writeFile(join(import.meta.dirname, '../../sdk/api.txt'), formatSnapshot(readEntries()))
