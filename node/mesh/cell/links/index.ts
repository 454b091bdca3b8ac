import type { PeerId } from '@libp2p/interface'
import { LINKS_PROTOCOL, serveLinks } from '../../../../protocols/links/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { isFellow } from '../../membership/index.ts'
import type { CellService } from '../types.ts'
import { ticker } from '../../../base/host/task.ts'
import { HandOver } from './hand-over.ts'
import type { LinkMap } from './link-map.ts'
import { LinkSurvey } from './survey.ts'

export { checkLinks, checkTolerance } from './checks.ts'
export type { LinkMap } from './link-map.ts'

const LOOK_EVERY_MS = 2_000

export interface CellLinks {
  start(): Promise<void>
  stop(): Promise<void>
  /** Asks the voters which links they have now. */
  survey(): Promise<LinkMap>
}

/** Tells other members whom this node reaches, and keeps the leadership with a voter that reaches the most. */
export function createCellLinks(node: NodeContext, cell: CellService): CellLinks {
  const { membership, cellState } = node
  const { libp2p } = node.network
  const log = node.log.forComponent('kairos:cell')
  const isOfCell = (peer: PeerId): boolean => isFellow(membership.self, membership.member(peer))
  const survey = new LinkSurvey(libp2p, isOfCell)
  const handOver = new HandOver({ cell, survey, log, isLeader: () => cellState?.isLeader === true })
  const stopped = new AbortController()
  const task = ticker(node, 'check the links of the cell', LOOK_EVERY_MS, (signal) => handOver.look(signal))

  return {
    async start() {
      await serveLinks(libp2p, { mayAsk: isOfCell, links: () => survey.own(), judge: node.judge })
      task.start()
    },
    async stop() {
      stopped.abort()
      void task.stop()
      await libp2p.unhandle(LINKS_PROTOCOL)
    },
    survey: () => survey.take(cell.status.voters, stopped.signal),
  }
}
