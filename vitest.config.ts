// For editors, and for `npx vitest FILE`. `npm test` chooses its own files: see test/runner/main.ts.
import { createConfig } from './test/runner/config.ts'
import { listTestFiles } from './test/runner/groups.ts'

export default createConfig(listTestFiles())
