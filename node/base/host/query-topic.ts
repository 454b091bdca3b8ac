import type { PeerId } from '@libp2p/interface'
import type { Member, Role } from '../../../protocols/admission/types.ts'
import { mayRead, PRIVATE } from './audience.ts'
import type { Need } from './member-limit.ts'

/** A value in a peer's answer. It may be missing or have any type; every method then returns `-`. */
export interface PeerValue {
  at(...path: string[]): PeerValue
  /** The value as the peer sent it, or null if it is neither text, a number nor a flag. It is only for comparisons. */
  value(): string | number | boolean | null
  /** A string or a number, made safe for a terminal. */
  text(): string
  number(digits: number): string
  exponential(digits: number): string
  flag(yes: string, no: string): string
  list(): PeerValue[]
}

/**
 * A column of the table that `kairos query` prints, and a field for conditions. The last column may have the width 0.
 * The value is given by a function, or by a path such as `disk.freeBytes`. A path that ends in `Bytes`, `Seconds` or
 * `Percent` is shown and compared in that unit.
 */
export type QueryColumn = readonly [
  title: string,
  width: number,
  value: string | ((row: PeerValue) => string),
  kind?: FieldKind,
]

/**
 * What a field can hold, so that a condition which can never match is refused: a list of all its words, or a kind of value.
 * A unit and the methods `flag`, `number` and `exponential` imply it. `words` is free text in any letter case.
 */
export type FieldKind = readonly string[] | 'number' | 'time' | 'words'

export const YES_OR_NO = ['yes', 'no']
export const MEMBERS: readonly Role[] = ['full', 'light', 'witness', 'relay']
/** The roles that may read what is shared with their cell. */
export const READERS: readonly Role[] = ['full', 'light']

/** A topic of `kairos query`. Its name has up to 32 lower-case letters and hyphens. */
export interface QueryDeclaration {
  /** The parameters of `kairos query` that apply to the topic. */
  params?: readonly ('cid' | 'history' | 'limit' | 'after' | 'from')[]
  columns: readonly QueryColumn[]
  /**
   * The roles of any cell that may ask. Without it, only the full and light nodes of the answering node's cell may. An open
   * topic must name nothing that the cell has not shared with the asker.
   */
  openTo?: readonly Role[]
  /** What a limited member needs to ask for the topic. Without it, they are all refused. */
  need?: Need
  /** Further fields, which the table shows only on request. */
  moreColumns?: readonly QueryColumn[]
  /** By title, what a column shows for a row that has no value there. Conditions and JSON do not see it. */
  shownAs?: Readonly<Record<string, (row: PeerValue) => string | undefined>>
  /**
   * For a topic with pages: the key whose value, given as `after`, continues the answer. Every row has that key, unless
   * it is `next`, which a page that is not the last has in a last row of its own.
   */
  cursor?: string
  /** An answer ends after this many rows, whatever `limit` says. */
  maxRows?: number
  /** For a topic that ends at `maxRows` and has no pages: where the rest is. Its answer must heed `uncapped`. */
  rest?: string
  /** Whom a question to all reaches in a large mesh, for a topic that is asked too often to dial every light node. */
  inLargeMesh?: 'connected' | 'known'
}

export function mayAsk(self: Member, peer: Member | undefined, { openTo = [] }: QueryDeclaration): boolean {
  return mayRead(self, peer, PRIVATE) || (peer !== undefined && openTo.includes(peer.role))
}

/** Whether a question to all goes only to the own cell: other cells would refuse it, or learn a private CID from it. */
export function staysInCell({ openTo, params = [] }: QueryDeclaration): boolean {
  return openTo === undefined || params.includes('cid')
}

export interface QueryAsker {
  /** Undefined when the question comes from this node's own API. */
  peer?: PeerId
  /** The peer is of another cell, a witness, a relay or a limited member, so it must be told no path and no free text. */
  isOutsider?: boolean
  /** Aborts when nobody reads the answer any more. */
  signal: AbortSignal
}

/** Yields JSON rows of at most 64 KiB each. Peers choose `params`, so they must be checked and bounded. */
export type QueryAnswer = (
  params: Readonly<Record<string, string | number | boolean | null | undefined>>,
  asker: QueryAsker,
) => AsyncIterable<unknown>
