import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { ParamsOf } from '../../base/http/route.ts'
import { serve, type Call } from '../../base/http/serve.ts'
import { answerPins } from './answers.ts'
import { checkPins } from './checks.ts'
import { marksAskedBy } from './mark-rights.ts'
import { markedPin, markedStatus } from './marked-documents.ts'
import { observePins } from './metrics.ts'
import * as route from './routes.ts'
import { readPinLines } from './import-lines.ts'
import type { PinImportRow } from './schemas.ts'
import { readsOf, type PinOperations, type PinReads } from './types.ts'
import { pinsOf } from './unavailable.ts'

/** Serves the routes of the pins, which `start.ts` has opened. */
export function create(node: NodeContext): RunningFeature {
  const pins = pinsOf(node)
  if (node.pins !== undefined)
    observePins(node.metrics, { pins: node.pins, content: node.content, cell: node.cellState })
  const reads = (stale: boolean | undefined): PinReads => readsOf(pins, stale)
  return {
    answers: { pins: answerPins(node) },
    handlers: [
      serve(route.listPins, async ({ params: { limit, after, order, local, stale, ...filter }, signal }) => {
        const page = await reads(stale).list(
          local ? { ...filter, local } : filter,
          pageOf({ limit, after, order }),
          signal,
        )
        return { ...page, pins: page.pins.map((pin) => markedPin(node, pin)) }
      }),
      serve(route.getPin, async ({ params, signal }) =>
        markedPin(node, await reads(params.stale).get(params.path, signal)),
      ),
      serve(route.addPin, (call) => add(node, call)),
      serve(route.removePin, ({ params: { path, ...which }, signal }) => pins.remove(path, signal, which)),
      serve(route.updatePin, ({ params: { from, to, keep }, signal }) => pins.update(from, to, { keep }, signal)),
      serve(route.showPinStatus, async ({ params: { path, local, stale }, signal }) =>
        markedStatus(node, await reads(stale).status(path, { local }, signal)),
      ),
      serve(route.listPinStatuses, async ({ params: { limit, after, order, local, stale, ...filter }, signal }) => {
        const page = await reads(stale).statuses(filter, { ...pageOf({ limit, after, order }), local }, signal)
        return { ...page, statuses: page.statuses.map((status) => markedStatus(node, status)) }
      }),
      serve(route.recoverPins, ({ params: { path, local }, signal }) => pins.recover(path, { local }, signal)),
      serve(route.verifyPin, ({ params: { path, repair }, signal }) => pins.verify(path, { repair }, signal)),
      serve(route.planRepairs, ({ params }) => reads(params.stale).plan()),
      serve(route.exportPins, ({ params, signal }) => reads(params.stale).export(signal)),
      serve(route.importPins, (call) => importOf(pins, call)),
    ],
    checks: () => checkPins(node),
  }
}

async function add(node: NodeContext, { params, caller, signal }: Call<ParamsOf<typeof route.addPin>>) {
  const pins = pinsOf(node)
  const { path, wait, public: isPublic, confirmPublic, outside, maxBytes, ...options } = params
  const marks = marksAskedBy(caller, { public: isPublic, confirmPublic, outside, maxBytes })
  if (marks.public === undefined && outside !== true)
    return wait === undefined
      ? markedPin(node, await pins.add(path, options, signal))
      : pins.addAndWait(path, options, wait, signal)
  const { addMarked, waitForMarked } = await import('./add-marked.ts')
  const pin = await addMarked(node, path, { options, marks }, signal)
  return wait === undefined ? pin : waitForMarked(node, pin.cid, wait, signal)
}

function pageOf({ limit, after, order }: { [K in keyof route.PinPage]: route.PinPage[K] | undefined }): route.PinPage {
  return { limit: limit ?? 100, ...(after === undefined ? {} : { after }), ...(order === undefined ? {} : { order }) }
}

async function* importOf(
  pins: PinOperations,
  { upload, params, signal }: Call<ParamsOf<typeof route.importPins>>,
): AsyncGenerator<PinImportRow> {
  const leftOut = { indirect: 0 }
  for await (const row of pins.import(readPinLines(upload(), leftOut), params, signal))
    yield row.type === 'end' && leftOut.indirect > 0 ? { ...row, ...leftOut } : row
}
