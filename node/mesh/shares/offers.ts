// The owner's side of "Shared with you". A list only informs: each feature still guards its own data.
import { hash } from 'node:crypto'
import { messageOf } from '../../../protocols/shared/errors.ts'
import { includesCell, type Offer } from '../../base/host/audience.ts'
import { allFeatures } from '../../base/host/catalog.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { Task } from '../../base/host/task.ts'
import { callNode } from '../calls/index.ts'
import { ALL, sharesOfKind } from './commands.ts'
import { MAX_OFFERS, tellOffers, type OfferList } from './peer-routes.ts'

/** The changes of this time are told together. */
const GATHER_MS = 1000
const RETRY_MS = 10_000
const CALL_MS = 5000
const CHANGING = /^feature\/(shares|folder-roles|unconfirmed)\//

/** Lists the first things that this cell shares with another. */
export async function offersTo(node: NodeContext, cell: string): Promise<OfferList> {
  const own = [ALL.kind, 'signal', 'space'].map((kind) =>
    sharesOfKind(node.cellState!.tree, kind)
      .filter(({ audience }) => includesCell(audience, cell))
      .map(({ name }): Offer => ({ kind, name })),
  )
  const ofFeatures = await Promise.all(allFeatures().map(async ({ offered }) => (await offered?.(node, cell)) ?? []))
  const all = [...own, ...ofFeatures].values().flatMap((some) => some)
  const offers = all.take(MAX_OFFERS + 1).toArray()
  const shortened = ({ label, ...offer }: Offer) => ({
    ...offer,
    ...(label && { label: label.slice(0, 256).toWellFormed() }),
  })
  return { offers: offers.slice(0, MAX_OFFERS).map(shortened), isPartial: offers.length > MAX_OFFERS }
}

/** Has the leader tell the connected full nodes of other operators when their list has changed. @returns a function that ends this */
export function tellPartners(node: NodeContext): () => Promise<void> {
  const { cellState, membership, network } = node
  /** The hash of the list that each peer has got on its present connection. */
  const told = new Map<string, string>()
  const listReaders = () =>
    network.libp2p.getPeers().flatMap((peer) => {
      const member = membership.member(peer)
      const isPartner = member?.role === 'full' && member.cell !== membership.self.cell
      return isPartner && membership.verifier.isOperator(member.cell) && !membership.isHeldBack(member) ? member : []
    })
  async function run(stopped: AbortSignal): Promise<void> {
    if (!cellState!.isLeader) return
    for (const [cell, readers] of Map.groupBy(listReaders(), (one) => one.cell)) {
      const list = await offersTo(node, cell)
      const digest = list.offers.length === 0 ? undefined : hash('sha256', JSON.stringify(list))
      for (const { peerId } of readers.filter((one) => told.get(one.peerId) !== digest)) {
        stopped.throwIfAborted()
        if (digest === undefined) told.delete(peerId)
        else told.set(peerId, digest)
        // A reader that misses this gets the list when it asks, or when it connects again.
        await callNode(node, peerId, tellOffers, list, { signal: AbortSignal.timeout(CALL_MS) }).catch(
          (error: unknown) =>
            node.log
              .forComponent('kairos:shares')
              .debug('a cell was not told of its shares', { cell, reason: messageOf(error) }),
        )
      }
    }
  }
  let [task, isDue] = [undefined as Task | undefined, false]
  const begin = (signal: AbortSignal): Promise<void> => ((isDue = false), run(signal))
  function plan(): void {
    if (isDue || listReaders().length === 0) return
    isDue = true
    if (task !== undefined) return task.wake(GATHER_MS)
    task = new Task({ name: 'tell of shares', everyMs: RETRY_MS, isNeeded: () => false, run: begin }, node.scheduler)
    task.start(GATHER_MS)
  }
  const onDisconnected = ({ peerId }: { peerId: string }): void => void told.delete(peerId)
  const unsubscribe = cellState!.subscribe((keys) => keys.some((key) => CHANGING.test(key)) && plan(), plan)
  network.events.on('connected', plan)
  network.events.on('disconnected', onDisconnected)
  plan()
  return async () => {
    unsubscribe()
    network.events.off('connected', plan)
    network.events.off('disconnected', onDisconnected)
    await task?.stop()
  }
}
