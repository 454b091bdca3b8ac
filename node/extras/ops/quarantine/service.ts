import { quarantines, requestOf } from '../../../../consensus/cell-state/index.ts'
import { command, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { certifiedName } from '../../../mesh/cell/index.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { serve } from '../../../base/http/serve.ts'
import { peerIdNamed } from '../../../mesh/membership/index.ts'
import { quarantineEnd } from './commands.ts'
import type { QuarantineConfig } from './config.ts'
import type { Flaps } from './feature.ts'
import { releaseMember } from './routes.ts'
import { QuarantineController } from './warden.ts'

const LOOK_EVERY_MS = 1000

export function create(node: NodeContext, config: QuarantineConfig): RunningFeature<Flaps> {
  const cell = node.cellState!
  const warden = new QuarantineController(node, config.half_life_s * 1000)
  const quarantined = (): string[] => quarantines.keys(cell.tree).toArray()
  const gauge = node.metrics.gauge('kairos_cell_quarantined_entries', 'Members of the cell that are in quarantine')
  node.metrics.beforeScrape(() => gauge.set(quarantined().length))
  let known: string[] = []
  const compare = (): void => {
    const [before, after] = [known, quarantined()]
    known = after
    for (const peerId of new Set(before).symmetricDifference(new Set(after))) {
      const isQuarantined = after.includes(peerId)
      // Otherwise the next leader would undo a release.
      if (!isQuarantined) warden.damping.forget(peerId)
      node.events.publish('quarantine', { peerId, name: nameOf(node, peerId), isQuarantined })
    }
  }
  let unsubscribe: (() => void) | undefined
  return {
    provides: { lost: (peerId) => warden.lost(peerId) },
    async start() {
      const prefix = quarantines.keyOf('')
      unsubscribe = cell.subscribe((keys) => void (keys.some((key) => key.startsWith(prefix)) && compare()), compare)
      compare()
    },
    stop: async () => unsubscribe?.(),
    tasks: [{ name: 'quarantine', everyMs: LOOK_EVERY_MS, run: () => warden.look() }],
    handlers: [serve(releaseMember, ({ params }) => release(node, warden, params.peer))],
    warnings: () => quarantined().map((peerId) => quarantineText(node, warden, peerId)),
    checks: () => [
      ...quarantined().map((peerId) => quarantineFinding(node, warden, peerId)),
      ...flappingFindings(node, warden),
    ],
  }
}

async function release(node: NodeContext, warden: QuarantineController, peer: string) {
  const peerId = peerIdNamed(await node.cell!.members(), peer)
  if (peerId === undefined)
    throw new CodedError('E_MEMBER_UNKNOWN', `${peer} is not a member of this cell`, {
      hint: `${kairos('members')} lists them`,
    })
  const wasQuarantined = quarantines.get(node.cellState!.tree, peerId) !== undefined
  if (wasQuarantined) await node.cellState!.submit(requestOf(quarantineEnd, { peerId }))
  warden.damping.forget(peerId)
  return { peerId, name: nameOf(node, peerId), wasQuarantined }
}

function nameOf({ membership, cellState }: NodeContext, peerId: string): string {
  return membership.member(peerId)?.name || certifiedName(cellState!.tree, peerId) || peerId
}

function quarantineText(node: NodeContext, warden: QuarantineController, peerId: string): string {
  const minutes = Math.max(1, Math.ceil(warden.leftMs(peerId) / 60_000))
  return `${nameOf(node, peerId)} is in quarantine because it kept losing contact; it returns within ${minutes} min`
}

function quarantineFinding(node: NodeContext, warden: QuarantineController, peerId: string): Finding {
  const remedy = suggest`check its network, power and log; ${command('member release', [nameOf(node, peerId)], { if: 'chosen' })} ends the quarantine`
  return warning('quarantine', quarantineText(node, warden, peerId), remedy)
}

function flappingFindings(node: NodeContext, warden: QuarantineController): Finding[] {
  const { peerIds, isSuspicious } = warden.flapping()
  const free = peerIds.filter((peerId) => warden.leftMs(peerId) === 0)
  if (free.length === 0) return []
  const message = `this node keeps losing contact with ${free.map((peerId) => nameOf(node, peerId)).join(', ')}`
  const remedy = isSuspicious
    ? 'check the network of this node first, because more than a third of the cell seems to flap'
    : 'check the link; the leader quarantines only what it sees itself, and at most a third of the cell'
  return [warning('quarantine', message, remedy)]
}
