type Job = { readonly weight: number; readonly run: () => Promise<void> }

/** Runs one job at a time. Tenants take turns, so a job waits for at most one job of each other tenant. */
export class TenantQueue {
  readonly #weightMax: number
  /** By tenant, in the order of their turns. A job stays until it has ended. */
  readonly #jobs = new Map<string, Job[]>()

  /** `weightMax` bounds the jobs of each tenant, unless it has only one. */
  constructor(weightMax: number) {
    this.#weightMax = weightMax
  }

  /** Settles like `work`. Null: too much of the tenant is waiting. */
  add<T>(tenant: string, weight: number, work: () => Promise<T>): Promise<T> | null {
    const jobs = this.#jobs.get(tenant) ?? []
    const total = jobs.reduce((sum, job) => sum + job.weight, weight)
    if (jobs.length > 0 && total > this.#weightMax) return null
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    const wasIdle = this.#jobs.size === 0
    jobs.push({ weight, run: () => Promise.try(work).then(resolve, reject) })
    this.#jobs.set(tenant, jobs)
    // It never rejects.
    if (wasIdle) void this.#runAll()
    return promise
  }

  async #runAll(): Promise<void> {
    // The loop also visits the entries that are added meanwhile.
    for (const [tenant, jobs] of this.#jobs) {
      await jobs[0]?.run()
      jobs.shift()
      this.#jobs.delete(tenant)
      if (jobs.length > 0) this.#jobs.set(tenant, jobs)
    }
  }
}
