type TargetNameProps = {
  readonly url: string
  readonly backup?: boolean | undefined
  readonly zone?: string | undefined
}

/** The URL of a target, with its zone and whether it is a backup. */
export function TargetName({ url, backup, zone }: TargetNameProps) {
  return (
    <>
      <code>{url}</code> {backup === true ? <span class="badge">backup</span> : null}{' '}
      {zone === undefined ? null : <span class="badge">zone {zone}</span>}
    </>
  )
}
