import type { CID } from 'multiformats/cid'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { keyOf } from '../../../protocols/shared/key-of.ts'
import { freeBuffer } from '../../base/host/block-buffers.ts'
import type { AddTarget } from './add.ts'
import { matches } from './blocks/hashes.ts'
import { pipelined } from './blocks/pipelined.ts'
import { carReader } from './car-reader.ts'
import { IN_FLIGHT_BYTES } from './fetch/in-flight.ts'
import { isLeaf } from './pins/links.ts'
import type { AddRow } from './schemas.ts'
import type { AddEntry, AddOptions } from './types.ts'
import { checkWhole, type HeldBlocks } from './whole-dag.ts'

const AHEAD = { tasks: 128, weight: IN_FLIGHT_BYTES }

/**
 * Stores the blocks of CAR archives, each checked against its hash, and yields their roots at the end, once this node has
 * all blocks below them.
 *
 * @throws {CodedError} E_CAR_INCOMPLETE, E_CODEC_UNSUPPORTED, E_CONTENT_MALFORMED, E_BLOCKS_WRONG, and as the store
 */
export async function* importCar(
  entries: AsyncIterable<AddEntry>,
  { isSelfContained, watchArchive }: AddOptions,
  { store, held, signal }: AddTarget & { held: HeldBlocks },
): AsyncGenerator<AddRow & { root: CID }> {
  const { createDecoder } = await import('@ipld/car/decoder')
  for await (const { content = [] } of entries) {
    const archive = createDecoder(carReader(content as AsyncIterable<Uint8Array>))
    let size = 0
    const own = new Set<string>()
    const has = async (cid: CID): Promise<boolean> => {
      if (isSelfContained === true && !own.has(keyOf(cid.multihash.bytes))) throw notInArchive(cid)
      return held.has(cid)
    }
    const watch = await watchArchive?.()
    try {
      const { roots } = await archive.header()
      const limits = { ...AHEAD, weightOf: ({ bytes }: { bytes: Uint8Array }) => bytes.length }
      const stored = pipelined(archive.blocks(), limits, async ({ cid, bytes }) => {
        signal.throwIfAborted()
        if (!(await matches(cid, bytes)))
          throw new CodedError('E_BLOCKS_WRONG', `the archive’s block ${cid} does not match its hash`)
        await watch?.beforeStore(cid, bytes)
        await store.put(cid, bytes)
        if (isSelfContained === true) own.add(keyOf(cid.multihash.bytes))
        const { length } = bytes
        // The watch may keep the links of other blocks.
        if (isLeaf(cid)) freeBuffer(bytes)
        return length
      })
      try {
        for await (const bytes of stored) size += bytes
      } finally {
        await watch?.end()
      }
      if (roots.length === 0) throw new CodedError('E_CONTENT_MALFORMED', 'the archive names no root')
      for (const root of roots) await checkWhole(root, { ...held, has }, signal)
      for (const root of roots) yield { path: '', cid: root.toString(), size, root }
    } catch (error) {
      if (error instanceof CodedError || signal.aborted) throw error
      throw new CodedError('E_CONTENT_MALFORMED', `the CAR archive cannot be read: ${messageOf(error)}`, {
        // oxlint-disable-next-line kairos/no-english-match -- the text is from @ipld/car
        hint: /end of data/i.test(messageOf(error))
          ? 'the archive ends too early: copy or export it again'
          : `give an archive from ${kairos('get --car')} or \`ipfs dag export\`, and decompress it first if it is compressed`,
        cause: error,
      })
    }
  }
}

function notInArchive(cid: CID): CodedError {
  return new CodedError('E_CAR_INCOMPLETE', `the archive links to ${cid} and does not contain it`, {
    hint: 'a public archive must be complete, or it could publish private content that this node holds',
  })
}
