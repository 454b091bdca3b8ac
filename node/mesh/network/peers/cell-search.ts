// A node that was away may know none of its cell's present full nodes. Light nodes do not serve the DHT, so it asks its peers.
import type { PeerId } from '@libp2p/interface'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { backoffMs } from '../../../../protocols/shared/backoff.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { QueryAnswer } from '../../../base/host/query-topic.ts'
import { Task } from '../../../base/host/task.ts'
import { DIAL_TIMEOUT_MS } from '../limits.ts'
import { askForMembers, noteAddresses, type Introduction } from './introductions.ts'

const FIRST_PAUSE_MS = 3000
const LONGEST_PAUSE_MS = 120_000
const MAX_ROWS = 256
/** A peer can name any address, so one answer causes only this many dials. */
const MAX_DIALLED = 4

/** Names the full nodes of the asker's cell, those that are connected first. */
export function answerFullNodes({ network, membership }: NodeContext): QueryAnswer {
  return async function* (_, { peer }) {
    const { cell } = (peer && membership.member(peer)) ?? membership.self
    const known = await network.peers({ cell, role: 'full' })
    for (const { peerId, name, role, addresses } of known.sort((a, b) => Number(b.connected) - Number(a.connected)))
      yield { peerId, name, role, cell, addresses }
  }
}

/** Asks one peer after the other while this node has peers, but no full node of its cell among them. */
export function createCellSearch({ network, membership, scheduler }: NodeContext): {
  start(): Promise<void>
  stop(): Promise<void>
} {
  const [{ libp2p }, { cell }] = [network, membership.self]
  const isWanted = (member: Pick<Introduction, 'cell' | 'role'> | undefined): boolean =>
    member?.cell === cell && member.role === 'full'
  const isNeeded = (): boolean =>
    libp2p.getPeers().length > 0 && !libp2p.getPeers().some((peer) => isWanted(membership.member(peer)))
  let rounds = 0

  async function ask(peer: PeerId, signal: AbortSignal): Promise<void> {
    const request = { what: 'full-nodes', params: { cell } }
    const named = await askForMembers(libp2p, peer, request, { most: MAX_ROWS, signal })
    const dial = (member: Introduction) =>
      noteAddresses(libp2p, member).then(() => network.connect(member.peerId, signal))
    await Promise.any(named.filter(isWanted).slice(0, MAX_DIALLED).map(dial))
  }

  async function run(stopped: AbortSignal): Promise<void> {
    if (!isNeeded()) return
    const [peers, signal] = [libp2p.getPeers(), anySignal([stopped, AbortSignal.timeout(DIAL_TIMEOUT_MS)])]
    // The cell may be off, and other findings report that.
    await ask(peers[rounds++ % peers.length]!, signal).catch(() => undefined)
  }

  const task = new Task(
    {
      name: 'find the cell',
      get everyMs() {
        return backoffMs(rounds, FIRST_PAUSE_MS, LONGEST_PAUSE_MS)
      },
      run,
      isNeeded,
    },
    scheduler,
  )
  const resume = (): void => {
    if (isNeeded()) task.resume()
    else rounds = 0
  }
  return {
    async start() {
      libp2p.addEventListener('peer:connect', resume)
      libp2p.addEventListener('peer:disconnect', resume)
      task.start(FIRST_PAUSE_MS)
    },
    async stop() {
      libp2p.removeEventListener('peer:connect', resume)
      libp2p.removeEventListener('peer:disconnect', resume)
      await task.stop()
    },
  }
}
