/**
 * Passes uncaught exceptions and unhandled rejections of this thread to `contain`, which returns whether it has dealt with them. All
 * others still end the thread. Returns a function that undoes this.
 */
export function interceptStrayErrors(contain: (error: unknown) => boolean): () => void {
  const undo = (): void => {
    process.off('uncaughtException', onError).off('unhandledRejection', onError)
  }
  const onError = (error: unknown): void => {
    if (contain(error)) return
    // An exception in this handler would end the process with exit code 7, which means "denied".
    undo()
    process.nextTick(() => {
      throw error
    })
  }
  process.on('uncaughtException', onError).on('unhandledRejection', onError)
  return undo
}
