let unsaved = 0

/**
 * Until the returned function is called, the browser asks before it leaves the page, and the console does not move to
 * another node.
 */
export function holdPage(): () => void {
  const ask = (event: BeforeUnloadEvent): void => event.preventDefault()
  window.addEventListener('beforeunload', ask)
  unsaved++
  return () => {
    unsaved--
    window.removeEventListener('beforeunload', ask)
  }
}

/** Whether the page holds something that is not saved. */
export function hasUnsaved(): boolean {
  return unsaved > 0
}
