import { expect } from 'chai'
import { generateKeyPair } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import type { CellState } from '../../../../node/mesh/cell/types.ts'
import { addressOf, keyIn } from '../../../../node/files/names/ipns/address.ts'
import { checkIpns } from '../../../../node/files/names/ipns/checks.ts'
import { imports, publications } from '../../../../node/files/names/ipns/commands.ts'
import { IpnsImporter } from '../../../../node/files/names/ipns/importer.ts'
import { nameKey } from '../../../../node/files/names/ipns/keys.ts'
import { CellSecrets } from '../../../../node/mesh/cell/secrets.ts'
import { IpnsPublisher } from '../../../../node/files/names/ipns/publisher.ts'
import { readRecord, recordKey, signRecord } from '../../../../node/files/names/ipns/record.ts'
import { IpnsResolver } from '../../../../node/files/names/ipns/resolver.ts'
import { agreedNames } from '../../../../node/files/pins/marks/name-readers.ts'
import { parsePath } from '../../../../protocols/shared/content-path.ts'
import type { Log } from '../../../../node/base/telemetry/log.ts'
import { ownWork } from '../../../../node/base/http/caller.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { NameState } from '../../../helpers/content/fake-names.ts'
import { NEVER, rawBlock } from '../../../helpers/content/pin-fixtures.ts'
import { secrets } from '../../../../node/mesh/cell/agreed.ts'

const [V1, V2] = ['1', '2'].map((text) => rawBlock(text).cid.toString()) as [string, string]
const [KEY, OTHER] = [await generateKeyPair('Ed25519'), await generateKeyPair('Ed25519')]
const [ONE, TWO] = [KEY, OTHER].map((key) => peerIdFromPrivateKey(key).toString()) as [string, string]

/** The records of a mesh, in one place. */
class Records {
  readonly kept = new Map<string, Uint8Array>()

  async put(key: Uint8Array, value: Uint8Array): Promise<number> {
    this.kept.set(Buffer.from(key).toString('hex'), value)
    return 1
  }

  async get(key: Uint8Array): Promise<Uint8Array[]> {
    return [...this.kept].filter(([place]) => place === Buffer.from(key).toString('hex')).map(([, value]) => value)
  }
}

/** What the leader of a cell does about IPNS, without a cell around it; `as` makes another member of it. */
class Member {
  readonly state: NameState
  readonly keys: CellSecrets
  readonly publisher: IpnsPublisher
  readonly importer: IpnsImporter
  isLeader = true
  /** What was asked of the cell. */
  readonly asked: string[] = []
  readonly events: object[] = []
  /** Content whose blocks nobody has. */
  missing: string | undefined
  /** What others do while this member resolves a record. */
  meanwhile: (() => unknown) | undefined

  constructor(records: Records, state = new NameState(), key: Ed25519PrivateKey = KEY) {
    this.state = state
    const self = peerIdFromPrivateKey(key).toString()
    const cell = {
      read: async () => {},
      submit: async (request: { type: string }) => this.run(request),
    } as unknown as CellState
    Object.defineProperty(cell, 'tree', { get: () => this.tree })
    Object.defineProperty(cell, 'isLeader', { get: () => this.isLeader })
    const log = {
      debug: (text: string, fields: object) => this.missing ?? expect.fail(`${text} ${JSON.stringify(fields)}`),
    }
    const content = {
      resolve: async (path: string, signal: AbortSignal) => {
        if (path === this.missing) await new Promise((_, reject) => signal.addEventListener('abort', reject))
        await this.meanwhile?.()
        return parsePath(path).root
      },
    }
    const resolver = new IpnsResolver(records, content, () => undefined)
    this.keys = new CellSecrets(cell, self, key)
    this.publisher = new IpnsPublisher(cell, this.keys, resolver, log as unknown as Log)
    this.importer = new IpnsImporter(
      cell,
      self,
      resolver,
      { publish: (_, event) => this.events.push(event) },
      log as unknown as Log,
    )
  }

  get tree() {
    return this.state.state.tree
  }

  run({ type, ...fields }: { type: string; [field: string]: unknown }): { ok: true } {
    this.asked.push(type)
    const result = this.state.run(type, fields)
    if (result?.ok !== true) throw new CodedError(result?.code ?? 'E_NOTHING', `${type}: ${result?.code}`)
    return { ok: true }
  }

  join(peerId: string): void {
    this.run({ type: 'member-join', peerId, incarnation: new Uint8Array(16).fill(peerId.charCodeAt(20)) })
  }

  set(name: string, cid: string): void {
    this.run({ type: 'name-set', name, cid, by: ONE })
  }
}

