// Measures a process from outside.
import { readdirSync, readFileSync } from 'node:fs'
import { get } from 'node:http'
import { join } from 'node:path'

/** Processor time of its threads in microseconds. `stat` would count in steps of 10 ms. */
export function cpuUsOf(pid: number): number {
  return threadCpuUsOf(pid)
    .values()
    .reduce((sum, one) => sum + one, 0)
}

/** Processor time in microseconds, by the id of the thread. */
export function threadCpuUsOf(pid: number): ReadonlyMap<string, number> {
  const tasks = `/proc/${pid}/task`
  const usedUs = (task: string): number =>
    Number(readFileSync(join(tasks, task, 'schedstat'), 'utf8').split(' ', 1)[0]) / 1_000
  return new Map(readdirSync(tasks).map((task) => [task, usedUs(task)]))
}

/** Resident memory in MB. */
export function residentMb(pid: number): number {
  return statusMb(pid, 'VmRSS')
}

/** Resident memory without mapped files, in MB. Processes from one image share those. */
export function privateMb(pid: number): number {
  return statusMb(pid, 'RssAnon')
}

function statusMb(pid: number, field: string): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8')
  return Number(new RegExp(String.raw`${field}:\s+(\d+)`).exec(status)?.[1] ?? Number.NaN) / 1024
}

/** Whether a URL returns 200 over a new connection. */
export function answersOk(url: string): Promise<boolean> {
  return new Promise((resolve) => {
    const request = get(url, { agent: false }, (response) => {
      response.resume().on('end', () => resolve(response.statusCode === 200))
    })
    request.on('error', () => resolve(false))
  })
}
