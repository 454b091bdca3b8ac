import type { Command } from 'commander'
import { createClient } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'
import { examples } from '../../base/cli/program.ts'
import { readBytes } from '../../base/cli/read-text.ts'
import { printable } from '../../base/cli/text.ts'
import { decodeText } from './csv.ts'
import { MAX_PREDICT_BYTES, predict } from './routes.ts'

export function addPredict(model: Command, io: Io): void {
  const command = model
    .command('predict')
    .description('classify the rows of a CSV file with a model from `kairos learn`; prints class and probability')
    .argument('<model>', 'name of the model')
    .argument('<file>', 'CSV file with a header, or - for standard input')
    .action(async (name: string, file: string) => {
      const csv = decodeText(await readBytes(io, file, MAX_PREDICT_BYTES))
      const answer = await createClient(io).ask(predict, { model: name, csv })
      const lines = answer.predictions.map(({ label, probability }) => `${printable(label)}\t${probability.toFixed(3)}`)
      await io.document(answer, () => lines.join('\n'))
      if (answer.accuracy !== null)
        io.note(`accuracy on the rows with a known class: ${(100 * answer.accuracy).toFixed(1)} %`)
    })
  examples(command, 'kairos model predict digits ./new.csv')
}
