import { CodedError } from '../../protocols/shared/errors.ts'
import { cidOf } from '../chain/cid.ts'
import { equalBytes } from './bytes.ts'
import { encode, type Data } from './cbor.ts'
import { bytesOf, decodeWithin, fieldsOf, listOf, malformed, tupleOf } from './read.ts'
import { broken, type Target, type ValidatorSet } from './skip.ts'
import { readCertificate, readHeader, readSet } from './wire.ts'

/** The size limit of an exported epoch's file. */
export const MAX_EXPORT_BYTES = 16_777_216
export const MAX_HOPS = 1024
const FILE = { maxBytes: MAX_EXPORT_BYTES, maxItems: 5 * MAX_HOPS + 32 }
const BLOCK = { maxBytes: 1_048_576, maxItems: 8 }
const LISTS = ['precommits', 'reports', 'attestations', 'governance', 'evidence'] as const

/** An epoch on the path, as bytes. */
export interface HopBytes {
  readonly header: Uint8Array
  readonly validators: Uint8Array
  readonly next: Uint8Array
  readonly certificate: Uint8Array
}

/** An exported epoch: all that a stranger needs to verify it (spec.md). */
export interface ExportBytes {
  readonly genesis: Uint8Array
  /** from the first after the genesis or checkpoint to the last before the epoch */
  readonly path: readonly HopBytes[]
  /** the whole block */
  readonly epoch: Uint8Array
  readonly validators: Uint8Array
  readonly certificate: Uint8Array
  /** The mesh's state before the epoch, if it was available. With it, the whole block can be recomputed. */
  readonly state: Uint8Array | null
  /** One report with its Merkle path to a summary of the block. A file with it has version 2. */
  readonly report?: Uint8Array
  /** The state before the first epoch of the path, which has its trusting period. A file with it has version 3. */
  readonly firstState?: Uint8Array
  /** Whether the epoch's header names its reference. Such a file has version 4, whatever else it holds. */
  readonly hasReference?: true
  /** Whether the epoch's header also has an event or a split. Such a file has version 5. */
  readonly hasEvent?: true
  /** Whether the epoch's header has the clocks. Such a file has version 6, whatever else it holds. */
  readonly hasClocks?: true
}

export function encodeExport({
  genesis,
  path,
  epoch,
  validators,
  certificate,
  state,
  report,
  firstState,
  hasReference,
  hasEvent,
  hasClocks,
}: ExportBytes): Uint8Array {
  const hops = path.map((hop) => [hop.header, hop.validators, hop.next, hop.certificate])
  const fields = {
    v: 1,
    genesis,
    path: hops,
    epoch,
    validators,
    certificate,
    state,
    ...(report && { v: 2, report }),
    ...(firstState && { v: 3, firstState }),
    ...(hasReference && { v: hasEvent ? 5 : 4 }),
    ...(hasClocks && { v: 6 }),
  }
  const bytes = encode(new Map<string, Data>(Object.entries(fields)))
  if (path.length <= MAX_HOPS && bytes.length <= MAX_EXPORT_BYTES) return bytes
  throw new CodedError(
    'E_LIGHT_EXPORT_TOO_LARGE',
    `the path to this epoch needs ${path.length} epochs, which is too many for one file`,
    {
      hint: 'export it from a later checkpoint: --from HEIGHT',
    },
  )
}

/** @throws {CodedError} E_LIGHT_FILE */
export function decodeExport(bytes: Uint8Array): ExportBytes {
  const file = decodeWithin('the file', bytes, FILE)
  const hasReport = file instanceof Map && file.has('report')
  const hasFirst = file instanceof Map && file.has('firstState')
  const { v, genesis, path, epoch, validators, certificate, state, report, firstState } = fieldsOf(
    'the file',
    file,
    ...(['v', 'genesis', 'path', 'epoch', 'validators', 'certificate', 'state'] as const),
    ...(hasReport ? (['report'] as const) : []),
    ...(hasFirst ? (['firstState'] as const) : []),
  )
  if (v !== 4 && v !== 5 && v !== 6 && v !== (hasFirst ? 3 : hasReport ? 2 : 1))
    throw malformed('the file is of a later version than this program reads')
  return {
    genesis: bytesOf('the genesis', genesis),
    path: listOf('the path', path, MAX_HOPS).map(hopOf),
    epoch: bytesOf('the epoch', epoch),
    validators: bytesOf('the validators', validators),
    certificate: bytesOf('the certificate', certificate),
    state: state === null ? null : bytesOf('the state', state),
    ...(hasReport && { report: bytesOf('the report', report) }),
    ...(hasFirst && { firstState: bytesOf('the first state', firstState) }),
    ...(v === 4 && { hasReference: true }),
    ...(v === 5 && { hasReference: true, hasEvent: true }),
    ...(v === 6 && { hasClocks: true }),
  }
}

function hopOf(value: Data): HopBytes {
  const parts = tupleOf('an epoch of the path', value, 4).map((part) => bytesOf('its part', part))
  const [header, validators, next, certificate] = parts as [Uint8Array, Uint8Array, Uint8Array, Uint8Array]
  return { header, validators, next, certificate }
}

/** An epoch of the path, and who decides the next. */
export function readHop(hop: HopBytes): Target & { readonly next: ValidatorSet } {
  const target = readTarget(hop)
  const next = readSet(hop.next)
  if (equalBytes(next.cid, target.header.nextValidators)) return { ...target, next }
  throw broken(target.header.height, 'the attached validator set of the next epoch does not match')
}

function readTarget({ header, validators, certificate }: Omit<HopBytes, 'next'>): Target {
  return {
    header: readHeader(header),
    cid: cidOf(header),
    validators: readSet(validators),
    certificate: readCertificate(certificate),
  }
}

/** The exported epoch; its lists, state and header are those that its header and block name. */
export function readEpoch(file: ExportBytes): Target {
  const { epoch, validators, certificate, state, hasReference, hasEvent, hasClocks } = file
  const parts = tupleOf('the epoch', decodeWithin('the epoch', epoch, BLOCK), 6)
  const [header, ...lists] = parts.map((part) => bytesOf('a part of the epoch', part))
  const target = readTarget({ header: header!, validators, certificate })
  const { reference, event, split, clocks } = target.header
  const fitsSensors = Boolean(reference) === Boolean(hasReference) && Boolean(event ?? split) === Boolean(hasEvent)
  if (Boolean(clocks) !== Boolean(hasClocks) || !(hasClocks || fitsSensors))
    throw malformed('the version of the file does not match the version of its epoch')
  LISTS.forEach((name, i) => {
    if (!equalBytes(cidOf(lists[i]!), target.header[name])) {
      throw broken(target.header.height, `its ${name} do not match its header`)
    }
  })
  if (state !== null && !equalBytes(cidOf(state), target.header.state)) {
    throw broken(target.header.height, 'the attached state does not match the epoch')
  }
  return target
}
