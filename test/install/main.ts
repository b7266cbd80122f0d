// Installs the outside programs that tests need. test/README.md explains it.
import { spawnSync } from 'node:child_process'
import { isRoot } from './debian.ts'
import { install, obstacleOf } from './installer.ts'
import { PROFILES, recipeOf } from './profiles.ts'
import { CACHE } from './recipe.ts'

const USAGE = `npm run test:install -- ci       what .ci/run needs; fails unless all of it is installed
npm run test:install -- full     what any test needs; lists what this machine cannot install
npm run test:install -- NAME …   single programs or servers, such as nginx or kafka`

process.exitCode = await main(process.argv.slice(2))

async function main(words: readonly string[]): Promise<number> {
  const names = [...new Set(words.flatMap((word) => PROFILES[word] ?? word))]
  const unknown = names.filter((name) => recipeOf(name) === null)
  if (names.length === 0 || unknown.length > 0) {
    console.error(unknown.length === 0 ? USAGE : `Unknown: ${unknown.join(', ')}\n${USAGE}`)
    return 2
  }
  const recipes = [...new Set(names.flatMap((name) => recipeOf(name) ?? []))]
  const needsRoot = recipes.some((recipe) => obstacleOf(recipe)?.includes('requires root'))
  if (needsRoot && !isRoot() && process.stdin.isTTY) {
    console.error('Some programs are system packages. sudo may ask for your password.')
    spawnSync('sudo', ['-v'], { stdio: 'inherit' })
  }
  const problems = await install(recipes)
  for (const { name, reason, type } of problems) {
    console.error(`${type === 'failed' ? 'Failed to' : 'Cannot'} install ${name}: ${reason}`)
  }
  const installed = recipes.length - problems.length
  console.error(`${installed} of ${recipes.length} programs are installed. The cache is ${CACHE}`)
  const isFatal = problems.some(({ type }) => type === 'failed' || !words.includes('full'))
  return isFatal ? 1 : 0
}
