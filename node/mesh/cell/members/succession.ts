import {
  generationOf,
  isLeftBehind,
  memberOf,
  type Generation,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { peerIdFromKey } from '../../../../protocols/admission/index.ts'
import type { Successor } from '../recovery/superseded.ts'

/** The key under which the generation appears in the `heads` of a node's status. */
const HEAD = 'generation'
const ANNOUNCEMENT = /^([1-9]\d{0,8}):(\d{1,15}):([0-9a-f]{32})$/

type Heads = Readonly<Record<string, string>>

/** What the chain records of each cell. */
export interface RecordedCell {
  readonly cell: string
  readonly members: readonly Uint8Array[]
  readonly generation?: number | undefined
}

/** What a node's status says of its generation, as `NUMBER:TIME:ID`; nothing in generation 0. */
export function generationHeads(tree: Tree): Record<string, string> {
  const generation = generationOf(tree)
  return generation === undefined ? {} : { [HEAD]: rankOf(generation).join(':') }
}

/** @returns the number of the generation that a peer announces, if that is later than the one of this state */
export function laterGenerationIn(heads: Heads | undefined, tree: Tree): number | undefined {
  const [, number, time, id = ''] = ANNOUNCEMENT.exec(heads?.[HEAD] ?? '') ?? []
  if (number === undefined) return undefined
  const own = generationOf(tree)
  const [ownNumber, ownTime, ownId] = own === undefined ? [0, 0, ''] : rankOf(own)
  const order = Number(number) - ownNumber || Number(time) - ownTime || Number(id > ownId)
  return order > 0 ? Number(number) : undefined
}

function rankOf({ number, time, id }: Generation): [number, number, string] {
  return [number, time, Buffer.from(id).toString('hex')]
}

/** What a member knows when it decides whether its generation has ended. */
export interface Evidence {
  readonly cell: string
  readonly tree: Tree
  readonly operators: readonly RecordedCell[]
  /** Full nodes of this cell that are connected and not revoked. */
  readonly peers: readonly { readonly name: string; readonly heads: Heads | undefined }[]
}

/**
 * Decides whether a member must stop (adr/0002-a-new-generation.md). Where there are other operators only the chain is
 * believed, so that one stolen node cannot stop its cell.
 */
export function successorOf({ cell, tree, operators, peers }: Evidence): Successor | undefined {
  const own = generationOf(tree)?.number ?? 0
  const { generation: number = 0, members = [] } = operators.find((operator) => operator.cell === cell) ?? {}
  if (number > own) return { number, source: 'the chain' }
  if (operators.some((operator) => operator.cell !== cell)) {
    // Two survivors each started a generation with this number, and the operators accepted the other one.
    const named = members.map(peerIdFromKey)
    const isRival =
      number > 0 &&
      number === own &&
      named.some((peerId) => isLeftBehind(tree, peerId)) &&
      !named.some((peerId) => hasJoined(tree, peerId))
    return isRival ? { number, source: 'the chain' } : undefined
  }
  for (const { name, heads } of peers) {
    const announced = laterGenerationIn(heads, tree)
    if (announced !== undefined) return { number: announced, source: name }
  }
  return undefined
}

/** Whether the node is a member of this state's generation. */
function hasJoined(tree: Tree, peerId: string): boolean {
  return (memberOf(tree, peerId)?.status ?? 'removed') !== 'removed'
}
