// What the node and the command share to classify rows.
import type { z } from 'zod'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { readUpTo } from '../../../../protocols/shared/read-bytes.ts'
import { MAX_PARAMETERS, widthOf } from './formats.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Model } from '../models/index.ts'
import { inputsSchema } from './routes.ts'
import type { Example } from './softmax.ts'

export const ABOUT = 'training.json'
export const WEIGHTS = 'weights.f64'

export interface Classifier {
  cid: string
  inputs: z.output<typeof inputsSchema>
  weights: Float64Array
}

/** @throws {CodedError} E_MODEL_INPUT for a model of another format, E_MODEL_CORRUPT */
export async function readClassifier(
  { name, cid, manifest: { format, files } }: Model,
  read: (path: string) => AsyncIterable<Uint8Array>,
): Promise<Classifier> {
  if (format !== 'softmax')
    throw new CodedError('E_MODEL_INPUT', `${name} is a model of the format ${format}, which cannot classify rows`, {
      hint: `\`model predict\` takes the softmax models that ${kairos('learn')} trains`,
    })
  const corrupt = () => new CodedError('E_MODEL_CORRUPT', `${name} has no valid ${ABOUT} and ${WEIGHTS}`)
  async function readFile(path: string): Promise<Buffer> {
    const bytes = files[path] && (await readUpTo(read(path), 8 * MAX_PARAMETERS))
    if (bytes === undefined || bytes.length > 8 * MAX_PARAMETERS) throw corrupt()
    return bytes
  }
  const [about, bytes] = [await readFile(ABOUT), await readFile(WEIGHTS)]
  let inputs: Classifier['inputs']
  try {
    inputs = inputsSchema.parse(JSON.parse(about.toString()))
  } catch {
    throw corrupt()
  }
  const width = widthOf(inputs)
  const isFitting = [inputs.center, inputs.scale].every((one) => !Array.isArray(one) || one.length === width)
  if (width === 0 || !isFitting || bytes.length !== 8 * (width + 1) * inputs.classes.length) throw corrupt()
  return { cid, inputs, weights: new Float64Array(new Uint8Array(bytes).buffer) }
}

/** Chooses the likeliest class of each row. */
export async function classify(
  classes: readonly string[],
  examples: readonly Example[],
  probabilitiesOf: (example: Example, at: number) => Float64Array | Promise<Float64Array>,
) {
  const predictions = []
  let [known, right] = [0, 0]
  for (const [index, example] of examples.entries()) {
    const probabilities = await probabilitiesOf(example, index)
    const best = probabilities.reduce((at, value, other) => (value > probabilities[at]! ? other : at), 0)
    predictions.push({ line: example.line, label: classes[best]!, probability: probabilities[best]! })
    known += Number(example.label >= 0)
    right += Number(example.label === best)
  }
  return { predictions, accuracy: known === 0 ? null : right / known }
}
