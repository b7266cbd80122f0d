// Installs recipes. Different package managers work in parallel.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync } from 'node:fs'
import { aptCommand, obstacleTo } from './debian.ts'
import {
  CACHE,
  homeOf,
  isInstalled,
  markerOf,
  QUICK_JAVA,
  systemProgramOf,
  type Recipe,
} from './recipe.ts'

const REMINDER_MS = 20_000
const OUTPUT_CHARACTERS_MAX = 3_000

/** Tests do not need optimized programs, and these flags shorten the build. */
const GO_FLAGS = `'-gcflags=all=-N -l -dwarf=false' '-ldflags=-s -w' -buildvcs=false`

// The lock makes other processes that install the same recipe wait. The marker is written last, so an interrupted
// installation starts over.
const FILL = `
exec 9> "$1.lock"
flock 9
[ ! -e "$2" ] || exit 0
rm -rf "$1"
mkdir "$1"
cd "$1"
(eval "$3")
touch "$2"`

/** Why a recipe is not installed. `unavailable`: this machine or user lacks something. `failed`: a command failed. */
export type Problem = {
  readonly name: string
  readonly type: 'unavailable' | 'failed'
  readonly reason: string
}

/** Returns why a recipe cannot be installed by this user on this machine, or null if it can be. */
export function obstacleOf(recipe: Recipe): string | null {
  const obstacles = requirementsOf(recipe).flatMap((program) => obstacleTo(program) ?? [])
  return obstacles.length === 0 ? null : obstacles.join('; ')
}

/** Installs the recipes that are missing, and reports progress on standard error. One problem does not stop the others. */
export async function install(recipes: readonly Recipe[]): Promise<readonly Problem[]> {
  const problems: Problem[] = []
  const possible = recipes.filter((recipe) => {
    if (isInstalled(recipe)) return false
    const reason = obstacleOf(recipe)
    if (reason !== null) problems.push({ name: recipe.name, type: 'unavailable', reason })
    return reason === null
  })
  if (possible.length === 0) return problems
  mkdirSync(CACHE, { recursive: true })
  const jobs = new Jobs()
  const fromApt = new Set(possible.flatMap(missingOf))
  const apt =
    fromApt.size === 0 ? null : jobs.run([...fromApt].join(', '), aptCommand([...fromApt]))
  const installOne = async (recipe: Recipe): Promise<void> => {
    const aptFailure = missingOf(recipe).length === 0 ? null : await apt
    const reason = aptFailure ?? (await fill(recipe, jobs)) ?? stillMissing(recipe)
    if (reason !== null) problems.push({ name: recipe.name, type: 'failed', reason })
  }
  const reminder = setInterval(() => jobs.remind(), REMINDER_MS)
  await Promise.all(possible.map(installOne)).finally(() => clearInterval(reminder))
  return problems
}

/** Returns the programs of the operating system that are needed to install and run a recipe. */
function requirementsOf(recipe: Recipe): readonly string[] {
  const { steps = [], system = [] } = recipe
  if (steps.length === 0 || existsSync(markerOf(recipe))) return system
  return [...new Set([...system, 'flock', ...steps.map(({ using }) => using)])]
}

function missingOf(recipe: Recipe): readonly string[] {
  return requirementsOf(recipe).filter((program) => systemProgramOf(program) === null)
}

function stillMissing(recipe: Recipe): string | null {
  return isInstalled(recipe) ? null : `still missing: ${missingOf(recipe).join(', ')}`
}

async function fill(recipe: Recipe, jobs: Jobs): Promise<string | null> {
  const { name, steps = [], version } = recipe
  if (steps.length === 0 || existsSync(markerOf(recipe))) return null
  const script = steps.map((step) => step.script).join('\n')
  const command = ['bash', '-ec', FILL, name, homeOf(recipe), markerOf(recipe), script] as const
  const managers = steps.map(({ using }) => using)
  return jobs.after(managers, () => jobs.run(`${name} ${version}`, command))
}

/** The commands of one installation. */
class Jobs {
  readonly #running = new Set<string>()
  /** Package manager → its most recently queued job. */
  readonly #queues = new Map<string, Promise<unknown>>()

  /** Runs a job when the earlier jobs of these package managers have ended. */
  after<T>(managers: readonly string[], job: () => Promise<T>): Promise<T> {
    const earlier = managers.flatMap((manager) => this.#queues.get(manager) ?? [])
    const result = Promise.all(earlier).then(job)
    for (const manager of managers) this.#queues.set(manager, result)
    return result
  }

  /** Resolves to null if the command succeeds, otherwise to the end of its output. */
  async run(title: string, [program, ...args]: readonly [string, ...string[]]) {
    const startMs = performance.now()
    console.error(`Installing ${title}`)
    this.#running.add(title)
    const env = {
      ...process.env,
      GOFLAGS: `${process.env['GOFLAGS'] ?? ''} ${GO_FLAGS}`,
      MAVEN_OPTS: `${process.env['MAVEN_OPTS'] ?? ''} ${QUICK_JAVA.join(' ')}`,
      // Tests import few of the installed modules, and Python compiles those on first use.
      PIP_COMPILE: '0',
    }
    const child = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'pipe'] })
    let output = ''
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        output = (output + text).slice(-OUTPUT_CHARACTERS_MAX)
      })
    }
    await once(child, 'close')
    this.#running.delete(title)
    const seconds = Math.round((performance.now() - startMs) / 1_000)
    console.error(`${child.exitCode === 0 ? 'Installed' : 'FAILED'} ${title} (${seconds} s)`)
    if (child.exitCode === 0) return null
    return `exit code ${child.exitCode ?? child.signalCode}\n${output.trimEnd()}`
  }

  remind(): void {
    console.error(`Still installing ${[...this.#running].join(', ')}`)
  }
}
