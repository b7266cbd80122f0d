/** The umask with which this process was started. */
const ORIGINAL = process.umask()

/** From now on, only the user of this process can access the files that it creates. */
export function makeFilesPrivate(): void {
  process.umask(ORIGINAL | 0o077)
}

/** Calls a function with the original umask, so that a program that it starts inherits that one. */
export function withOriginalUmask<T>(start: () => T): T {
  const own = process.umask(ORIGINAL)
  try {
    return start()
  } finally {
    process.umask(own)
  }
}
