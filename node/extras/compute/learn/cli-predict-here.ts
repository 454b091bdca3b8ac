// The predictions in which the node does not see the rows.
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { printable } from '../../../base/cli/text.ts'
import { resolvePaths } from '../../../base/config/paths.ts'
import type { DocumentOf } from '../../../base/http/route.ts'
import { readContent } from '../../../files/content/index.ts'
import { showModel } from '../models/index.ts'
import { classify, readClassifier, type Classifier } from './classifier.ts'
import { encryptedScores } from './encrypted/client.ts'
import { findSeal } from './encrypted/library.ts'
import { Scheme } from './encrypted/scheme.ts'
import { readExamples } from './examples.ts'
import { predictEncrypted, prepareEncrypted, type predict } from './routes.ts'
import { Slices } from './slices.ts'
import { probabilitiesOf, softmax, type Example } from './softmax.ts'

type Predictions = Promise<DocumentOf<typeof predict>>

/** The node would have to read a text to embed it, so the file must hold the embedding instead. */
function examplesOf(io: Io, csv: string, { embed, ...inputs }: Classifier['inputs']): Promise<Example[]> {
  if (embed !== undefined && inputs.columns === undefined) {
    const columns = (inputs.columns = Array.from({ length: embed.dimensions }, (_, at) => `${embed.column}_${at}`))
    io.note(printable(`the columns ${columns[0]} to ${columns.at(-1)} must hold your own embedding by ${embed.model}`))
  }
  const refuse = () => Promise.reject(new Error('no text is embedded here'))
  return readExamples(csv, inputs, { needsLabel: false, embed: refuse, slices: new Slices(io.signal) })
}

export async function predictLocally(io: Io, name: string, csv: string): Predictions {
  const client = createClient(io)
  const model = await client.ask(showModel, { name })
  const read = (path: string) => client.bytes(readContent, { path: `${model.cid}/${path}` })
  const { cid, inputs, weights } = await readClassifier(model, read)
  const examples = await examplesOf(io, csv, inputs)
  return { cid, ...(await classify(inputs.classes, examples, (row) => probabilitiesOf(weights, row.inputs))) }
}

export async function predictEncrypting(io: Io, model: string, csv: string): Predictions {
  const client = createClient(io)
  const folder = findSeal(resolvePaths({ path: io.flags.path, env: io.env }).root, 'this machine')
  const { cid, inputs, maxRowNorm } = await client.ask(prepareEncrypted, { model })
  const examples = await examplesOf(io, csv, inputs)
  using scheme = await Scheme.open(folder)
  const exchange = async (ciphertexts: string[]) =>
    (await client.ask(predictEncrypted, { model, cid, ciphertexts })).ciphertexts
  const scores = await encryptedScores(scheme, examples, { classes: inputs.classes.length, maxRowNorm }, exchange)
  return { cid, ...(await classify(inputs.classes, examples, (_, at) => softmax(scores[at]!))) }
}
