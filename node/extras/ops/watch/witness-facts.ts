import { cidText } from '../../../../consensus/light/text.ts'
import { command, onNodes, phrase, suggest } from '../../../../protocols/shared/advice.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import { someOf } from '../../../base/cli/text.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { hasLeftMesh } from '../../../mesh/membership/index.ts'
import { journal, type WitnessRow } from '../../../records/journal/index.ts'
import { slug } from './tracker.ts'
import type { Condition } from './types.ts'

/** A node leaves its rewritten journal as soon as it is told, so the alert outlasts that by this time. */
const LEFT_MS = 86_400_000
/** Light nodes and sleepers come and go, so they count as unheard only after this time. */
const AWAY_MS = 86_400_000
const OF_WITNESS = { severity: 'critical', scope: 'node' } as const

/** What a witness knows about the others. It belongs to no cell, so it sends all of this itself. */
export async function witnessFacts(node: NodeContext): Promise<Condition[]> {
  const followed = node.use(journal).listFollowed()
  return [
    ...findRewritten(node, followed),
    ...(await findConflict(node)),
    ...findHalt(node),
    ...findUnheard(node, followed),
  ]
}

function findRewritten({ clock }: NodeContext, followed: readonly WitnessRow[]): Condition[] {
  return followed
    .filter(({ state, contradicted = '' }) => state === 'rewritten' || clock.now() - Date.parse(contradicted) < LEFT_MS)
    .map(({ name, size }) => ({
      ...OF_WITNESS,
      id: `rewritten/${slug(name)}`,
      text: `${name} signed a journal that contradicts what it had signed before, of which this witness has ${size} entries; it was rewritten, damaged, or restored from an older copy`,
      action: suggest`ask its operator whether the node was restored, in which case the alert ends after a day; ${command('witness ls', ['--json'])} shows the evidence`,
      forMs: 0,
    }))
}

/** Compares the newest epoch that each full node announces with this node's epoch of the same height. */
async function findConflict({ chain, network, membership }: NodeContext): Promise<Condition[]> {
  const others: string[] = []
  const own = new Map([[chain.state.height, chain.head as Uint8Array | undefined]])
  for (const peer of network.libp2p.getPeers()) {
    const member = membership.member(peer)
    const [, digits, cid] = /^(\d{1,15}):(\w+)$/.exec(network.status(peer.toString())?.heads['mesh'] ?? '') ?? []
    const height = Number(digits)
    if (member?.role !== 'full' || !(height > 0 && height <= chain.state.height)) continue
    if (!own.has(height)) own.set(height, await chain.cidAt(height))
    const known = own.get(height)
    if (known !== undefined && cidText(known) !== cid) others.push(`${member.name} at epoch ${height}`)
  }
  if (others.length === 0) return []
  const text = `these nodes announce another epoch than the one that this witness has verified: ${someOf(others)}`
  const action = suggest`compare ${command('chain status')} here and there`
  return [{ ...OF_WITNESS, id: 'conflicting-epochs', text, action }]
}

function findHalt({ chain }: NodeContext): Condition[] {
  if (!chain.contact.isCutOff) return []
  const text = `the chain gives no sign of life after epoch ${chain.state.height}: it has halted, or this witness is cut off`
  const action = suggest`run ${command('doctor', [], { on: 'cells' })} on a validator, and ${command('peers')} here`
  return [{ ...OF_WITNESS, id: 'chain-halted', text, action }]
}

function findUnheard(node: NodeContext, followed: readonly WitnessRow[]): Condition[] {
  const { chain, network, membership, clock } = node
  const connected = new Set(network.libp2p.getPeers().map(String))
  const voters = new Set(chain.state.operators.flatMap(({ members }) => members.map(peerIdOf)))
  // The rows of one node are in the order in which it began its journals.
  return [...new Map(followed.map((row) => [row.peerId, row])).values()].flatMap((row): Condition[] => {
    const { peerId, name, checked, isRevoked } = row
    if (isRevoked || connected.has(peerId)) return []
    const { role, cell } = membership.recall(peerId) ?? {}
    if (cell !== undefined && hasLeftMesh(node, cell)) return []
    const isAlwaysOn = voters.has(peerId) || (!network.isLarge && (role === 'relay' || role === 'witness'))
    if (!isAlwaysOn && clock.now() - Date.parse(checked) < AWAY_MS) return []
    const text = `this witness no longer hears ${name}, whose journal it last checked at ${checked}`
    const action = phrase(`start ${name}, or have its cell remove it`, command('run', [], onNodes(name)))
    return [{ id: `unheard/${slug(name)}`, text, action, severity: 'warning', scope: 'node', causes: ['chain-halted'] }]
  })
}
