import type { AddOptions, Helia } from '@helia/interface'
import { CID } from 'multiformats/cid'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { KeyedLock } from '../../../../protocols/shared/keyed-lock.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import type { Audience } from '../../../base/host/audience.ts'
import { sharedContent } from '../../../files/shared-content/index.ts'
import { holds } from '../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { OWNER, ownWork } from '../../../base/http/caller.ts'
import {
  isLeaf,
  traverse,
  writtenLinksOf,
  type GetBlock,
  type Lease,
  type LocalPins,
} from '../../../files/content/index.ts'
import { addPin, removePin, type PinDocument } from '../../../files/pins/index.ts'
import { requirePinnable } from '../../../files/pins/pinnable.ts'
import type { PinnedElsewhere } from './pinned-elsewhere.ts'
import { report } from './progress.ts'
import { nameError, NEVER, unsupported } from './refusal.ts'

type Pins = Helia['pins']
type Pin = Awaited<ReturnType<Pins['get']>>
type Mode = PinDocument['mode']

/** Stands for a block whose links are not followed. */
const UNREAD = new Uint8Array()
/** `rm` waits at most this long for this node to let go of the blocks, because somebody may have pinned them again. */
const UNPIN_MS = 30_000

/** Helia's pins as the node's pinset. Changes go through the routes, so that the journal records them. */
export function createPins(node: NodeContext, audience: Audience, elsewhere: PinnedElsewhere): Pins {
  const { api, operations, content, membership } = node
  const [{ pins }, { local }, { role }] = [operations, content, membership.self]
  const turns = new KeyedLock()

  return {
    add: (cid, options = {}) => add(node, { turns, elsewhere, audience }, cid, options),
    async *rm(cid, { walker, signal = NEVER } = {}) {
      refuseWalker(walker)
      signal.throwIfAborted()
      const removing = api.call(removePin, { path: cid.toString() }, { caller: OWNER, signal })
      const { document: pin } = await removing.catch(nameUnknown)
      const { mode } = findClaim(pin, ['owner', 'glyph', 'privateglyph']) ?? refuseOthers('remove', pin)
      const get: GetBlock = async (block) => (!isLeaf(block) && (await content.stored(block))) || UNREAD
      // The pin is gone, so a damaged block must not fail the call.
      const blocks = await listBlocks(cid, mode, get, signal).catch(() => [cid])
      if (await elsewhere.has(cid)) await elsewhere.remove(cid, blocks)
      if (pin.remaining === undefined) await waitUntilUnpinned(local, cid.toV1(), signal)
      yield* blocks
    },
    async *ls({ cid, signal = NEVER } = {}) {
      if (cid !== undefined) return yield* [(await find(node, cid, signal)) ?? []].flat().map(toPin)
      let after: string | null | undefined
      while (after !== null) {
        signal.throwIfAborted()
        const page = await pins.list({}, { limit: 1000, ...(after && { after }) }, ownWork(signal))
        yield* page.pins.map(toPin)
        after = page.next
      }
    },
    async get(cid, { signal = NEVER } = {}) {
      signal.throwIfAborted()
      return toPin(await pins.get(cid.toString(), ownWork(signal)).catch(nameUnknown))
    },
    async isPinned(cid, { signal = NEVER } = {}) {
      signal.throwIfAborted()
      if ((await local.isPinned(cid)) || (await find(node, cid, signal)) !== undefined) return true
      for await (const [, root] of elsewhere.list(cid))
        if ((await find(node, root, signal))?.mode === 'recursive') return true
      return false
    },
    async setMetadata(cid, metadata = {}, { signal = NEVER } = {}) {
      signal.throwIfAborted()
      requireText(metadata)
      const path = cid.toString()
      const pin = await pins.get(path, ownWork(signal)).catch(nameUnknown)
      if (findClaim(pin, ['owner']) === undefined) refuseOthers('change', pin)
      const isOwn = role === 'light' && (await pins.status(path, { local: true }, ownWork(signal)).catch(ignoreUnknown))
      await api.call(addPin, { path, metadata, ...(isOwn && { local: true }) }, { caller: OWNER, signal })
    },
  }
}

async function* add(
  node: NodeContext,
  { turns, elsewhere, audience }: { turns: KeyedLock; elsewhere: PinnedElsewhere; audience: Audience },
  cid: CID,
  options: AddOptions,
): ReturnType<Pins['add']> {
  const { depth = Infinity, metadata, walker, signal = NEVER } = options
  const [path, mode] = [cid.toV1().toString(), toMode(Math.round(depth))]
  refuseWalker(walker)
  requireText(metadata)
  requirePinnable(path, mode)
  const lease = node.content.local.hold()
  const blocks = await turns
    .run(path, signal, async () => {
      const fetched = await fetchBlocks(node, { root: cid, mode, lease }, signal)
      await refuseLoss(node, cid, { mode, metadata }, signal)
      const params = {
        path,
        mode,
        wait: {},
        ...(mode === 'direct' && { keepRecursive: true }),
        ...(metadata && { metadata }),
      }
      const answer = await node.api.call(addPin, params, { caller: OWNER, signal })
      if ('rows' in answer) for await (const _status of answer.rows);
      // The program is the owner, but a library such as OrbitDB also pins the blocks that other cells send it.
      const wanted = { cid: path, share: [...audience], confirm: true, checkLinks: true }
      if (audience.length > 0) await (await node.load(sharedContent)).share(wanted, ownWork(signal))
      if ((await node.content.local.get(cid.toV1())) === undefined) await elsewhere.add(cid, fetched)
      return fetched
    })
    .catch((error: Error) => {
      throw codeOf(error) === 'E_PIN_EXISTS' ? nameError('AlreadyPinnedError', error) : error
    })
    .finally(() => lease.release())
  report(options, 'blocks:get:blockstore:get', cid)
  for (const block of blocks) {
    report(options, 'helia:pin:add', block)
    yield block
  }
}

