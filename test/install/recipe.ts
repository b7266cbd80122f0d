// How an outside program is installed, and where. This module only reads; installer.ts does the installing.
import { createHash } from 'node:crypto'
import { existsSync, globSync } from 'node:fs'
import { homedir } from 'node:os'
import { delimiter, join } from 'node:path'

/** Holds one folder for each recipe. Checkouts of the same user share it. */
export const CACHE = join(
  process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'),
  'raftway-tests',
)

/** Debian installs daemons in folders that are not on an ordinary user's PATH. */
const FOLDERS = [...(process.env['PATH'] ?? '').split(delimiter), '/usr/sbin', '/sbin']

/** Programs whose file is not simply their name. The first match wins. */
const FILES: Readonly<Record<string, () => readonly string[]>> = {
  chromium: () => ['chromium', 'chromium-browser', 'google-chrome'].flatMap(pathsOf),
  libfaketime: () => globSync('/usr/lib/*/faketime/libfaketime.so.1'),
  modsecurity: () => ['/usr/lib/nginx/modules/ngx_http_modsecurity_module.so'],
  'modsecurity-crs': () => ['/etc/modsecurity/crs/crs-setup.conf'],
}

/** JVM options that halve the processor time of a start, and leave no file in the system's temporary folder. */
export const QUICK_JAVA = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData']

/** One step of an installation. Steps that use the same package manager run one at a time. */
export type Step = {
  readonly using: 'micromamba' | 'go' | 'mvn' | 'python3' | 'npm' | 'apt-get'
  /** Bash that runs in the recipe's folder. */
  readonly script: string
}

export type Recipe = {
  readonly name: string
  readonly version: string
  /** Programs that it needs from the operating system. debian.ts knows their packages. */
  readonly system?: readonly string[]
  /** These fill an empty folder in the cache. */
  readonly steps?: readonly Step[]
}

/** Returns the folder that the steps of a recipe fill. Changing a step changes the folder, so pins always take effect. */
export function homeOf({ name, steps, version }: Recipe): string {
  const hash = createHash('sha256').update(JSON.stringify(steps ?? []))
  return join(CACHE, `${name}-${version}-${hash.digest('hex').slice(0, 8)}`)
}

/** Returns the file that is written after the last step has succeeded. */
export function markerOf(recipe: Recipe): string {
  return join(homeOf(recipe), '.installed')
}

/** Whether all steps have run, and the operating system has everything that the recipe needs. */
export function isInstalled(recipe: Recipe): boolean {
  const isFilled = recipe.steps === undefined || existsSync(markerOf(recipe))
  return isFilled && (recipe.system ?? []).every((name) => systemProgramOf(name) !== null)
}

/** Returns the path of a program of the operating system, or null. Tests use `programOf`, which also looks in the cache. */
export function systemProgramOf(name: string): string | null {
  return (FILES[name]?.() ?? pathsOf(name)).find((path) => existsSync(path)) ?? null
}

/** Returns every path at which the operating system may have this program, in search order. */
export function pathsOf(name: string): readonly string[] {
  return FOLDERS.filter((folder) => folder !== '').map((folder) => join(folder, name))
}

/** Installs packages (`name=version`) from conda-forge. Their programs are in `env/bin`. */
export function conda(...packages: readonly string[]): Step {
  const script = `micromamba create -q -y -p "$PWD/env" -c conda-forge ${packages.join(' ')}`
  return { using: 'micromamba', script }
}

/** Builds Go commands (`path@version`) into the recipe's folder. */
export function goInstall(...commands: readonly string[]): Step {
  return { using: 'go', script: `GOBIN="$PWD" go install ${commands.join(' ')}` }
}

/** Installs Python packages (`name==version`) into a virtual environment. Their programs are in `env/bin`. */
export function pip(...packages: readonly string[]): Step {
  const install = 'env/bin/pip install -q --disable-pip-version-check'
  return { using: 'python3', script: `python3 -m venv env\n${install} ${packages.join(' ')}` }
}

/** Copies Maven artifacts (`group:artifact:version`) and their dependencies into the recipe's folder. */
export function maven(...artifacts: readonly string[]): Step {
  const project = (artifact: string): string => {
    const [group, id, version] = artifact.split(':')
    return `<groupId>${group}</groupId><artifactId>${id}</artifactId><version>${version}</version>`
  }
  const dependencies = artifacts.map((each) => `<dependency>${project(each)}</dependency>`)
  const script = `cat > pom.xml <<'END'
<project><modelVersion>4.0.0</modelVersion>${project('test:servers:1')}
<dependencies>${dependencies.join('')}</dependencies></project>
END
mvn -q -B dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$PWD"`
  return { using: 'mvn', script }
}
