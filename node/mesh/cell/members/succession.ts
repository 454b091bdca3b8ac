import { decidesAlone } from '../../../../consensus/chain/sites.ts'
import { generationOf, isLeftBehind, memberOf, type Tree } from '../../../../consensus/cell-state/index.ts'
import { peerIdFromKey } from '../../../../protocols/admission/index.ts'
import type { Successor } from '../recovery/superseded.ts'

/** The key under which the generation appears in the `heads` of a node's status. */
const HEAD = 'generation'
const ANNOUNCEMENT = /^([1-9]\d{0,8}):\d{1,15}:([0-9a-f]{32})$/
/** A node with a state says here whether it has a leader. */
const LED = 'led'
const FIRST = 'first'

type Heads = Readonly<Record<string, string>>

/** What the chain records of each cell. */
export interface RecordedCell {
  readonly cell: string
  readonly members: readonly Uint8Array[]
  readonly weight: number
  readonly generation?: number | undefined
}

/** Another generation of this node's cell, as a peer announces it. */
export interface Rival {
  readonly id: string
  readonly number: number
  /** Whether its number is higher. That says who may have recovered whose cell, and not who has the work. */
  readonly isLater: boolean
  readonly hasLeader: boolean
}

/** What a node's status says of its generation. Nobody reads the time, but the format requires it. */
export function generationHeads(tree: Tree, hasLeader: boolean): Record<string, string> {
  const { number, time } = generationOf(tree) ?? {}
  return { ...(number && { [HEAD]: `${number}:${time}:${identifyGeneration(tree)}` }), [LED]: hasLeader ? '1' : '0' }
}

export function identifyGeneration(tree: Tree): string {
  return Buffer.from(generationOf(tree)?.id ?? []).toString('hex') || FIRST
}

/** @returns the id of the generation that a peer announces; that of the first one also for a peer without a state */
export function readGenerationId(heads: Heads): string {
  return ANNOUNCEMENT.exec(heads[HEAD] ?? '')?.[2] ?? FIRST
}

/** A peer without a state belongs to no generation, and does not say whether it has a leader. */
export function readRival(heads: Heads | undefined, tree: Tree): Rival | undefined {
  if (heads?.[LED] === undefined) return undefined
  const [id, number] = [readGenerationId(heads), Number(ANNOUNCEMENT.exec(heads[HEAD] ?? '')?.[1] ?? 0)]
  const own = generationOf(tree)?.number ?? 0
  if (id === identifyGeneration(tree)) return undefined
  return { id, number, isLater: number > own, hasLeader: heads[LED] !== '0' }
}

/** What a member knows when it decides whether its generation has ended. */
export interface Evidence {
  readonly cell: string
  readonly tree: Tree
  readonly operators: readonly RecordedCell[]
  readonly isLeader: boolean
}

/** Decides whether a member must stop (adr/0002-a-new-generation.md). Only the chain can say so, and never a peer. */
export function successorOf({ cell, tree, operators, isLeader }: Evidence): Successor | undefined {
  const own = generationOf(tree)?.number ?? 0
  const { generation: number = 0, members = [] } = operators.find((operator) => operator.cell === cell) ?? {}
  if (number > own) return { number, source: 'the chain' }
  if (number === 0 || number < own || decidesAlone({ operators }, cell)) return undefined
  // The operators may have accepted another generation with this number. Only a leader knows all members of its own.
  const named = members.map(peerIdFromKey)
  const isForeign = (peerId: string): boolean => {
    const member = memberOf(tree, peerId)
    return member === undefined ? isLeader : isLeftBehind(tree, peerId)
  }
  return named.some(isForeign) && !named.some((one) => hasJoined(tree, one))
    ? { number, source: 'the chain' }
    : undefined
}

/** Whether the node is a member of this state's generation. */
function hasJoined(tree: Tree, peerId: string): boolean {
  return (memberOf(tree, peerId)?.status ?? 'removed') !== 'removed'
}
