import { buffer } from 'node:stream/consumers'
import { z } from 'zod'
import { inputFields, MAX_PARAMETERS, widthOf, type Plan } from '../../../protocols/learn/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { DocumentOf, ParamsOf } from '../../base/http/route.ts'
import { models } from '../models/index.ts'
import { readExamples, type Embed } from './examples.ts'
import { bytesOf } from './masking.ts'
import type { predict } from './routes.ts'
import type { RunRecord } from './run.ts'
import { Slices } from './slices.ts'
import { probabilitiesOf } from './softmax.ts'

const ABOUT = 'training.json'
const WEIGHTS = 'weights.f64'
const inputsSchema = z.object(inputFields).required({ label: true, classes: true })

/** Rows are embedded on this node only. */
export function embedderOf(node: NodeContext, signal: AbortSignal): Embed {
  return async (model, text) => (await (await node.load(models)).embed(model, [text], signal, { isLocal: true }))[0]!
}

interface Result {
  id: string
  plan: Plan
  record: RunRecord
  weights: Float64Array
}

/** Adds the model to the registry. All participants that completed the same rounds get the same CID. */
export async function publish(node: NodeContext, { id, plan, record, weights }: Result, signal: AbortSignal) {
  const { settings, participants } = plan
  // The order of keys must not depend on whether the plan was proposed here or decoded.
  const sorted = Object.entries({ ...settings, plan: id, participants, completed_rounds: record.round }).sort(
    ([a], [b]) => (a < b ? -1 : 1),
  )
  const files = [
    [ABOUT, Buffer.from(`${JSON.stringify(Object.fromEntries(sorted), null, 2)}\n`)],
    [WEIGHTS, bytesOf(weights)],
  ] as const
  const kind =
    settings.job === undefined ? { format: 'softmax', task: 'classification' } : { format: 'vector', task: 'other' }
  const model = {
    name: record.name,
    files: files.map(([path, bytes]) => ({ path, size: bytes.length, content: [bytes] })),
    about: { ...kind, source: `plan ${id}` },
  }
  return (await (await node.load(models)).add(model, signal)).cid
}

async function readModel(node: NodeContext, name: string, signal: AbortSignal) {
  const registry = await node.load(models)
  const model = await registry.get(name, signal)
  const { format, files } = model.manifest
  if (format !== 'softmax')
    throw new CodedError('E_MODEL_INPUT', `${name} is a model of the format ${format}, which cannot classify rows`, {
      hint: '`model predict` takes the softmax models that `kairos learn` trains',
    })
  const corrupt = () => new CodedError('E_MODEL_CORRUPT', `${name} has no valid ${ABOUT} and ${WEIGHTS}`)
  async function* bounded(path: string): AsyncIterable<Uint8Array> {
    let size = 0
    if (files[path] === undefined) throw corrupt()
    for await (const chunk of registry.read(model, path, signal)) {
      if ((size += chunk.length) > 8 * MAX_PARAMETERS) throw corrupt()
      yield chunk
    }
  }
  const [about, bytes] = [await buffer(bounded(ABOUT)), await buffer(bounded(WEIGHTS))]
  let inputs: z.output<typeof inputsSchema>
  try {
    inputs = inputsSchema.parse(JSON.parse(about.toString()))
  } catch {
    throw corrupt()
  }
  const width = widthOf(inputs)
  const isFitting = [inputs.center, inputs.scale].every((one) => !Array.isArray(one) || one.length === width)
  if (width === 0 || !isFitting || bytes.length !== 8 * (width + 1) * inputs.classes.length) throw corrupt()
  return { cid: model.cid, inputs, weights: new Float64Array(new Uint8Array(bytes).buffer) }
}

export async function predictRows(
  node: NodeContext,
  { model, csv }: ParamsOf<typeof predict>,
  signal: AbortSignal,
): Promise<DocumentOf<typeof predict>> {
  const { cid, inputs, weights } = await readModel(node, model, signal)
  const slices = new Slices(signal)
  const examples = await readExamples(csv, inputs, { needsLabel: false, embed: embedderOf(node, signal), slices })
  const predictions = []
  let [known, right] = [0, 0]
  for (const { line, inputs: values, label } of examples) {
    const probabilities = probabilitiesOf(weights, values)
    const best = probabilities.reduce((at, value, other) => (value > probabilities[at]! ? other : at), 0)
    predictions.push({ line, label: inputs.classes[best]!, probability: probabilities[best]! })
    known += Number(label >= 0)
    right += Number(label === best)
    if (slices.isDue()) await slices.rest()
  }
  return { cid, predictions, accuracy: known === 0 ? null : right / known }
}
