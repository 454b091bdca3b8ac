import assert from 'node:assert/strict'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { CID } from 'multiformats/cid'
import { cidOf } from '../../../consensus/chain/index.ts'
import { originOf } from '../../../node/records/journal/origin.ts'
import { blockCodec, SNAPSHOT_DOMAIN } from '../../../node/records/memory/format.ts'
import { readContent } from '../../../node/records/memory/read.ts'
import { formatContent } from '../../../node/records/memory/text.ts'
import { encode } from '../../../protocols/shared/dag-cbor.ts'
import { sign } from '../../../protocols/shared/signature.ts'
import { MESH } from '../../helpers/sensing/journal-host.ts'
import { entriesFrom } from './journal/entries.ts'

describe('a snapshot that a new key has signed', () => {
  it('does not pass for that of the node whose name it gives', async () => {
    const key = await generateKeyPair('Ed25519')
    const [peerId, phase] = [key.publicKey.toString(), entriesFrom(3, 20).find(({ kind }) => kind === 'phase')]
    const body = { v: 1, kind: 'snapshot', origin: originOf(MESH, peerId), name: 'one', index: 0, note: '', phase }
    const bytes = blockCodec.encode({ ...body, signature: await sign(key, SNAPSHOT_DOMAIN, encode(body)) })
    const membership = { self: { peerId: 'own', name: 'one' }, member: () => undefined }
    const node = { membership, content: { fetch: () => async () => bytes }, use: () => ({ isForgotten: () => false }) }
    const read = await readContent(node, { cid: `${CID.decode(cidOf(bytes))}` }, new AbortController().signal)
    assert.equal(read.name, peerId)
    assert.match(formatContent(read), /verified: +only the signature/)
  })
})
