import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { MANIFEST, ROOT } from './program.ts'
import { run } from './run.ts'

/** The parts of a CycloneDX document that are read here. */
type Bill = {
  readonly metadata: { readonly component: { readonly 'bom-ref': string } }
  readonly components: readonly { readonly 'bom-ref': string }[]
  readonly dependencies: readonly { readonly ref: string; readonly dependsOn: readonly string[] }[]
}

/**
 * Returns a CycloneDX document with the npm packages that a release contains, from package-lock.json. `npm sbom --omit dev` would
 * miss Node and the libraries of the console, which are development dependencies.
 */
export async function billOfMaterials(): Promise<Bill> {
  const args = ['sbom', '--sbom-format=cyclonedx', '--sbom-type=application', '--package-lock-only']
  const all = JSON.parse(await run('npm', args, { cwd: ROOT })) as Bill
  const root = all.metadata.component['bom-ref']
  const shipped = new Set([
    'node',
    ...Object.keys({ ...MANIFEST.dependencies, ...MANIFEST.optionalDependencies }),
    ...consoleLibraries(),
  ])
  const graph = new Map(all.dependencies.map(({ ref, dependsOn }) => [ref, dependsOn]))
  graph.set(root, graph.get(root)?.filter((ref) => shipped.has(ref.replace(/@[^@]+$/, ''))) ?? [])
  const reached = new Set([root])
  for (const ref of reached) for (const next of graph.get(ref) ?? []) reached.add(next)
  return {
    ...all,
    // npm names the project after the folder of the checkout.
    metadata: {
      ...all.metadata,
      component: Object.assign(all.metadata.component, { name: 'raftway' }),
    },
    components: all.components.filter((component) => reached.has(component['bom-ref'])),
    dependencies: [...reached].map((ref) => ({ ref, dependsOn: graph.get(ref) ?? [] })),
  }
}

function consoleLibraries(): readonly string[] {
  const sources = globSync('extensions/{console/web,*/console}/**/*.{ts,tsx}', { cwd: ROOT })
  return sources
    .filter((file) => !file.includes('.config.'))
    .flatMap((file) => [
      ...readFileSync(join(ROOT, file), 'utf8').matchAll(
        /(?:from |import\()'((?:@[\w-]+\/)?\w[\w.-]*)/g,
      ),
    ])
    .map(([, name = '']) => name)
}
