import type { CID } from 'multiformats/cid'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import type { AddEntry, AddRow } from '../../content/index.ts'
import type { AddPinRow, PinDocument, PinOptions, PinWait } from '../schemas.ts'
import type { Parts } from '../../../base/host/node-context.ts'
import type { Asker } from '../../../base/http/caller.ts'
import type { PinService } from '../open.ts'
import { NO_PINS } from '../unavailable.ts'
import { waitForCopy } from '../copies/until-held.ts'
import { pinCidOfText } from '../documents.ts'
import { isCellAway } from '../errands.ts'
import { untilPinned } from '../wait.ts'
import { Pushes } from './pushes.ts'
import { lookingAhead } from './look-ahead.ts'
import { Roots } from './roots.ts'
import { WITHOUT_PIN } from './add-route.ts'
import type { PinningAddOptions, PinningContentOperations } from '../types.ts'

type PinningParts = Pick<Parts, 'content' | 'membership' | 'log' | 'refusals'> & { pins: PinService }

/** `add` always asks for a recursive pin, and for a permanent one unless it is told otherwise. */
const WHOLE_AND_LASTING = { mode: 'recursive', expiresInSeconds: 'never' } as const

/** The roots of one `add` that are proposed together, so that they share their syncs and their holders take them as one. */
const GROUP_ROOTS = 64

type Root = [cid: string, options: PinOptions]

/** Content whose `add` also pins. */
export function pinningContent(
  parts: Pick<Parts, 'content' | 'membership' | 'log' | 'refusals' | 'pins'>,
): PinningContentOperations {
  const { content, pins } = parts
  return {
    add(entries, options, asker) {
      const { pin } = options
      if (pin === undefined) return content.add(entries, options, asker)
      // Refused before anything is added.
      if (pins === undefined) return NO_PINS.add('', pin, asker) as never
      return addPinned({ ...parts, pins }, entries, { ...options, pin }, asker)
    },
    cat: (path, range, signal) => content.cat(path, range, signal),
    walk: (path, signal, options) => content.walk(path, signal, options),
    car: (path, signal, options) => content.car(path, signal, options),
    ls: (path, signal) => content.ls(path, signal),
    stat: (path, signal, options) => content.stat(path, signal, options),
  }
}

/**
 * Blocks are sent to their future holders while they are made, so that they are there when the pin comes. A holder that
 * fails meanwhile fetches them later.
 */
async function* addPinned(
  parts: PinningParts,
  entries: AsyncIterable<AddEntry>,
  given: PinningAddOptions & { pin: PinOptions },
  asker: Asker,
): AsyncGenerator<AddRow | AddPinRow> {
  const [{ content, pins }, { pin, wait, naming: _naming, commit, ...options }] = [parts, given]
  const { peerId: self } = parts.membership.self
  const log = parts.log.forComponent('kairos:pins')
  const lease = content.local.hold()
  const others = pins.placement(pin).filter((peerId) => peerId !== self)
  const pushes = new Pushes(content, log)
  try {
    await pushes.open(others, asker.signal)
    const onBlock = (cid: CID, bytes: Uint8Array): Promise<void> => pushes.push(cid, bytes)
    const roots = new Roots(given)
    for await (const row of content.add(roots.count(entries), options, asker, {
      lease,
      ...(others.length > 0 && { onBlock }),
    })) {
      roots.note(row)
      yield row
    }
    await Promise.all([pushes.finish(), roots.complete(content, asker)])
    const allocations = pin.allocations ?? pins.placement(pin).filter((peerId) => peerId === self || pushes.has(peerId))
    const all = roots.list().map(([cid, added]): Root => [cid, { ...WHOLE_AND_LASTING, ...pin, added }])
    yield* pinAll(parts, all, { allocations, wait, commit }, asker)
  } finally {
    pushes.abort()
    // From the commit on, gc spares the blocks until their holders have them.
    lease.release()
  }
}

