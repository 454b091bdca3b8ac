import { expect } from 'chai'
import { ipns, type IPNSComponents } from '@helia/ipns'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { defaultLogger } from '@libp2p/logger'
import { peerIdFromPrivateKey, peerIdFromString } from '@libp2p/peer-id'
import { MemoryDatastore } from 'datastore-core'
import { addressOf, ipnsPath, keyIn } from '../../../../node/files/names/ipns/address.ts'
import {
  ipnsRecords,
  isNewer,
  MAX_RECORD_BYTES,
  readRecord,
  recordKey,
  signRecord,
} from '../../../../node/files/names/ipns/record.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'

const VALUE = '/ipfs/bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e'
const key = await generateKeyPair('Ed25519')
const self = peerIdFromPrivateKey(key)

const placeOf = (routingKey: Uint8Array): string => Buffer.from(routingKey).toString('hex')

/** IPNS of Helia, which has one place for records: a map in this test. */
async function reference(records: Map<string, Uint8Array>) {
  const { Helia } = await import(new URL('./helia.js', import.meta.resolve('helia')).href)
  const helia: IPNSComponents = new Helia({
    name: 'test',
    version: '1',
    datastore: new MemoryDatastore(),
    blockstore: {},
    routers: [],
    logger: defaultLogger(),
  })
  const router = {
    put: async (routingKey: Uint8Array, record: Uint8Array) => void records.set(placeOf(routingKey), record),
    get: async (routingKey: Uint8Array) => records.get(placeOf(routingKey)) ?? Promise.reject(new Error('none')),
  }
  return ipns(helia, { routers: [router] })
}

describe('IPNS records', () => {
  it('of ours are taken by Helia, and its records by us', async () => {
    const records = new Map<string, Uint8Array>()
    const theirs = await reference(records)
    const { bytes } = await signRecord(key, VALUE, 7)
    records.set(placeOf(recordKey(self)), bytes)
    const found: string[] = []
    for await (const { value } of theirs.resolve(`/ipns/${addressOf(self)}`)) found.push(value)
    expect(found).to.deep.equal([VALUE])

    const { name } = await theirs.publish('site', `${VALUE}/index.html`, { lifetime: 60_000 })
    const other = keyIn(ipnsPath(name)![0])
    const record = await readRecord(other, records.get(placeOf(recordKey(other)))!)
    expect(record.value).to.equal(`${VALUE}/index.html`)
  })

  it('are refused when damaged, too long, or of another key', async () => {
    const { bytes } = await signRecord(key, VALUE, 7)
    const other = peerIdFromPrivateKey(await generateKeyPair('Ed25519'))
    const damaged = Uint8Array.from(bytes)
    damaged[damaged.length - 20]! ^= 1
    const refused = (peer: typeof self, record: Uint8Array) => readRecord(peer, record).then(() => 'taken', codeOf)
    expect(await refused(self, bytes)).to.equal('taken')
    for (const [peer, record] of [
      [other, bytes],
      [self, damaged],
      [self, new Uint8Array()],
      [self, new Uint8Array(MAX_RECORD_BYTES + 1)],
    ] as const)
      expect(await refused(peer, record)).to.equal('E_IPNS_RECORD')
  })

  it('have an order: the DHT keeps the highest sequence, then the one that is valid longest', async () => {
    const [first, second] = [await signRecord(key, VALUE, 7), await signRecord(key, VALUE, 8)]
    const later = { ...first, expires: first.expires + 1 }
    expect([isNewer(second, later), isNewer(later, first), isNewer(first, second)]).to.deep.equal([true, true, false])
    expect((await ipnsRecords.sequence(second.bytes)) > (await ipnsRecords.sequence(first.bytes))).to.equal(true)
  })

  it('are found by every spelling of their name, and by no domain', () => {
    const address = addressOf(self)
    for (const text of [address, self.toString(), self.toCID().toString()])
      expect(addressOf(keyIn(text))).to.equal(address)
    const rsa = 'QmaCpDMGvV2BGHeYERUEnRQAwe3N8SzbUtfsmvsqQLuvuJ'
    expect(keyIn(addressOf(peerIdFromString(rsa))).toString()).to.equal(rsa)
    for (const text of ['example.org', '', 'k51', VALUE.slice(6)])
      expect(() => keyIn(text), text).to.throw('is not a key')
    expect(ipnsPath(` /ipns/${address}/a b/c`)).to.deep.equal([address, 'a b', 'c'])
    expect(ipnsPath(`ipns://${address}`)).to.deep.equal([address])
    for (const text of ['ipns/site', '@ipns/site', '@site', VALUE]) expect(ipnsPath(text), text).to.equal(undefined)
  })
})