function find({ operations }: NodeContext, cid: CID, signal: AbortSignal): Promise<PinDocument | undefined> {
  return operations.pins.get(cid.toString(), ownWork(signal)).catch(ignoreUnknown)
}

/** Fetches a DAG before it is pinned, so that missing content fails the call and leaves no pin behind. */
function fetchBlocks(
  { content, membership }: NodeContext,
  { root, mode, lease }: { root: CID; mode: Mode; lease: Lease },
  signal: AbortSignal,
): Promise<CID[]> {
  const fetch = content.fetching({ isReadOnly: true })
  const get: GetBlock = async (cid, until) => {
    // What was fetched has a copy elsewhere, and must not fill a small node that pins a large DAG.
    const isStored = await content.has(cid)
    if (isStored) await lease.add(cid)
    return (isStored ? isLeaf(cid) : !holds(membership.self.allow, ['content.read'])) ? UNREAD : fetch(cid, until)
  }
  return listBlocks(root, mode, get, signal)
}

/** Helia refuses every second `add`. Released programs change pins in that way, so only the harmful cases are refused. */
async function refuseLoss(
  node: NodeContext,
  cid: CID,
  { mode, metadata }: { mode: Mode; metadata: unknown },
  signal: AbortSignal,
): Promise<void> {
  const mayRead = holds(node.membership.self.allow, ['pin.read'])
  if (!mayRead && mode === 'recursive') return
  // The own pin of a light node would hide that of its cell, which is the one that changes.
  const pin = await ((mayRead && node.operations.pins.findInCell?.(cid.toString(), ownWork(signal))) ||
    find(node, cid, signal))
  const claim = pin && findClaim(pin, ['owner'])
  const refuse = (how: string): never => {
    throw new CodedError('E_PIN_EXISTS', `${cid} is already pinned ${how}`, { hint: 'remove that pin first' })
  }
  if (mode === 'direct' && claim?.mode === 'recursive') refuse('with all that it links to')
  if (claim?.mode === mode && claim.expires !== null && metadata === undefined) refuse(`until ${claim.expires}`)
}

async function waitUntilUnpinned(local: LocalPins, cid: CID, signal: AbortSignal): Promise<void> {
  for (const endsAt = performance.now() + UNPIN_MS; performance.now() < endsAt; await sleep(10, signal))
    if ((await local.get(cid)) === undefined && (await local.blocksOf(cid, { limit: 1 })).length === 0) return
}

/** Lists each block of a pin once, parents first. */
async function listBlocks(root: CID, mode: Mode, get: GetBlock, signal: AbortSignal): Promise<CID[]> {
  const seen = new Set<string>()
  const isNew = (cid: CID): boolean => seen.size < seen.add(cid.toString()).size
  const visit = (bytes: Uint8Array, { cid }: { cid: CID }) => {
    const links = mode === 'direct' || bytes === UNREAD ? [] : writtenLinksOf(cid, bytes)
    return { output: [cid], children: links.filter(isNew).map((link) => ({ cid: link, context: null })) }
  }
  const blocks: CID[] = []
  for await (const cid of traverse({ cid: root, context: null }, { get, visit, signal })) blocks.push(cid)
  return blocks
}

function findClaim(pin: PinDocument, kinds: string[]): Pick<PinDocument, 'mode' | 'expires'> | undefined {
  return pin.claims === undefined ? pin : pin.claims.find(({ kind }) => kinds.includes(kind))
}

function toMode(depth: number): Mode {
  if (depth === 0 || depth === Infinity) return depth === 0 ? 'direct' : 'recursive'
  return unsupported(`pin a DAG to the depth ${depth}`, 'leave out `depth`, or pin one block with `depth: 0`')
}

function toPin({ cid, mode, metadata }: PinDocument): Pin {
  return { cid: CID.parse(cid), depth: mode === 'direct' ? 0 : Infinity, metadata }
}

function requireText(metadata: Pin['metadata'] | undefined): asserts metadata is Record<string, string> | undefined {
  if (Object.values(metadata ?? {}).some((value) => typeof value !== 'string'))
    unsupported('keep metadata that is not text', 'give each value as a string')
}

function refuseWalker(walker: unknown): void {
  if (walker !== undefined) unsupported('use a walker, because other nodes walk the pin too', 'leave out `walker`')
}

function refuseOthers(verb: string, { cid, claims = [] }: PinDocument): never {
  const kinds = [...new Set(claims.map(({ kind }) => kind))].join(', ')
  return unsupported(
    `${verb} the pin ${cid}, which only others claim (${kinds})`,
    `use the commands of ${kairos('pin')}`,
  )
}

function ignoreUnknown(error: unknown): undefined {
  if (codeOf(error) !== 'E_PIN_UNKNOWN') throw error
}

function nameUnknown(error: Error): never {
  throw codeOf(error) === 'E_PIN_UNKNOWN' ? nameError('NotFoundError', error) : error
}
