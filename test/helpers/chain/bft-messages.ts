// Encodes the messages of `wasm/bft/messages.ts`. A node only decodes them, because its engine writes them.
import { HIGH, MAX_ROUND } from '../../../wasm/bft/fields.ts'
import { CAUSES, isPolRound, KINDS } from '../../../wasm/bft/messages.ts'
import {
  type BftMessage,
  KEY_BYTES,
  MAX_EXTENSION_BYTES,
  MAX_VALIDATORS,
  type PolkaCertificate,
  type Proposal,
  type RoundCertificate,
  type SignedExtension,
  SIGNATURE_BYTES,
  VALUE_BYTES,
  type Vote,
  type VoteKind,
} from '../../../wasm/bft/types.ts'

/** The size of the longest message without an extension, which is a round certificate. */
const FIXED_BYTES = 16 + MAX_VALIDATORS * (2 + VALUE_BYTES + KEY_BYTES + SIGNATURE_BYTES)

/** Fields of a message, big-endian, as `crates/bft/src/message.rs` reads them. */
class FieldWriter {
  readonly #bytes: Uint8Array<ArrayBuffer>
  readonly #view: DataView
  #at = 0

  constructor(capacity: number) {
    this.#bytes = new Uint8Array(capacity)
    this.#view = new DataView(this.#bytes.buffer)
  }

  byte(value: number): this {
    this.#view.setUint8(this.#at++, value)
    return this
  }

  u32(value: number): this {
    this.#view.setUint32(this.#at, value)
    this.#at += 4
    return this
  }

  /** @throws {RangeError} for what is no height or round */
  place({ height, round }: { readonly height: number; readonly round: number }): this {
    if (!Number.isSafeInteger(height) || height < 0) throw new RangeError(`${height} is no height`)
    if (!Number.isInteger(round) || round < 0 || round >= MAX_ROUND) throw new RangeError(`${round} is no round`)
    return this.u32(Math.floor(height / HIGH))
      .u32(height % HIGH)
      .u32(round)
  }

  /** @throws {RangeError} if the value has another length */
  raw(value: Uint8Array, length: number): this {
    if (value.length !== length) throw new RangeError(`${value.length} bytes where ${length} must be`)
    this.#bytes.set(value, this.#at)
    this.#at += length
    return this
  }

  end(): Uint8Array {
    return this.#bytes.slice(0, this.#at)
  }
}

/** @throws {RangeError} for fields that are out of range */
export function encodeMessage(message: BftMessage): Uint8Array {
  const extension = message.type === 'vote' ? (message.extension?.bytes.length ?? 0) : 0
  const writer = new FieldWriter(FIXED_BYTES + extension)
  switch (message.type) {
    case 'vote':
      writeVote(writer, message)
      break
    case 'proposal':
      writeProposal(writer, message)
      break
    case 'polka':
      writePolka(writer, message)
      break
    case 'round':
      writeRound(writer, message)
  }
  return writer.end()
}

function writeVote(writer: FieldWriter, vote: Vote): void {
  writer.byte(1)
  writeKind(writer, vote.kind)
  writeValue(writer.place(vote), vote.value)
  writer.raw(vote.validator, KEY_BYTES).raw(vote.signature, SIGNATURE_BYTES)
  writer.byte(Number(vote.extension !== undefined))
  if (vote.extension !== undefined) writeExtension(writer, vote.extension)
}

function writeExtension(writer: FieldWriter, { bytes, signature }: SignedExtension): void {
  if (bytes.length > MAX_EXTENSION_BYTES) throw new RangeError(`an extension of ${bytes.length} bytes`)
  writer.u32(bytes.length).raw(bytes, bytes.length).raw(signature, SIGNATURE_BYTES)
}

function writeProposal(writer: FieldWriter, proposal: Proposal): void {
  const { polRound } = proposal
  writer.byte(2).place(proposal)
  if (!isPolRound(polRound, proposal.round)) throw new RangeError(`${polRound} is no earlier round`)
  writer.u32(polRound >>> 0).raw(proposal.value, VALUE_BYTES)
  writer.raw(proposal.validator, KEY_BYTES).raw(proposal.signature, SIGNATURE_BYTES)
}

function writePolka(writer: FieldWriter, polka: PolkaCertificate): void {
  writer.byte(3).place(polka).raw(polka.value, VALUE_BYTES)
  writeCount(writer, polka.signatures)
  for (const { validator, signature } of polka.signatures) {
    writer.raw(validator, KEY_BYTES).raw(signature, SIGNATURE_BYTES)
  }
}

function writeRound(writer: FieldWriter, certificate: RoundCertificate): void {
  writer
    .byte(4)
    .place(certificate)
    .byte(1 + CAUSES.indexOf(certificate.cause))
  writeCount(writer, certificate.votes)
  for (const { kind, value, validator, signature } of certificate.votes) {
    writeKind(writer, kind)
    writeValue(writer, value)
    writer.raw(validator, KEY_BYTES).raw(signature, SIGNATURE_BYTES)
  }
}

function writeKind(writer: FieldWriter, kind: VoteKind): void {
  writer.byte(1 + KINDS.indexOf(kind))
}

function writeValue(writer: FieldWriter, value: Uint8Array | undefined): void {
  writer.byte(Number(value !== undefined))
  if (value !== undefined) writer.raw(value, VALUE_BYTES)
}

function writeCount(writer: FieldWriter, items: readonly unknown[]): void {
  if (items.length > MAX_VALIDATORS) throw new RangeError(`${items.length} of at most ${MAX_VALIDATORS}`)
  writer.byte(items.length)
}
