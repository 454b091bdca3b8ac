import { Option } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { examples, type Register } from '../../../base/cli/program.ts'
import { readBytes } from '../../../base/cli/read-text.ts'
import { printable } from '../../../base/cli/text.ts'
import { decodeText } from './csv.ts'
import { MAX_PREDICT_BYTES, predict } from './routes.ts'

interface Flags {
  local?: true
  encrypted?: true
}

async function predictionsOf(io: Io, model: string, csv: string, { local, encrypted }: Flags) {
  if (!local && !encrypted) return createClient(io).ask(predict, { model, csv })
  const { predictEncrypting, predictLocally } = await import('./cli-predict-here.ts')
  return local ? predictLocally(io, model, csv) : predictEncrypting(io, model, csv)
}

export const register: Register = (model, io) => {
  const command = model
    .command('predict')
    .description(`classify the rows of a CSV file with a model from ${kairos('learn')}; prints class and probability`)
    .argument('<model>', 'name of the model')
    .argument('<file>', 'CSV file with a header, or - for standard input')
    .option('--local', 'fetch the model and predict on this machine, so that the node gets no row')
    .addOption(new Option('--encrypted', 'send the rows encrypted; experimental').conflicts('local'))
    .action(async (name: string, file: string, flags: Flags) => {
      const csv = decodeText(await readBytes(io, file, MAX_PREDICT_BYTES))
      const answer = await predictionsOf(io, name, csv, flags)
      const lines = answer.predictions.map(({ label, probability }) => `${printable(label)}\t${probability.toFixed(3)}`)
      await io.document(answer, () => lines.join('\n'))
      if (answer.accuracy !== null)
        io.note(`accuracy on the rows with a known class: ${(100 * answer.accuracy).toFixed(1)} %`)
    })
  examples(command, 'kairos model predict digits ./new.csv')
}
