import { pinOf } from '../../consensus/cell-state/index.ts'
import { isNamed } from '../../protocols/shared/content-path.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import type { NodeContext } from '../host/node-context.ts'
import { ipfs } from '../ipfs/index.ts'
import { names } from '../names/index.ts'
import { pinCidOf } from './documents.ts'
import { markedPin, markedStatus } from './marked-documents.ts'
import { resolveOwn } from './own-content.ts'
import { cellForMarks, isPublicPin, isWhollyPublic, setMarks } from './public-marks.ts'
import type { MarkOptions, PinDocument, PinOptions, PinStatusDocument, PinWait } from './schemas.ts'
import { pause, untilPinned } from './wait.ts'

const LOOK_MS = 20

/** Agrees on a pin that is public, or that is fetched from outside. */
export async function addMarked(
  node: NodeContext,
  path: string,
  { options, marks }: { options: PinOptions; marks: MarkOptions },
  signal: AbortSignal,
): Promise<PinDocument> {
  const { pins } = node.operations
  const proposer = { cell: await cellForMarks(node.cellState), self: node.membership.self.peerId }
  const { cell, self } = proposer
  if (marks.outside !== true) {
    const pin = await pins.add(marks.public === true ? await resolvePublic(node, path, signal) : path, options, signal)
    await setMarks(proposer, pin.cid, marks)
    if (marks.public === false && isPublicPin(cell.tree, pin.cid))
      throw new CodedError('E_INVALID_INPUT', `${pin.cid} stays public, because a public pin follows a name for it`, {
        hint: 'run `kairos pin add @NAME --follow --no-public`; `kairos name followed` lists the names',
      })
    return markedPin(node, pin)
  }
  const cid = await resolveOutside(node, path, signal)
  await cell.read()
  // The node that fetches should hold a copy, since it has the blocks anyway.
  const isNew = pinOf(cell.tree, cid) === undefined
  const pin = await pins.add(cid, { ...(isNew && { allocations: [self] }), ...options }, signal)
  const isOwn = isWhollyPublic(cell.tree, cid) && (await pins.status(cid, { local: false }, signal)).pinned > 0
  await setMarks(proposer, cid, { ...marks, outside: !isOwn })
  return markedPin(node, pin)
}

/** The owner of a foreign name could make it point to private content. */
async function resolvePublic(node: NodeContext, path: string, signal: AbortSignal): Promise<string> {
  if (!isNamed(path)) return resolveOwn(node, path, signal)
  const { isForeign, resolvePath } = node.use(names)
  await node.cellState!.read()
  const resolved = await resolvePath(path, signal)
  if (!isForeign(path)) return resolveOwn(node, resolved, signal)
  throw new CodedError('E_INVALID_INPUT', `${path} is somebody else's name, and may point to private content`, {
    hint: `add --outside, so that only blocks from outside become public; or check ${resolved}, and pin that`,
  })
}

async function resolveOutside(node: NodeContext, path: string, signal: AbortSignal): Promise<string> {
  const outside = await node.load(ipfs)
  outside.requireSources()
  if (!isNamed(path)) return pinCidOf(await outside.resolve(path, signal))
  const { ipns, resolvePath } = node.use(names)
  await ipns.fetchOutside(path, signal)
  return pinCidOf(await outside.resolve(await resolvePath(path, signal), signal))
}

/** Waits for the copies, and then for the report of the fetch: a public pin is not served before that report. */
export async function* waitForMarked(
  node: NodeContext,
  cid: string,
  wait: PinWait,
  signal: AbortSignal,
): AsyncGenerator<PinStatusDocument> {
  const look = async (): Promise<PinStatusDocument> =>
    markedStatus(node, await node.operations.pins.status(cid, { local: false }, signal))
  const deadline = performance.now() + (wait.timeoutMs ?? Infinity)
  let last: PinStatusDocument | undefined
  for await (last of untilPinned(look, wait, signal, node.pins?.doneSignal?.(cid))) yield last
  while (last?.outside?.state === 'fetching' && performance.now() < deadline) {
    await pause(LOOK_MS, signal)
    const { outside: _before, ...rest } = last
    last = markedStatus(node, rest)
    if (last.outside?.state !== 'fetching') yield last
  }
}
