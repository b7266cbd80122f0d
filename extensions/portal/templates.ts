/** The mails of a portal. `{{title}}` and `{{url}}` are those of the portal. No variable contains anything that a visitor has typed. */
export const TEMPLATES = {
  code: {
    variables: ['code', 'link', 'minutes'],
    subject: '{{code}} is your code for {{title}}',
    text: 'Your code for {{title}} is {{code}}. It expires in {{minutes}} minutes.\n\n{{link}}\n\nIf you did not request it, ignore this mail.',
  },
  welcome: {
    variables: ['plan'],
    subject: 'Welcome to {{title}}',
    text: 'Your account at {{title}} is ready, with the plan {{plan}}. Log in to manage your keys and see your usage.\n\n{{url}}',
  },
  approved: {
    variables: ['plan'],
    subject: 'Your request at {{title}} was approved',
    text: 'You now have the plan {{plan}} at {{title}}. Log in to create a key.\n\n{{url}}',
  },
  rejected: {
    variables: ['plan'],
    subject: 'Your request at {{title}} was declined',
    text: 'Your request for the plan {{plan}} at {{title}} was declined.\n\n{{url}}',
  },
  keyExpiring: {
    variables: ['key', 'date'],
    subject: 'Your key for {{title}} expires on {{date}}',
    text: 'Your API key that ends in {{key}} expires on {{date}}. Log in to rotate it.\n\n{{url}}',
  },
  quota: {
    variables: ['quota', 'percent', 'limit', 'renewal'],
    subject: 'You have used {{percent}} % of your quota at {{title}}',
    text: 'You have used {{percent}} % of your quota "{{quota}}" of {{limit}}. It renews: {{renewal}}.\n\n{{url}}',
  },
} as const

export type TemplateName = keyof typeof TEMPLATES

/** The values that a mail needs. */
export type TemplateValues<Name extends TemplateName> = Readonly<
  Record<(typeof TEMPLATES)[Name]['variables'][number], string | number>
>

/** Matches a variable, and captures its name. */
export const VARIABLE = /\{\{\s*(.*?)\s*\}\}/g
