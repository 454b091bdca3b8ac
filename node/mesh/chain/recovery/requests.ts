// A cell that needs the other operators for a recovery says so in its status. A few words stand for what it asks. Its owner
// tells them to the others in person, because a thief with one of its keys could ask too.
import { pbkdf2Sync } from 'node:crypto'
import { changesMembers } from '../../../../consensus/cell-state/index.ts'
import { isOpen } from '../../../../consensus/chain/governance.ts'
import { decidesAlone, withWeight } from '../../../../consensus/chain/sites.ts'
import type { MeshState, Motion } from '../../../../consensus/chain/types.ts'
import { includesKey } from '../../../../consensus/chain/validators.ts'
import { command, RECOVER, suggest } from '../../../../protocols/shared/advice.ts'
import { someOf } from '../../../base/cli/text.ts'
import { awaitingOthers, awaitingYou, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { idOf } from '../motions/rows.ts'
import { changeToAccept } from './own-cell.ts'
import { REQUEST_WORDS } from './request-words.ts'

const HEAD = 'asks'
/** Five words have 55 bits, and these rounds add ten bits to the search for other terms with the same words. */
const WORDS = 5
const ROUNDS = 1024

/** What a cell asks: to go on with other members, to go on without some operators, or only to end a halt. */
export interface RequestTerms {
  cell: string
  without?: readonly string[] | undefined
  generation?: number | undefined
  members?: readonly string[] | undefined
}

export interface HeardRequest {
  peerId: string
  cell: string
  words: string
  hasNewMembers: boolean
}

export async function wordsOf(
  meshId: string,
  { cell, without = [], generation, members = [] }: RequestTerms,
): Promise<string> {
  const { wordlist } = await import('@scure/bip39/wordlists/english.js')
  const digest = pbkdf2Sync(JSON.stringify([cell, without, generation, members]), meshId, ROUNDS, 2 * WORDS, 'sha256')
  return Array.from({ length: WORDS }, (_, at) => wordlist[digest.readUInt16BE(2 * at) % wordlist.length]).join('-')
}

/** A cell that has only approved another one's request asks for nothing itself. */
function findOwnTerms({ cellState, chain, membership: { self } }: NodeContext): RequestTerms | undefined {
  if (cellState === undefined || decidesAlone(chain.state, self.cell)) return undefined
  const [change, asked] = [changeToAccept(self.cell, cellState.tree, chain.state), chain.recovery.request]
  if (change === undefined && asked?.accept.length !== 0) return undefined
  return { ...change, cell: self.cell, without: asked?.without }
}

/** Keeps this node's request in its status. @returns a function that looks again, and one that stops this */
export function announceRequests(node: NodeContext): { look: () => Promise<void>; stop: () => void } {
  const { network, chain, cellState, membership } = node
  let told: string | undefined
  async function look(): Promise<void> {
    const terms = findOwnTerms(node)
    const key = terms && JSON.stringify(terms)
    if (key === told) return
    told = key
    const head =
      terms && `${terms.members === undefined ? 'chain' : 'members'}:${await wordsOf(membership.meshId, terms)}`
    if (key !== told) return
    if (head === undefined) network.ownHeads.delete(HEAD)
    else network.ownHeads.set(HEAD, head)
    network.refreshStatus()
  }
  const onChange = (keys: readonly string[]): void => void (keys.some(changesMembers) && look())
  const ends = [chain.onFinal(() => void look()), cellState?.subscribe(onChange, () => void look())]
  void look()
  return { look, stop: () => ends.forEach((end) => end?.()) }
}

export function findOwnWords({ network }: NodeContext): string | undefined {
  return network.ownHeads.get(HEAD)?.split(':')[1]
}

/** The requests in the status of the connected full nodes of other operators. They prove nothing. */
export function listRequests({ network, membership, chain }: NodeContext): HeardRequest[] {
  return network.libp2p.getPeers().flatMap((peer) => {
    const peerId = peer.toString()
    const [kind, words = ''] = network.status(peerId)?.heads[HEAD]?.split(':') ?? []
    const member = REQUEST_WORDS.test(words) ? membership.member(peerId) : undefined
    if (member?.role !== 'full' || member.cell === membership.self.cell) return []
    if (!chain.state.operators.some(({ cell }) => cell === member.cell)) return []
    return { peerId, cell: member.cell, words, hasNewMembers: kind === 'members' }
  })
}

/** Whether this motion is open, and would accept new members of the cell. */
function isOpenFor(cell: string, motion: Motion, { height }: MeshState): boolean {
  const { change } = motion
  const isAboutMembers = change.type === 'cell-generation' || change.type === 'cell-members'
  return isAboutMembers && change.cell === cell && isOpen(motion, height + 1)
}

function isAnswered(
  { chain }: NodeContext,
  { cell, hasNewMembers }: HeardRequest,
  all: readonly HeardRequest[],
): boolean {
  if (!hasNewMembers) return chain.recovery.request !== undefined
  if (all.some((one) => one.cell === cell && chain.recovery.accepts(one.peerId))) return true
  // A motion helps only while the chain runs.
  return chain.state.motions.some((motion) => {
    const isRunning = isOpenFor(cell, motion, chain.state) && chain.summary().problem === null
    return isRunning && !chain.motion(idOf(motion)).isAwaitedHere
  })
}

/** The requests that this operator has not answered yet. */
export function listWaitingForApproval(node: NodeContext): Finding[] {
  const { self } = node.membership
  const hasVote = withWeight(node.chain.state.operators).some(({ cell }) => cell === self.cell)
  const all = self.role === 'full' && hasVote ? listRequests(node) : []
  const open = new Map(all.filter((one) => !isAnswered(node, one, all)).map((one) => [`${one.cell} ${one.words}`, one]))
  return [...open.values()].map(({ cell, words, hasNewMembers }) =>
    awaitingYou(
      { kind: 'request', name: cell },
      `${cell} asks you to ${hasNewMembers ? 'accept its restored cell' : 'recover the halted chain with it'}, with the words ${words}`,
      suggest`ask the owner of ${cell} in person or by phone, and if they tell you the same words, run ${command('recover', ['--accept', words], { if: 'genuine' })}`,
    ),
  )
}

export function listWaitingRequests(node: NodeContext): Finding[] {
  const [{ self }, voters] = [node.membership, withWeight(node.chain.state.operators)]
  const findings = listWaitingForApproval(node)
  const words = findOwnWords(node)
  if (words === undefined) return findings
  const { state, recovery } = node.chain
  // Votes help only while the chain runs.
  const motion = recovery.request ? undefined : state.motions.find((one) => isOpenFor(self.cell, one, state))
  const others = voters.filter(
    ({ cell, members }) =>
      cell !== self.cell &&
      !recovery.request?.without.includes(cell) &&
      !members.some((key) => includesKey(motion?.yes ?? [], key)),
  )
  const message = `this cell waits for ${others.length > 0 ? someOf(others.map(({ name }) => name)) : 'its own validators'} to approve its recovery`
  const remedy = suggest`tell them the words ${words}, which their status shows too${recovery.request ? '' : suggest`, and run ${RECOVER} here`}`
  return [...findings, awaitingOthers('recovery', message, remedy)]
}
