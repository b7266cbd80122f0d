/**
 * Plugins of a path whose protection did not carry over. It responds with 503 until somebody decides, so no broader route takes
 * its requests.
 */
export function refusal(lost: string): { readonly reply: object } {
  return {
    reply: {
      status: 503,
      headers: { 'Content-Type': 'text/plain' },
      body: `Not available: ${lost} did not carry over from the old gateway.\n`,
    },
  }
}
