// `kairos member rename`, and how a new name reaches the nodes that do not have the cell's state.
import { peerIdFromString } from '@libp2p/peer-id'
import { z } from 'zod'
import {
  generationOf,
  MAX_RENAMED,
  namesVersion,
  newNames,
  peerIdSchema,
  requestOf,
  roster,
  rosterRename,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { nameSchema } from '../../../../protocols/admission/names.ts'
import { query } from '../../../../protocols/query/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import type { PeerStatus } from '../../../../protocols/status/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { folded } from '../free-name.ts'
import type { NamesVersion } from './member-names.ts'
import { peerIdNamed } from '../named-peer.ts'
import type { RenameDocument } from '../routes.ts'

const FETCH_TIMEOUT_MS = 20_000
const row = z.object({ peerId: peerIdSchema, name: nameSchema })

/** @throws {CodedError} E_NOT_IN_ROLE, E_MEMBER_UNKNOWN, E_NAME_TAKEN, E_NO_QUORUM, E_OUTCOME_UNKNOWN */
export async function rename(node: NodeContext, member: string, name: string): Promise<RenameDocument> {
  const { cellState, membership } = node
  const own = membership.verifier.roster
  if (cellState === undefined || own === undefined)
    throw new CodedError('E_NOT_IN_ROLE', `a ${membership.self.role} node cannot rename a member`, {
      hint: 'run the command on a full node of the member’s cell',
    })
  await cellState.read()
  const entries = [...roster(cellState.tree, own.origin)].filter(({ status }) => status !== 'revoked')
  const peerId = peerIdNamed(entries, member)
  if (peerId === undefined) throw notOfCell(node, member)
  const holders = [...entries, ...membership.members()]
  if (holders.some((one) => one.peerId !== peerId && folded(one.name) === folded(name))) throw taken(name)
  const before = own.entry(peerId)!.name
  if (before === name) return { peerId, name, before }
  await own.start()
  await cellState.submit(requestOf(rosterRename, { peerId, name, folded: folded(name) })).catch((error: unknown) => {
    throw codeOf(error) === 'E_NAME_TAKEN' ? taken(name) : error
  })
  return { peerId, name, before }
}

function notOfCell({ membership }: NodeContext, member: string): CodedError {
  const { cell } = membership.member(peerIdNamed(membership.members(), member) ?? '') ?? membership.self
  const isOther = cell !== membership.self.cell
  return new CodedError('E_MEMBER_UNKNOWN', `${member} is not a node of the cell ${membership.self.cell}`, {
    hint: isOther
      ? `run the command on a full node of the cell ${cell}`
      : `${kairos('members')} and ${kairos('peers')} list the nodes`,
  })
}

function taken(name: string): CodedError {
  return new CodedError('E_NAME_TAKEN', `another node is already called ${name}`, {
    hint: 'choose another name, or first rename or remove that node',
  })
}

/** Keeps `membership.names` up to date. @returns a function that ends this */
export async function followNames(node: NodeContext): Promise<() => void> {
  const { membership, network, cellState } = node
  const { names, self } = membership
  await names.load()
  const readState = (): void => {
    const [version, known] = [versionIn(cellState!.tree), names.versionOf(self.cell)]
    if (cellState!.applied === 0 || (known === undefined ? version[1] === 0 : known.join() === version.join())) return
    // The names are read from the state again at the next start.
    names.set(self.cell, version, newNames(cellState!.tree)).catch(() => undefined)
    network.refreshStatus()
  }
  const fetching = new Set<string>()
  const onStatus = ({ peerId, status: { role, cell, heads } }: { peerId: string; status: PeerStatus }): void => {
    if (role !== 'full' || (cell === self.cell && cellState !== undefined) || fetching.has(cell)) return
    const version = announced(heads, names.versionOf(cell))
    if (version === undefined || !membership.verifier.signersOf(cell).includes(peerId)) return
    fetching.add(cell)
    void fetchNames(node, peerId)
      .then((found) => names.set(cell, version, found))
      .then(
        () => true,
        () => false,
      )
      .then((isStored) => {
        fetching.delete(cell)
        // After a failure the next status tries again. After a success, a later one may have come meanwhile.
        if (isStored) readStatuses()
      })
  }
  const readStatuses = (): void => {
    for (const peerId of network.libp2p.getPeers().map(String)) {
      const status = network.status(peerId)
      if (status !== undefined) onStatus({ peerId, status })
    }
  }
  network.events.on('status', onStatus)
  readStatuses()
  const end = cellState?.subscribe((keys) => keys.some((key) => key.startsWith('meta/')) && readState(), readState)
  if (cellState !== undefined) readState()
  return () => {
    network.events.off('status', onStatus)
    end?.()
  }
}

function versionIn(tree: Tree): NamesVersion {
  return [generationOf(tree)?.number ?? 0, namesVersion(tree)]
}

/** @returns the version that the status announces, if it is later than the known one */
function announced(heads: PeerStatus['heads'], known: NamesVersion | undefined): NamesVersion | undefined {
  // A cell that was restored from before its first renaming announces only its generation.
  const text = heads['names'] ?? (known && `${heads['generation']?.split(':')[0]}:0`)
  const [, generation, index] = (/^(\d{1,15}):(\d{1,15})$/.exec(text ?? '') ?? []).map(Number)
  if (generation === undefined || index === undefined) return undefined
  return known === undefined || (generation - known[0] || index - known[1]) > 0 ? [generation, index] : undefined
}

async function fetchNames({ network }: NodeContext, signer: string): Promise<[string, string][]> {
  const found: [string, string][] = []
  const question = { what: 'roster', params: { renamed: 'true' } }
  const signal = AbortSignal.timeout(FETCH_TIMEOUT_MS)
  for await (const one of query(network.libp2p, peerIdFromString(signer), question, { signal })) {
    const { peerId, name } = row.parse(one)
    if (found.push([peerId, name]) === MAX_RENAMED) break
  }
  return found
}
