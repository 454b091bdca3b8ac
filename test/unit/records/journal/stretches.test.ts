import assert from 'node:assert/strict'
import * as dagCbor from '@ipld/dag-cbor'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { identityOf } from '../../../../node/base/age/age-keys.ts'
import { checkProof } from '../../../../node/records/journal/check-proof.ts'
import { signHead } from '../../../../node/records/journal/journal.ts'
import { findAround, recall } from '../../../../node/records/journal/memory.ts'
import { Archive } from '../../../../node/records/journal/past/archive.ts'
import { asHolding, Coverage, cutJournal } from '../../../../node/records/journal/past/parts.ts'
import { Stretch } from '../../../../node/records/journal/past/stretch.ts'
import { blockCodec, encodeRoot, openRoot, openStretch, writeStretch } from '../../../../node/records/memory/format.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { journalOf } from '../../../helpers/sensing/journal-host.ts'
import { MemorySublevel } from '../../../helpers/storage/memory-sublevel.ts'
import { entriesFrom } from './entries.ts'

const ENTRIES = entriesFrom(3, 2400)
const TAMPERED = { code: 'E_JOURNAL_TAMPERED' }

describe('the stretches of a journal', () => {
  let key, whole, parts
  const blocks = new Map()
  const get = async (cid) => blocks.get(`${cid}`)
  async function put(codec, bytes) {
    const cid = CID.createV1(codec, await sha256.digest(bytes))
    assert.ok(bytes.length < 1_048_576)
    blocks.set(`${cid}`, bytes)
    return cid
  }
  async function write(entries) {
    const { origin, store } = await journalOf(key.publicKey.toString(), key, entries)
    return { origin, name: 'one', store, checkpoint: () => signHead({ origin, store }, key) }
  }

  before(async () => {
    key = await generateKeyPair('Ed25519')
    whole = await write(ENTRIES)
    await whole.store.pruneTo(1800)
    await whole.store.dropHashes()
    parts = await cutJournal(whole)
  })

  it('prove their entries alone, and refuse any change', async () => {
    for (const [at, from, to] of [
      [0, 1792, 2048],
      [0, 1801, 1802],
      [1, 2100, 2400],
    ]) {
      const stretch = await parts[at].load(from, to)
      for (const index of [from, to - 1]) assert.equal(checkProof(stretch.prove(index), 'proof').index, index)
      const { data } = stretch
      for (const change of [
        { entries: data.entries.with(0, Uint8Array.of(1)) },
        { from: from + 1, to: to + 1 },
        { origin: `${data.origin}/1` },
        { hashes: [] },
      ])
        assert.throws(() => new Stretch({ ...data, ...change }), TAMPERED)
    }
  })

  it('answer as the journal does, also across a cut', async () => {
    const stretches = [await parts[0].load(2001), await parts[1].load(2048, 2055), await parts[1].load(2055)]
    for (const { t } of ENTRIES.slice(2040, 2065)) {
      const found = await Promise.all(stretches.map((stretch) => findAround(stretch, t + 1)))
      assert.deepEqual(recall(found.flat(), t + 1), recall(await findAround(whole.store, t + 1), t + 1))
    }
  })

  it('count as held only by the same history', async () => {
    const fork = [...ENTRIES.slice(0, 30), ...entriesFrom(4, 40, ENTRIES[30].t)]
    const [part] = await cutJournal(await write(ENTRIES.slice(0, 50)))
    for (const [entries, lacking] of [
      [ENTRIES.slice(0, 30), 30],
      [ENTRIES.slice(0, 70), 50],
      [fork, 0],
    ])
      assert.equal(await new Coverage([asHolding(await write(entries))]).findLacking(part), lacking)
  })

  it('leave the archive oldest first', async () => {
    const rows = new MemorySublevel()
    const [archive, reopened] = [new Archive(rows), new Archive(rows)]
    for (const part of parts) await archive.add(await part.load())
    await archive.listTrimmable()[0].pruneTo(2100)
    await reopened.open()
    assert.deepEqual(
      reopened.parts.map(({ from }) => from),
      [2048],
    )
  })

  inFull.it('become blocks that only a key opens, and in which no phase or listing can be changed', async () => {
    const long = { v: 1, t: 1, kind: 'event', type: 'long', data: 'x'.repeat(4000) }
    const [part] = await cutJournal(await write([...Array.from({ length: 270 }, () => long), ...ENTRIES.slice(0, 20)]))
    const [own, other] = [identityOf(), identityOf()]
    const listed = await writeStretch(await part.load(), [own.recipient], put)
    const block = blockCodec.decode(await get(listed.stretch))
    assert.deepEqual(
      [(await openStretch(block, [own], get)).size, await openStretch(block, [other], get)],
      [290, undefined],
    )
    const phases = dagCbor.decode(await get(block.phases))
    for (const forged of [phases.with(0, { ...phases[0], height: 99 }), [...phases, phases[0]]])
      await assert.rejects(
        openStretch({ ...block, phases: await put(dagCbor.code, dagCbor.encode(forged)) }, [own], get),
        TAMPERED,
      )
    const root = blockCodec.decode(encodeRoot({ level: 0, locator: '', stretches: [listed] }, [own], [other.recipient]))
    assert.deepEqual(openRoot(root, [other])[0].recipient, own.recipient)
    assert.equal(openRoot({ ...root, stretches: [{ ...listed, to: 999 }] }, [other]), undefined)
  })
})
