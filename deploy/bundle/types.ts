// Writes the type declarations of the package into dist/types.
import { execFileSync } from 'node:child_process'
import { readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../packages/program.ts'

const out = join(ROOT, 'dist/types')
rmSync(out, { recursive: true, force: true })
execFileSync(join(ROOT, 'node_modules/.bin/tsc'), ['-p', 'tsconfig.build.json'], {
  cwd: ROOT,
  stdio: 'inherit',
})
// The declarations keep the subpath imports of their sources.
const imports = Object.fromEntries(
  readdirSync(out).map((folder) => [`#${folder}/*.ts`, `./${folder}/*.d.ts`]),
)
writeFileSync(join(out, 'package.json'), JSON.stringify({ type: 'module', imports }))
