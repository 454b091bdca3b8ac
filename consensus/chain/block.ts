import { CodedError, codeOf } from '../../protocols/shared/errors.ts'
import { equalBytes } from '../light/bytes.ts'
import { encodeLists, linksOf, LISTS, partsCodec, readLists, type BlockLists, type BlockParts } from './block-codec.ts'
import { headerCodec, valueOf } from './header-codec.ts'
import type { Recomputed } from './reports.ts'
import { cidOfSet } from './set-codec.ts'
import { TRUSTED } from './signed-bytes.ts'
import { cidOfState } from './state-codec.ts'
import { areThin } from './thin-block.ts'
import { settled, transition } from './transition.ts'
import type { EpochBlock, EpochHeader, MeshState } from './types.ts'
import { chooseHeadline, isSameHeadline } from './headline.ts'
import { isVersion9 } from './sites.ts'

/** A block with the value it is voted for under; its lists are those that the header links to. */
export interface OpenedBlock extends EpochBlock {
  readonly value: Uint8Array
  /** Its precommits and summaries are left out. */
  readonly isThin?: true
}

const KEPT_WHEN_THIN = ['attestations', 'governance', 'evidence'] as const

/**
 * Caches checked blocks by their bytes until they are final, because decoding is half the work of accepting a block.
 */
const checked = new WeakMap<Uint8Array, OpenedBlock>()

/**
 * @param mayBeThin - whether the caller can do without the precommits and summaries (thin-block.ts)
 * @returns the block in these bytes, or an error code if it is too large, is not canonical or has another block's lists
 */
export function openBlock(bytes: Uint8Array, mayBeThin = false): OpenedBlock | string {
  const known = checked.get(bytes)
  if (known !== undefined) return known.isThin && !mayBeThin ? 'E_EPOCH_LINKS' : known
  try {
    const parts = partsCodec.decode(bytes)
    const header = headerCodec.decode(parts.header)
    if (isLinked(header, parts, LISTS)) return readBlock(header, parts)
    const isThin = mayBeThin && areThin(header, parts) && isLinked(header, parts, KEPT_WHEN_THIN)
    return isThin ? { ...readBlock(header, parts), isThin } : 'E_EPOCH_LINKS'
  } catch (error) {
    return unreadable(error)
  }
}

/** Caches the block for `openBlock` until `forgetBlock` is called or the bytes are garbage-collected. */
export function rememberBlock(bytes: Uint8Array, block: OpenedBlock): void {
  checked.set(bytes, block)
}

/** Drops the cached data, so that keeping a final epoch's bytes or block does not keep that data alive. */
export function forgetBlock(bytes: Uint8Array, block: OpenedBlock): void {
  checked.delete(bytes)
  states.delete(block)
}

/** @param parts - whose lists are those that the header links to. @throws {CodedError} E_FRAME_… */
function readBlock(header: EpochHeader, parts: BlockParts): OpenedBlock {
  return { header, ...readLists(parts), value: valueOf(parts.header) }
}

/** @returns the code for a block whose decoding threw this */
export function unreadable(error: unknown): string {
  return codeOf(error) === 'E_FRAME_TOO_LARGE' ? 'E_EPOCH_TOO_LARGE' : 'E_EPOCH_MALFORMED'
}

/** @returns whether these are the lists that the header links to */
function isLinked(header: EpochHeader, parts: BlockParts, names: readonly (typeof LISTS)[number][]): boolean {
  const links = linksOf(parts)
  return names.every((name) => equalBytes(links[name], header[name]))
}

/** Builds a block from the fields that its builder chooses. All other fields follow from the state. */
export function sealBlock(
  state: MeshState,
  own: Pick<EpochHeader, 'round' | 'time' | 'proposer' | 'clocks'> & Recomputed,
  lists: BlockLists,
): { bytes: Uint8Array; block: OpenedBlock } {
  const parts = encodeLists(lists)
  const header: EpochHeader = { ...own, ...expected(state), ...linksOf(parts) }
  const encoded = headerCodec.encode(header)
  const bytes = partsCodec.encode({ header: encoded, ...parts })
  return { bytes, block: { header, ...lists, value: valueOf(encoded) } }
}

/** The fields of the next header that follow from the state before it. */
export function expected(state: MeshState) {
  const { recovery } = state
  return {
    ...(recovery === undefined ? {} : { recovery: { height: recovery.height, after: recovery.after } }),
    ...(isVersion9(state.policy) && { headline: chooseHeadline(state) }),
    v: 1,
    mesh: state.mesh,
    height: state.height + 1,
    previous: state.head,
    validators: cidOfSet(state.validators),
    nextValidators: cidOfSet(state.nextValidators),
    state: cidOfState(state),
  } as const
}

/** @returns a code when the header does not follow on the state; says nothing about its proposer, time or numbers */
export function checkChain(state: MeshState, header: EpochHeader): string | undefined {
  const due = expected(state)
  if (!equalBytes(header.mesh, due.mesh)) return 'E_EPOCH_MESH'
  if (header.height !== due.height) return 'E_EPOCH_HEIGHT'
  if (!equalBytes(header.previous, due.previous)) return 'E_EPOCH_PREVIOUS'
  if (header.recovery?.height !== due.recovery?.height || header.recovery?.after !== due.recovery?.after)
    return 'E_EPOCH_PREVIOUS'
  if (!equalBytes(header.validators, due.validators)) return 'E_EPOCH_VALIDATORS'
  if (!equalBytes(header.nextValidators, due.nextValidators)) return 'E_EPOCH_NEXT_VALIDATORS'
  if (!equalBytes(header.state, due.state)) return 'E_EPOCH_STATE'
  return isSameHeadline(header.headline, due.headline) ? undefined : 'E_EPOCH_DECISION'
}

/**
 * The state after a block that has been checked or that a certificate stands for.
 *
 * @throws {CodedError} when the block is not valid on this state
 */
export function applyBlock(state: MeshState, block: OpenedBlock): MeshState {
  const after = stateAfter(state, block)
  if (typeof after === 'string') throw new CodedError(after, `epoch ${block.header.height} cannot be applied`)
  return after
}

/** Checking and committing an epoch share one state object, so that it is encoded and hashed once. */
const states = new WeakMap<OpenedBlock, { readonly before: MeshState; readonly after: MeshState }>()

/** As `applyBlock`. @returns the code of the rule that the block breaks where it is not valid on this state */
export function stateAfter(state: MeshState, block: OpenedBlock): MeshState | string {
  const known = states.get(block)
  if (known?.before === state) return known.after
  const draft = transition(state, block, TRUSTED)
  if (typeof draft === 'string') return draft
  const after = settled(draft, { ...block.header, value: block.value })
  states.set(block, { before: state, after })
  return after
}