describe('a cell that publishes names as IPNS names', () => {
  let records: Records
  let one: Member
  beforeEach(() => {
    records = new Records()
    one = new Member(records)
    one.join(ONE)
    one.set('site', V1)
    one.run({ type: 'share-set', key: 'all/*', share: { audience: ['mesh'] } })
  })

  const recordOf = async (address: string) => {
    const [bytes] = await records.get(recordKey(keyIn(address)))
    return readRecord(keyIn(address), bytes!)
  }

  it('keeps the record of a name out of the DHT until the mesh may read that name', async () => {
    one.run({ type: 'share-set', key: 'all/*', share: { audience: ['beta'] } })
    const { address } = await one.publisher.publish('site', NEVER)
    expect([records.kept.size, one.publisher.untaken]).to.deep.equal([0, []])
    expect(await one.publisher.recordOf(address, () => false)).to.equal(undefined)
    one.run({ type: 'share-set', key: 'name/site', share: { audience: ['mesh'] } })
    await one.publisher.run(NEVER)
    expect((await recordOf(address)).value).to.equal(`/ipfs/${V1}`)
  })

  it('renews them when they move on, and ends with the name', async () => {
    const { address, sequence } = await one.publisher.publish('site', NEVER)
    expect((await recordOf(address)).value).to.equal(`/ipfs/${V1}`)
    one.set('site', V2)
    await one.publisher.run(NEVER)
    const record = await recordOf(address)
    expect(record.value).to.equal(`/ipfs/${V2}`)
    expect(record.sequence > BigInt(sequence)).to.equal(true)
    one.run({ type: 'name-remove', name: 'site' })
    await one.publisher.run(NEVER)
    expect([...publications.entries(one.tree)]).to.deep.equal([])
  })

  it('renews a record without a word to the cell, whose log would grow by it for ever', async () => {
    const { sequence } = await one.publisher.publish('site', NEVER)
    one.asked.length = 0
    expect((await one.publisher.publish('site', NEVER)).sequence).to.equal(sequence)
    expect(one.asked).to.deep.equal([])
  })

  it('publishes with any member under the same address, and seals nothing for one that has gone', async () => {
    const { address } = await one.publisher.publish('site', NEVER)
    const two = new Member(records, one.state, OTHER)
    expect(await two.publisher.keyOf('site').catch((error: CodedError) => error.code)).to.equal('E_NAME_KEY')
    one.join(TWO)
    await one.keys.share()
    expect((await two.publisher.publish('site', NEVER)).address).to.equal(address)
    one.run({ type: 'member-remove', peerId: TWO, reason: 'lost' })
    await one.keys.share()
    expect([...secrets.keys(one.tree)]).to.deep.equal([ONE])
  })

  it('gives a new member the keys also when that leads already', async () => {
    const { address } = await one.publisher.publish('site', NEVER)
    one.join(TWO)
    one.isLeader = false
    const two = new Member(records, one.state, OTHER)
    await two.publisher.publish('site', NEVER).catch(({ code }) => expect(code).to.equal('E_NAME_KEY'))
    await one.keys.share()
    expect((await two.publisher.publish('site', NEVER)).address).to.equal(address)
  })

  it('takes a key that was made elsewhere, for all members', async () => {
    const given = await generateKeyPair('Ed25519')
    one.join(TWO)
    const { address } = await one.publisher.publish('site', NEVER, given)
    expect(keyIn(address).toString()).to.equal(peerIdFromPrivateKey(given).toString())
    one.set('site', V2)
    const two = new Member(records, one.state, OTHER)
    expect((await two.publisher.publish('site', NEVER)).address).to.equal(address)
    expect((await two.publisher.keyOf('site')).equals(given)).to.equal(true)
    expect((await two.publisher.keyOf('other')).equals(given)).to.equal(false)
  })

  it('keeps its addresses after a removal, and hides a key that is given afterwards from the removed member', async () => {
    one.join(TWO)
    const { address } = await one.publisher.publish('site', NEVER)
    const stolen = await new Member(records, one.state, OTHER).keys.all()
    one.run({ type: 'member-remove', peerId: TWO, reason: 'stolen' })
    one.set('other', V2)
    const given = await generateKeyPair('Ed25519')
    const { key } = await one.publisher.publish('other', NEVER, given)
    expect(() => nameKey(stolen, 'other', key)).to.throw('unable to authenticate')
    expect((await one.publisher.keyOf('other')).equals(given)).to.equal(true)
    expect((await one.publisher.publish('site', NEVER)).address).to.equal(address)
  })

  it('has one name under a key: two would take the address from each other', async () => {
    one.set('other', V2)
    await one.publisher.publish('site', NEVER, OTHER)
    await one.publisher.publish('site', NEVER, OTHER)
    const failure = await one.publisher.publish('other', NEVER, OTHER).catch((error: CodedError) => error)
    expect(String(failure)).to.include('site is published')
  })

  it('says so where a record has a number that nothing comes after', async () => {
    const last = await signRecord(OTHER, `/ipfs/${V1}`, 2 ** 60)
    await records.put(recordKey(keyIn(TWO)), last.bytes)
    const failure = await one.publisher.publish('site', NEVER, OTHER).catch((error: CodedError) => error)
    expect(failure).to.include({ code: 'E_INVALID_INPUT' })
    expect((failure as CodedError).hint).to.include('--key')
  })

  it('never goes back in sequence, also when it was restored from a backup', async () => {
    const backup = one.state.state
    for (const cid of [V2, V1, V2]) {
      one.set('site', cid)
      await one.publisher.publish('site', NEVER)
    }
    const { address, sequence } = publications.get(one.tree, 'site')!
    const restored = new Member(records)
    restored.state.state = backup
    // With another secret the name would have another address.
    for (const [peerId, box] of secrets.entries(one.tree))
      restored.run({ type: 'name-secret', isFirst: true, boxes: [[peerId, box]] })
    expect((await restored.publisher.publish('site', NEVER)).address).to.equal(address)
    const record = await recordOf(address)
    expect(record.value).to.equal(`/ipfs/${V1}`)
    expect(record.sequence > BigInt(sequence)).to.equal(true)
  })
})

