import { basename } from 'node:path'
import { defineCommand } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { UsageError } from '../command/failures.ts'

const BASH = `# raftway completion for bash: put this line into ~/.bashrc
#   source <(raftway completion bash)
_raftway_completions() {
  # COMP_WORDS would split URLs and filters at their colons.
  local line=\${COMP_LINE:0:COMP_POINT} words
  IFS=' ' read -ra words <<<"$line"
  [[ $line != *' ' ]] || words+=('')
  local IFS=$'\\n' current=\${words[\${#words[@]}-1]}
  COMPREPLY=($(raftway --get-completions "\${words[@]:1}" 2>/dev/null))
  [[ \${COMPREPLY[0]} != *: ]] || compopt -o nospace 2>/dev/null
  [[ $current != *:* || $COMP_WORDBREAKS != *:* ]] || COMPREPLY=("\${COMPREPLY[@]#"\${current%:*}:"}")
}
complete -o bashdefault -o default -F _raftway_completions raftway
`

const ZSH = `#compdef raftway
# raftway completion for zsh: put this line into ~/.zshrc, after compinit
#   source <(raftway completion zsh)
_raftway_completions() {
  local -a found
  found=("\${(@f)$(raftway --get-completions "\${(@)words[2,CURRENT]}" 2>/dev/null)}")
  if [[ "\${found[1]}" == *: ]]; then
    compadd -S '' -a found
  elif [[ -n "\${found[1]}" ]]; then
    compadd -a found
  else
    _files
  fi
}
compdef _raftway_completions raftway
`

/** `raftway completion`: prints a shell script that asks this command for completions. */
export const COMPLETION_COMMANDS = [
  defineCommand({
    usage: 'completion [shell]',
    summary: 'Print a completion script for bash or zsh',
    examples: [
      ['source <(raftway completion bash)', 'Complete commands, options and names in this shell'],
    ],
    positionals: {
      shell: {
        describe: 'bash or zsh; default from SHELL',
        completes: async () => ['bash', 'zsh'],
      },
    },
    options: {},
    run: async (args, terminal) => {
      const shell = args.shell ?? basename(terminal.env['SHELL'] ?? 'bash')
      if (shell !== 'bash' && shell !== 'zsh') {
        throw new UsageError(`there is no completion for "${shell}", only for bash and zsh`)
      }
      terminal.out(shell === 'bash' ? BASH : ZSH)
      return EXIT.ok
    },
  }),
]
