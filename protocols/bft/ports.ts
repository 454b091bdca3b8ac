import type { PeerId } from '@libp2p/interface'
import type { Verdict } from '../shared/verdict.ts'

/** A promise pauses the peer's stream until it settles. A rejection is this node's own fault, and is logged. */
export type HandlerResult = Verdict | Promise<Verdict>

export interface ReceivedBlock {
  readonly height: number
  /** The round of the proposal that the block was sent for. It has no meaning for a requested block. */
  readonly round: number
  /** The bytes match this value. Nothing else was checked. */
  readonly value: Uint8Array
  readonly bytes: Uint8Array
}

/** Handles what peers send, and supplies the data for answers. */
export interface BftPorts {
  /** An engine's message, of any height. */
  message(peer: PeerId, height: number, bytes: Uint8Array): HandlerResult
  /** A validator's block for the running height or the next. It is possible that no proposal names it. */
  block(peer: PeerId, block: ReceivedBlock): HandlerResult
  /** Whether the bytes are the block that the value names, header and lists. Never throws */
  matches(block: { readonly value: Uint8Array; readonly bytes: Uint8Array }): boolean
  /** A block that was proposed here, final or not. */
  readBlock(height: number, value: Uint8Array): Promise<Uint8Array | undefined>
  /** A report that this node asked for, by its digest. */
  report(peer: PeerId, epoch: number, envelope: Uint8Array): HandlerResult
  /** An envelope that this node did not ask for. Only a summary of the peer's own cell may come in this way. */
  unasked(peer: PeerId, envelope: Uint8Array): HandlerResult
  /** Returns the reports that this node has, by the sha-256 of their envelopes. */
  readReports(epoch: number, digests: readonly Uint8Array[]): readonly Uint8Array[] | Promise<readonly Uint8Array[]>
  /** Accepted ones are passed on to all peers, once. */
  attestation(peer: PeerId, bytes: Uint8Array): HandlerResult
  /** Accepted ones are passed on to all peers, once. */
  governance(peer: PeerId, bytes: Uint8Array): HandlerResult
  /** A message between members of one cell. The port must check that the peer is a member. */
  attestationShare(peer: PeerId, bytes: Uint8Array): HandlerResult
}
