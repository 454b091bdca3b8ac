import type { Command } from 'commander'
import { kairos } from '../../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../../protocols/shared/errors.ts'
import { createClient } from '../../../../../base/cli/client.ts'
import type { Io } from '../../../../../base/cli/io.ts'
import { examples } from '../../../../../base/cli/program.ts'
import { printable } from '../../../../../base/cli/text.ts'
import { selectInFolder } from '../routes.ts'

function selectedText({ name, only }: { name: string; only: string[] }): string {
  if (only.length === 0) return printable(`This device now holds all of ${name}.`)
  return [
    `This device now holds only these paths of ${name}:`,
    ...only.map((path) => `  ${path}`),
    'Its other synced files move to its trash, and stay in the folder on other devices.',
    `To free their room at once, run ${kairos(`folder trash empty ${name} --stored`, '"')}.`,
  ]
    .map(printable)
    .join('\n')
}

export function onlyVerb(folder: Command, io: Io): void {
  const command = folder
    .command('only')
    .description('choose the files and directories of a folder that this device holds')
    .argument('<name>', 'the name or id of the folder')
    .argument('[paths...]', 'all paths in the folder that this device is to hold')
    .option('--all', 'hold the whole folder again')
    .action(async (name: string, only: string[], { all = false }: { all?: boolean }) => {
      if (all === only.length > 0)
        throw new CodedError('E_INVALID_INPUT', 'give either paths or --all', {
          hint: `${kairos(`folder status ${name}`, '"')} shows what this device holds now`,
        })
      const selected = await createClient(io).ask(selectInFolder, { name, only })
      await io.document(selected, () => selectedText(selected))
    })
  examples(command, 'kairos folder only photos 2025 2026', 'kairos folder only photos --all')
}
