/** Runs a generator to its end without pausing. */
export function runToEnd<T>(steps: Generator<undefined, T>): T {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

/** Like `Array.from` with a function, but yields after each item. */
export function* mapInSteps<T, U>(
  items: Iterable<T>,
  map: (item: T) => U,
): Generator<undefined, U[]> {
  const mapped: U[] = []
  for (const item of items) {
    mapped.push(map(item))
    yield
  }
  return mapped
}

/** Like `Array.filter`, but yields after each item. */
export function* filterInSteps<T>(
  items: Iterable<T>,
  keep: (item: T) => boolean,
): Generator<undefined, T[]> {
  const kept: T[] = []
  for (const item of items) {
    if (keep(item)) kept.push(item)
    yield
  }
  return kept
}
