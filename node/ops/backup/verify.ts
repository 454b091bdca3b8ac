import {
  fromSorted,
  root,
  stateOf,
  TreeBuilder,
  type Tree,
  type TreeEntry,
  type TreeNode,
} from '../../../consensus/cell-state/index.ts'
import { meshIdOf, parseGenesis, type Genesis } from '../../../protocols/admission/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { streamInput } from '../../base/system/owner.ts'
import { parseSeal } from '../../base/sealing/seal-file.ts'
import { isSealed, parseNodeKey } from '../../base/storage/key-file.ts'
import { ArchiveReader, type Contents } from './archive.ts'
import { damaged, freeFrame, type Frame, type ReadFrame } from './frames.ts'

/** The most bytes of the agreed state that are built in memory at a time. */
const MEMORY_BYTES = 8_388_608
/** The records that tell the format of a state. */
const FORMAT_KEYS = new Set(['meta/applied', 'meta/format'])

/** A backup that has been read to its end and found whole. */
export interface Verified extends Contents {
  genesis: Genesis
  /** A large state can be read only if `verifyBackup` was given a place to store it. */
  tree: Tree
}

type Store = (subtrees: TreeNode[]) => Promise<void>

/** Reads all of {@link verifiedFrames}. @param onFrame - sees each frame but those of blocks, which is not verified before the call returns */
export async function verifyBackup(
  chunks: AsyncIterable<Uint8Array>,
  store?: Store,
  onFrame?: (frame: Frame) => void,
): Promise<Verified> {
  for (const frames = verifiedFrames(chunks, store); ;) {
    const next = await frames.next()
    if (next.done === true) return next.value
    if (next.value.section === 'blocks') freeFrame(next.value)
    else onFrame?.(next.value)
  }
}

/**
 * Checks the checksums and the signature, builds the agreed state and compares its hash with that of the header.
 *
 * @param store - moves finished parts of a large state out of memory; without it, only their hashes are kept
 * @throws {CodedError} E_BACKUP_DAMAGED; E_DATA_VERSION or E_STATE_FORMAT for a backup of a newer release
 */
export async function* verifiedFrames(
  chunks: AsyncIterable<Uint8Array>,
  store?: Store,
  reader = new ArchiveReader(),
): AsyncGenerator<ReadFrame, Verified> {
  const builder = new TreeBuilder()
  const format: TreeEntry[] = []
  let bytes = 0
  for await (const frame of reader.frames(chunks)) {
    yield frame
    if (frame.section !== 'state') continue
    for (const row of frame.rows) {
      // The values are copied, so that the tree does not hold on to the frames.
      const [key, value] = [Buffer.from(row[0]).toString(), Uint8Array.from(row[1])]
      inspected(() => builder.add(key, value))
      if (FORMAT_KEYS.has(key)) format.push([key, value])
      bytes += key.length + value.byteLength
    }
    if (bytes < MEMORY_BYTES) continue
    bytes = 0
    if (store === undefined) builder.forget()
    else await store(builder.closed())
  }
  const { header, files } = reader.contents
  const tree = builder.finish()
  if (root(tree).toString() !== header.root) throw damaged('its state does not match the hash in its header')
  stateOf(fromSorted(format))
  const genesis = inspected(() => parseGenesis(JSON.parse(String(files.genesis))))
  if (meshIdOf(genesis) !== header.meshId) throw damaged('its genesis belongs to another mesh')
  checkKey(reader.contents)
  return { ...reader.contents, genesis, tree }
}

/** @throws {CodedError} E_BACKUP_DAMAGED */
export function checkKey({ header, files }: Contents): void {
  if (files.key !== undefined && inspected(() => peerIdIn(String(files.key))) !== header.peerId)
    throw damaged('its key belongs to another node')
}

function peerIdIn(key: string): string {
  return isSealed(key) ? parseSeal(key, 'the backup').peerId : parseNodeKey(key, 'the backup').publicKey.toString()
}

/** @throws {CodedError} E_INVALID_INPUT when the file cannot be read */
export async function* chunksOfFile(file: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  try {
    yield* streamInput(file, { highWaterMark: 1_048_576, signal })
  } catch (cause) {
    signal.throwIfAborted()
    throw new CodedError('E_INVALID_INPUT', `${file} cannot be read`, {
      hint: `name a file that ${kairos('backup -o FILE')} wrote`,
      cause,
    })
  }
}

function inspected<T>(read: () => T): T {
  try {
    return read()
  } catch (cause) {
    throw damaged(messageOf(cause), cause)
  }
}
