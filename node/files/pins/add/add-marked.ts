import { pinOf } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { isNameOrLabel } from '../../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Asker } from '../../../base/http/caller.ts'
import { pinCidOf } from '../documents.ts'
import { markedPin, markedStatus } from '../marks/marked-documents.ts'
import {
  cellForMarks,
  isPublicPin,
  isWhollyPublic,
  outsideMarkOf,
  publishWhole,
  setMarks,
} from '../marks/public-marks.ts'
import type { MarkOptions, PinDocument, PinOptions, PinStatusDocument, PinWait } from '../schemas.ts'
import { untilPinned } from '../wait.ts'
import { pinsOf } from '../unavailable.ts'
import { publishingRisk, requireMayGive, requirePublishable, sharingRisk } from '../marks/publishable.ts'
import { outsideIpfs, pinNames } from '../optional.ts'

const LOOK_MS = 20

/** Agrees on a pin that is public, or that is fetched from outside. */
export async function addMarked(
  node: NodeContext,
  path: string,
  { options, marks }: { options: PinOptions; marks: MarkOptions },
  asker: Asker,
): Promise<PinDocument> {
  const pins = pinsOf(node)
  const proposer = { cell: cellForMarks(node.cellState), self: node.membership.self.peerId }
  const { cell, self } = proposer
  if (marks.outside !== true && marks.public === true) return addPublished(node, path, { options, marks }, asker)
  const cid =
    marks.outside === true ? await resolveOutside(node, path, asker) : pinCidOf(await node.content.resolve(path, asker))
  // The mark goes first, because the claim may become wider.
  if (marks.public === false) await setMarks(proposer, cid, { public: false })
  if (marks.outside !== true) {
    const pin = await pins.add(cid, options, asker)
    if (!isPublicPin(cell.tree, cid)) return pin
    throw new CodedError('E_INVALID_INPUT', `${cid} stays public, because a public pin follows a name for it`, {
      hint: `run ${kairos('pin add @NAME --follow --no-public')}; ${kairos('name followed')} lists the names`,
    })
  }
  await cell.read()
  // The node that fetches should hold a copy, since it has the blocks anyway.
  const isNew = pinOf(cell.tree, cid) === undefined
  // A fetch of the root alone has published nothing below it, and the next fetch limits what a wider claim publishes.
  const marksPublic = marks.public === true
  const publishes = marksPublic && outsideMarkOf(cell.tree, cid) !== undefined
  const pin = await pins.add(cid, { ...(isNew && { allocations: [self] }), ...options, publishes, marksPublic }, asker)
  const isOwn = isWhollyPublic(cell.tree, cid) && (await pins.status(cid, { local: false }, asker)).pinned > 0
  await setMarks(proposer, cid, { ...marks, outside: !isOwn })
  return markedPin(node, pin)
}

async function addPublished(
  node: NodeContext,
  given: string,
  { options, marks }: { options: PinOptions; marks: MarkOptions },
  asker: Asker,
): Promise<PinDocument> {
  const cell = node.cellState!
  const proposer = { cell, self: node.membership.self.peerId }
  const isConfirmed = marks.confirmPublic === true
  await cell.read()
  const path = isNameOrLabel(given) ? await resolveName(node, given, isConfirmed, asker) : given
  const cid = pinCidOf(await node.content.resolve(path, asker))
  // The mark of an outside pin limits what it publishes, so such a pin is not refused.
  const isOutside = outsideMarkOf(cell.tree, cid) !== undefined
  const isLimited = isOutside && !isConfirmed && (await publishingRisk(node, path, asker.signal)) !== undefined
  if (!isLimited) await requireMayGive(node, cid, asker, { act: 'publishing', path: given })
  if (!isOutside && !isConfirmed && !isWhollyPublic(cell.tree, cid)) await requirePublishable(node, path, asker.signal)
  const pin = await pinsOf(node).add(cid, { ...options, publishes: true, marksPublic: true }, asker)
  await (isLimited ? setMarks(proposer, cid, { public: true }) : publishWhole(proposer, cid))
  return markedPin(node, pin)
}

/**
 * A stranger's directory or name can lead to content of this cell, which would then be shared without any check.
 *
 * @param cid - what the path has led to
 * @throws {CodedError} E_INVALID_INPUT
 */
export async function requireOwnPath(node: NodeContext, path: string, cid: string, asker: Asker): Promise<void> {
  if (node.cellState === undefined || (await sharingRisk(node, cid, asker.signal)) !== undefined) return
  const plain = isNameOrLabel(path) ? await node.use(pinNames).resolvePath(path, asker) : path
  const isForeign = isNameOrLabel(path) && node.use(pinNames).isForeign(path)
  if (!isForeign && (await sharingRisk(node, plain, asker.signal)) === undefined) return
  throw new CodedError(
    'E_INVALID_INPUT',
    `${path} belongs to somebody else, but it points to this cell’s content ${cid}`,
    {
      hint: 'the content is pinned, but was not given to any other cell; if you mean that content, repeat the command with its CID',
    },
  )
}

/** The owner of a foreign name could make it point to private content. */
async function resolveName(node: NodeContext, path: string, isConfirmed: boolean, asker: Asker) {
  const { isForeign, resolvePath } = node.use(pinNames)
  const resolved = await resolvePath(path, asker)
  if (isConfirmed || !isForeign(path)) return resolved
  throw new CodedError('E_INVALID_INPUT', `${path} is somebody else's name, and may point to private content`, {
    hint: `add --outside, so that only blocks from outside become public; or check ${resolved}, and pin that`,
  })
}

async function resolveOutside(node: NodeContext, path: string, asker: Asker): Promise<string> {
  const outside = await node.load(outsideIpfs)
  outside.requireSources()
  if (!isNameOrLabel(path)) return pinCidOf(await outside.resolve(path, asker))
  const { ipns, resolvePath } = node.use(pinNames)
  await ipns.fetchOutside(path, asker)
  return pinCidOf(await outside.resolve(await resolvePath(path, asker), asker))
}

/** Waits for the copies, and then for the report of the fetch: a public pin is not served before that report. */
export async function* waitForMarked(
  node: NodeContext,
  cid: string,
  wait: PinWait,
  asker: Asker,
): AsyncGenerator<PinStatusDocument> {
  const look = async (): Promise<PinStatusDocument> =>
    markedStatus(node, await pinsOf(node).status(cid, { local: false }, asker))
  const deadline = performance.now() + (wait.timeoutMs ?? Infinity)
  let last: PinStatusDocument | undefined
  for await (last of untilPinned(look, wait, asker.signal, node.pins?.doneSignal?.(cid))) yield last
  while (last?.outside?.state === 'fetching' && performance.now() < deadline) {
    await sleep(LOOK_MS, asker.signal)
    const { outside: _before, ...rest } = last
    last = markedStatus(node, rest)
    if (last.outside?.state !== 'fetching') yield last
  }
}
