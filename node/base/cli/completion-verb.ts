import { Argument } from 'commander'
import { completionScript, SHELLS, type Shell } from './completion.ts'
import { examples, type Register } from './program.ts'

export const register: Register = (program, io) => {
  const command = program
    .command('completion')
    .description('print a shell completion script')
    .addArgument(new Argument('<shell>', 'the shell that loads the script').choices(SHELLS))
    .action((shell: Shell) => io.write(completionScript(program, shell)))
  examples(command, 'kairos completion bash', 'kairos completion zsh', 'kairos completion fish')
}
