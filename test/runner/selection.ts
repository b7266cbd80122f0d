// Which files `npm test` runs for its arguments.
import { filesNamed, GROUPS, hasSmokeTests, type TestFile } from './groups.ts'

const LONG_GROUPS = GROUPS.filter((group) => group !== 'quick' && group !== 'slow')

export const USAGE = `npm test                    the quick tests of every folder
npm test -- NAME …          all tests of a feature, folder or file, such as cache, raft or gateway/upstream
npm test -- --group slow    the slow tests. With a NAME, only those of that feature or folder
npm test -- --group smoke   the part of the long groups that CI runs
npm test -- --group GROUP   a long group: ${LONG_GROUPS.join(', ')}
npm run test:full           installs the outside programs, and runs all tests and mutants

These options go to Vitest: -t TEXT, -u, --reporter NAME, --outputFile FILE, --bail N, --silent=false and --no-color.
For others, such as --watch, use npx vitest FILE.`

type Selection =
  | { readonly ok: true; readonly files: readonly TestFile[] }
  | { readonly ok: false; readonly problem: string }

/** Returns the files that match any of `names`, and `group`. Without both, these are the quick ones. A selection is never empty. */
export function selectFiles(
  all: readonly TestFile[],
  names: readonly string[],
  group: string | undefined,
): Selection {
  if (group !== undefined && ![...GROUPS, 'smoke'].some((each) => each === group))
    return { ok: false, problem: '--group requires one of the groups below.' }
  const named = names.map((name) => filesNamed(name, all))
  const unknown = names.find((_, at) => named[at]?.length === 0)
  if (unknown !== undefined)
    return { ok: false, problem: `No feature, folder or file with tests is named "${unknown}".` }
  const wanted = group ?? (names.length === 0 ? 'quick' : null)
  const files = (names.length === 0 ? all : [...new Set(named.flat())]).filter((file) =>
    wanted === 'smoke'
      ? LONG_GROUPS.some((each) => each === file.group) && hasSmokeTests(file)
      : wanted === null || file.group === wanted,
  )
  if (files.length > 0) return { ok: true, files }
  return { ok: false, problem: `The group has no tests of ${names.join(' or ')}. Omit --group.` }
}

/** Returns the last lines of `npm test`: what it has left out, and how to run that. */
export function describeOmitted(all: readonly TestFile[]): string {
  const count = (name: string): number => all.filter(({ group }) => group === name).length
  const long = all.length - count('quick') - count('slow')
  return `These were the ${count('quick')} quick test files. This run left out:
  ${count('slow')} slow files, which CI also runs: npm test -- --group slow
  ${long} files in the long groups (${LONG_GROUPS.join(', ')}): npm run test:full
To run all tests of one feature or folder: npm test -- NAME, such as cache or raft`
}
