import { availableParallelism } from 'node:os'
import { peekOption } from '../parse/config-option.ts'

/**
 * V8's options for a gateway with one worker, which it reads only when Node starts. A small young generation and one helper
 * thread halve the memory under load (test/bench/sidecar.ts). `settleHeap` does the work of V8's memory reducer, which would
 * repeat it half a minute later. Most other options make V8 reject the code caches of the bundle and of Node itself.
 */
const V8_OPTIONS = ['--max-semi-space-size=2', '--v8-pool-size=1', '--no-memory-reducer']

/**
 * Makes V8 collect before the heap has grown by more than 30 %. It also turns off pretenuring: with a small young generation, V8 takes the
 * objects of requests in flight for long-lived ones (test/bench/work.ts). Call it after the start: V8 then rejects the code caches.
 * Does nothing unless the process runs with V8_OPTIONS.
 */
export function tuneSmallHeap(): void {
  if (V8_OPTIONS.every((option) => process.execArgv.includes(option)))
    process
      .getBuiltinModule('node:v8')
      .setFlagsFromString('--heap-growing-percent=30 --no-allocation-site-pretenuring')
}

/** Whether a command line runs a gateway with one worker. It reads no other option, so that it needs no other code. */
export async function hasOneWorker(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<boolean> {
  if (argv[0] === 'proxy') return true
  const isSidecar = argv[0] === 'sidecar'
  if (!isSidecar && (argv[0] !== 'gateway' || argv[1] !== 'start')) return false
  return (
    Number((await peekOption(argv, env, 'workers')) ?? (isSidecar ? 1 : availableParallelism())) ===
    1
  )
}

/**
 * Replaces this process with a Node that has V8_OPTIONS. The process id and the standard streams stay. Returns instead if
 * the size of the young generation is already set, by this function or by the operator, or if the process cannot be replaced.
 */
export function restartLight(): void {
  const { argv, env, execArgv, execPath } = process
  if (/--max[-_]semi[-_]space[-_]size/.test([...execArgv, env['NODE_OPTIONS']].join(' '))) return
  // An IPC channel would be closed.
  if (process.platform === 'win32' || process.channel !== undefined) return
  const args = [execPath, ...V8_OPTIONS, ...execArgv, ...argv.slice(1)]
  process.execve?.(execPath, args, { MALLOC_ARENA_MAX: '1', ...env })
}
