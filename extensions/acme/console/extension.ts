import type { ConsoleExtension } from '#extensions/console/web/shell/extensions.tsx'

/** What ACME adds to the console. */
export const extension: ConsoleExtension = {
  starters: {
    Certificate: [
      { path: '', title: 'Automatic (ACME)', spec: { hosts: [''], acme: { agreeTerms: false } } },
    ],
  },
  panels: { renewal: async () => (await import('./renew-button.tsx')).RenewButton },
}
