import { readFile } from 'node:fs/promises'

/** Returns a text that tells a running process from earlier ones with its id: on Linux, its start time. Null: it has ended. */
export async function describeProcess(pid: number): Promise<string | null> {
  try {
    if (process.platform !== 'linux') return String(process.kill(pid, 0))
    const stat = await readFile(`/proc/${pid}/stat`, 'utf8')
    // See proc_pid_stat(5). The name of the program ends with the last parenthesis.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
    return fields[0] === 'Z' ? null : (fields[19] ?? '')
  } catch {
    return null
  }
}
