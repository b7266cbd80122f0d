// npm run bench -- NAME …: runs benchmarks by name, or lists them if no name is given. Each prints one JSON line per
// figure and asserts nothing. The npm script switches the system's OpenSSL configuration off: Node obeys its choice of
// TLS groups, and other servers have their own.
import '#test/kit/loaded.ts'
import { globSync } from 'node:fs'

const NOT_BENCHES = new Set(['run.ts', 'figures.ts'])

/** Files by name. `bench.ts` of an extension or a plugin has its name, and `NAME-bench.ts` is a further one. */
const FILES = new Map(
  globSync(['*.ts', '../../{extensions,plugins}/*/bench/*bench.ts'], { cwd: import.meta.dirname })
    .filter((file) => !NOT_BENCHES.has(file) && !file.includes('-child'))
    .map((file) => [
      /([\w-]+)(?:\/bench\/bench|-bench)\.ts$/.exec(file)?.[1] ?? file.slice(0, -'.ts'.length),
      file,
    ]),
)
const names = [...FILES.keys()].toSorted()
const wanted = process.argv.slice(2)
const unknown = wanted.filter((name) => !names.includes(name))

if (wanted.length === 0 || unknown.length > 0) {
  for (const name of unknown) console.error(`no benchmark is called ${name}`)
  console.error(`npm run bench -- NAME …, with NAME one of: ${names.join(', ')}`)
  process.exitCode = 2
} else {
  // Some benchmarks put 100,000 routes into one group. Their nodes inherit this.
  // An earlier version would refuse the variable.
  if (process.env['BENCH_BEFORE'] === undefined) process.env['RAFTWAY_GROUP_SIZE_MAX'] ??= '1GiB'
  for (const name of wanted) {
    const bench = (await import(`./${FILES.get(name)}`)) as { run(): Promise<void> }
    await bench.run()
  }
}
