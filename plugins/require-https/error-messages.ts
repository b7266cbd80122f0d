import { defineErrorMessages } from 'raftway/plugin'

/** Returns one of the plugin's replies. */
export const ownError = defineErrorMessages({
  'HTTPS_REQUIRED.url': ({ url }: { readonly url: string }) =>
    `requests must be made over HTTPS; try accessing the API at: ${url}`,
})