/** Adds all pins before it waits for any of them. What the cell cannot agree on now is pinned later. */
async function* pinAll(
  { pins, membership, refusals }: PinningParts,
  roots: readonly Root[],
  {
    allocations,
    wait,
    commit,
  }: { allocations: string[]; wait: PinWait | undefined; commit: PinningAddOptions['commit'] },
  asker: Asker,
): AsyncGenerator<AddPinRow> {
  const [{ operations, beforePin, deferred, bulkAdds }, agreed] = [pins, [] as PinDocument[]]
  const pin = commit ?? ((cid: string, options: PinOptions) => operations.add(cid, options, asker))
  let [away, refusal]: unknown[] = []
  const agree = async ([root, options]: Root): Promise<PinDocument> => {
    await beforePin?.(root, options, asker.signal)
    await deferred.requireNoneOf(options.added?.name)
    return pin(root, { ...options, ...(allocations.length > 0 && { allocations }) })
  }
  for (const group of inGroups(roots, bulkAdds === undefined ? 1 : GROUP_ROOTS)) {
    const inSlot = (root: Root) => (group.length === 1 ? agree(root) : bulkAdds!.run(() => agree(root), asker.signal))
    const ends = away === undefined ? await Promise.allSettled(group.map(inSlot)) : []
    for (const [at, [root, options]] of group.entries()) {
      const end = ends[at]
      if (end?.status === 'fulfilled') agreed.push(end.value)
      // A guard concerns one name, so the other files are still added.
      else if (codeOf(end?.reason) === 'E_NAME_GUARDED') refusal ??= end!.reason
      else {
        if (end !== undefined) away = requireDeferrable(end.reason, options, refusals)
        await deferred.keep(pinCidOfText(root), options, asker)
        yield { pending: { cid: pinCidOfText(root), reason: messageOf(away) } }
      }
    }
  }
  if (away !== undefined && wait !== undefined)
    throw withHint(away, 'this node keeps the content, and pins it when the cell can agree again')
  yield* reportAll({ pins, membership }, agreed, wait, asker)
  if (refusal !== undefined) throw refusal as Error
}

/** Reports each pin once it has a copy, or the copies that are waited for. */
async function* reportAll(
  { pins, membership }: Pick<PinningParts, 'pins' | 'membership'>,
  agreed: readonly PinDocument[],
  wait: PinWait | undefined,
  asker: Asker,
): AsyncGenerator<AddPinRow> {
  const cids = agreed.map(({ cid }) => cid)
  const lookAt = lookingAhead(pins, cids, asker)
  for (const [at, document] of agreed.entries()) {
    const [{ cid, allocations: holders }, look] = [document, () => lookAt(at)]
    let { version } = document
    if (wait !== undefined) {
      for await (const status of untilPinned(look, wait, asker.signal, pins.doneSignal?.(cid))) {
        yield { status, ...(version && { version }) }
        version = undefined
      }
      continue
    }
    // If this node is a holder, the blocks that it has just synced are its copy.
    const isHere = holders.length === 0 || holders.includes(membership.self.peerId)
    const reason = isHere ? undefined : await waitForCopy(pins.operations, cid, asker.signal).catch(messageOf)
    yield reason === undefined ? { pin: document } : { pending: { cid, reason } }
  }
}

/** Splits the roots into groups that may be pinned at the same time, because they share no content and no name. */
function* inGroups(roots: readonly Root[], limit: number): Generator<Root[]> {
  let [group, taken] = [[] as Root[], new Set<string>()]
  for (const root of roots) {
    const [cid, { added }] = root
    // Both Unicode forms of a name are one name.
    const keys = [cid, `@${added?.name?.normalize() ?? cid}`]
    if (group.length === limit || keys.some((key) => taken.has(key))) {
      yield group
      ;[group, taken] = [[], new Set()]
    }
    group.push(root)
    for (const key of keys) taken.add(key)
  }
  if (group.length > 0) yield group
}

/** @returns the error if the pin may be made later, and otherwise throws it */
function requireDeferrable(error: unknown, options: PinOptions, refusals: PinningParts['refusals']): unknown {
  if (codeOf(error) === 'E_FORBIDDEN') throw withHint(error, WITHOUT_PIN)
  // Content is published only while its owner waits for the answer.
  if (!isCellAway(error) || options.marksPublic === true) throw error
  if (refusals.ofThisNode().some(({ code }) => code === 'E_CERT_REVOKED' || code === 'E_MEMBER_LEFT'))
    throw withHint(error, 'this node was removed from its cell, so add the content on another node')
  return error
}

function withHint(error: unknown, hint: string): CodedError {
  const known = error instanceof CodedError && error.hint !== undefined ? `${error.hint}; ` : ''
  return new CodedError(codeOf(error), messageOf(error), { hint: known + hint, cause: error })
}