describe('a name that follows an IPNS name', () => {
  const address = keyIn(TWO).toCID().toString()
  let records: Records
  let cell: Member
  const publish = async (value: string, sequence: number) =>
    records.put(recordKey(keyIn(TWO)), (await signRecord(OTHER, value, sequence)).bytes)
  const now = (): string | undefined => agreedNames.get(cell.tree, 'theirs')?.[0]?.[0]

  beforeEach(async () => {
    records = new Records()
    cell = new Member(records)
    await publish(`/ipfs/${V1}`, 5)
    await cell.importer.import('theirs', address, null, ownWork(NEVER))
  })

  /** One that has found nothing yet, as a new leader. */
  const leader = () => new Member(records, cell.state)

  it('takes the newest record, and none that is older', async () => {
    expect(now()).to.equal(V1)
    await publish(`/ipfs/${V2}`, 6)
    await leader().importer.run(NEVER)
    expect(now()).to.equal(V2)
    await publish(`/ipfs/${V1}`, 5)
    await leader().importer.run(NEVER)
    expect(now()).to.equal(V2)
  })

  it('is left alone where only an older record is found, for however long', async () => {
    await publish(`/ipfs/${V2}`, 4)
    const other = leader()
    await other.importer.run(NEVER)
    expect([now(), other.asked, other.events]).to.deep.equal([V1, [], []])
  })

  it('is imported again while the leader renews it, but not while somebody sets it', async () => {
    const follow = (meanwhile: () => unknown) =>
      Object.assign(leader(), { meanwhile }).importer.follow('theirs', addressOf(keyIn(address)), ownWork(NEVER))
    await publish(`/ipfs/${V2}`, 6)
    expect(await follow(() => leader().importer.run(NEVER))).to.deep.equal({ cid: V2, was: V1 })
    expect(await follow(() => cell.set('theirs', V1)).catch((error: CodedError) => error.code)).to.equal(
      'E_NAME_CHANGED',
    )
    expect(now()).to.equal(V1)
  })

  it('does not wait for another whose content nobody has', async () => {
    const third = await generateKeyPair('Ed25519')
    const key = peerIdFromPrivateKey(third)
    const put = async (value: string, sequence: number) =>
      records.put(recordKey(key), (await signRecord(third, value, sequence)).bytes)
    await put(`/ipfs/${V1}`, 1)
    await cell.importer.import('a-first', key.toCID().toString(), null, ownWork(NEVER))
    await put(`/ipfs/${V2}/nowhere`, 2)
    await publish(`/ipfs/${V2}`, 6)
    const other = leader()
    other.missing = `${V2}/nowhere`
    await other.importer.run(NEVER, 10)
    expect(now()).to.equal(V2)
  })

  it('is missed by the doctor when its record is gone', () => {
    const [soon, later] = [2_000, 86_400_000].map((now) => checkIpns(cell.tree, [], now))
    expect(soon).to.deep.equal([{ check: 'ipns', ok: true, message: '0 names published, 1 followed' }])
    expect(later![0]).to.include({ ok: false })
  })

  it('is let go when somebody sets it', async () => {
    cell.set('theirs', V2)
    await leader().importer.run(NEVER)
    expect([now(), imports.get(cell.tree, 'theirs')]).to.deep.equal([V2, undefined])
  })
})
