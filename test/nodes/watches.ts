import { onTestFinished } from 'vitest'

/** Opens a watch, which ends with the test. `until` returns everything that it has received, once that contains a text. */
export async function openWatch(url: string, token: string, query: string) {
  const response = await fetch(`${url}/v1/watch?${query}`, {
    headers: { authorization: `Bearer ${token}` },
  })
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader()
  const close = () => reader?.cancel().catch(() => {})
  onTestFinished(close)
  let text = ''
  return {
    response,
    close,
    async until(wanted: string): Promise<string> {
      while (!text.includes(wanted)) {
        const piece = await reader?.read()
        if (piece?.done !== false) throw new Error(`the watch ended: ${text}`)
        text += piece.value
      }
      return text
    },
  }
}
