import type { Plan } from './formats.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { DocumentOf, ParamsOf } from '../../../base/http/route.ts'
import { models } from '../models/index.ts'
import { ABOUT, classify, readClassifier, WEIGHTS, type Classifier } from './classifier.ts'
import { readExamples, type Embed } from './examples.ts'
import { bytesOf } from './masking.ts'
import type { predict } from './routes.ts'
import type { RunRecord } from './run.ts'
import { Slices } from './slices.ts'
import { probabilitiesOf } from './softmax.ts'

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

export async function readModel(node: NodeContext, name: string, signal: AbortSignal): Promise<Classifier> {
  const registry = await node.load(models)
  const model = await registry.get(name, signal)
  return readClassifier(model, (path) => registry.read(model, path, signal))
}

export async function predictRows(
  node: NodeContext,
  { model, csv }: ParamsOf<typeof predict>,
  signal: AbortSignal,
): Promise<DocumentOf<typeof predict>> {
  const { cid, inputs, weights } = await readModel(node, model, signal)
  const slices = new Slices(signal)
  const examples = await readExamples(csv, inputs, { needsLabel: false, embed: embedderOf(node, signal), slices })
  const classified = await classify(inputs.classes, examples, async (row) => {
    if (slices.isDue()) await slices.rest()
    return probabilitiesOf(weights, row.inputs)
  })
  return { cid, ...classified }
}
