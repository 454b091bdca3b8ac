import { expect } from 'chai'
import { generateKeyPair } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { neededVersion } from '../../../../consensus/cell-state/index.ts'
import { Vault } from '../../../../node/extras/compute/agents/vault.ts'
import { newestSecrets, replacedSecrets } from '../../../../node/mesh/cell/agreed.ts'
import { openWithAny, unsealFor } from '../../../../node/mesh/cell/secret-box.ts'
import { CellSecrets } from '../../../../node/mesh/cell/secrets.ts'
import type { CellState } from '../../../../node/mesh/cell/types.ts'
import { restoredState } from '../../../../node/ops/backup/state.ts'
import { backupOf } from '../../../helpers/cell/backup-of.ts'
import { Certificates } from '../../../../node/extras/state/tokens/certificates.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { NameState } from '../../../helpers/content/fake-names.ts'
import { inFull } from '../../../helpers/in-full.ts'

const PASSWORD = Buffer.from('correct horse')

interface Member {
  peerId: string
  key: Ed25519PrivateKey
  secrets: CellSecrets
}

class Cell {
  readonly names = new NameState()
  readonly proposed: string[] = []
  /** The code with which the cell refuses commands. */
  refusal: string | undefined
  /** Runs once, before the next read or command. */
  meanwhile: (() => void) | undefined

  get tree() {
    return this.names.state.tree
  }

  async read(): Promise<void> {
    this.meanwhile?.()
    this.meanwhile = undefined
  }

  async requireKnown(): Promise<void> {}

  async submit({ type, ...fields }: { type: string }): Promise<void> {
    if (this.refusal !== undefined) throw new CodedError(this.refusal, 'the command was refused')
    await this.read()
    this.proposed.push(type)
    expect(this.names.run(type, fields)).to.include({ ok: true })
  }

  async join(): Promise<Member> {
    const key = await generateKeyPair('Ed25519')
    const peerId = peerIdFromPrivateKey(key).toString()
    this.names.run('member-join', { peerId, incarnation: new Uint8Array(16) })
    return { peerId, key, secrets: new CellSecrets(this as unknown as CellState, peerId, key) }
  }

  remove({ peerId }: Member): void {
    this.names.run('member-remove', { peerId, reason: 'stolen' })
  }
}

describe('the secrets of a cell', () => {
  let cell: Cell
  let one: Member, two: Member, thief: Member
  let early: Uint8Array
  let stolen: Uint8Array[]
  beforeEach(async () => {
    cell = new Cell()
    ;[one, two, thief] = [await cell.join(), await cell.join(), await cell.join()]
    early = await one.secrets.seal('test', PASSWORD)
    stolen = await thief.secrets.all()
  })

  const opens = async (member: Member, box: Uint8Array) =>
    member.secrets.unseal('test', box).then((content) => PASSWORD.equals(content), codeOf)
  const expectHidden = (box: Uint8Array, known = stolen) =>
    expect(() => openWithAny(known, (secret) => unsealFor(secret, 'test', box))).to.throw('unable to authenticate')

  it('hide from a removed member what is sealed afterwards, and still open earlier boxes', async () => {
    cell.remove(thief)
    await one.secrets.share()
    const box = await one.secrets.seal('test', PASSWORD)
    expectHidden(box)
    expect(await opens(thief, box)).to.equal('E_NAME_KEY')
    expect([await opens(two, box), await opens(two, early)]).to.deep.equal([true, true])
    expect(neededVersion(cell.tree)).to.equal(6)
  })

  inFull.it('are replaced once for each removal', async () => {
    cell.remove(thief)
    const boxes = await Promise.all([one, two, one].map(({ secrets }) => secrets.seal('test', PASSWORD)))
    expect(replacedSecrets.use(cell.tree).keys).to.equal(1)
    const known = await two.secrets.all()
    cell.remove(two)
    const last = await one.secrets.seal('test', PASSWORD)
    expectHidden(last, known)
    for (const box of [early, ...boxes, last]) expect(await opens(one, box)).to.equal(true)
  })

  it('are replaced by a member that has not applied the removal yet', async () => {
    cell.meanwhile = () => cell.remove(thief)
    expectHidden(await one.secrets.seal('test', PASSWORD))
  })

  it('are not given to a member that is removed during the replacement', async () => {
    cell.remove(thief)
    const submit = cell.submit.bind(cell)
    cell.submit = (request) => (cell.remove(two), submit(request))
    await one.secrets.seal('test', PASSWORD)
    expect([...newestSecrets.keys(cell.tree)]).to.deep.equal([one.peerId])
    expect(replacedSecrets.use(cell.tree).keys).to.equal(1)
  })

  it('all reach a member that joins later', async () => {
    cell.remove(thief)
    const box = await one.secrets.seal('test', PASSWORD)
    const late = await cell.join()
    expect(await opens(late, box)).to.equal('E_NAME_KEY')
    await two.secrets.share()
    expect([await opens(late, box), await opens(late, early)]).to.deep.equal([true, true])
  })

  it('protect what an open vault of agents seals after a replacement', async () => {
    const key = new Uint8Array(32)
    const [ours, theirs] = [one, two].map(({ secrets }) => new Vault(key, () => secrets.later())) as [Vault, Vault]
    const [before, name] = [ours.seal('1'), ours.hash('counter')]
    expect(new Vault(key).read(before)).to.equal(1)
    cell.remove(thief)
    await two.secrets.forSealing()
    const after = ours.seal('2')
    expect(() => new Vault(key, () => stolen).open(after)).to.throw('unable to authenticate')
    expect([theirs.read(before), theirs.read(after), theirs.hash('counter')]).to.deep.equal([1, 2, name])
  })

  it('are replaced by the leader as soon as a member is removed, and not before', async () => {
    await cell.join()
    await one.secrets.share()
    expect(cell.proposed).to.not.include('secret-replace')
    cell.remove(thief)
    await one.secrets.share()
    expect(cell.proposed).to.include('secret-replace')
    expect(await opens(two, early)).to.equal(true)
  })

  it('seal nothing while the one that a removed member knows cannot be replaced', async () => {
    cell.remove(thief)
    for (cell.refusal of ['E_MEMBER_OUTDATED', 'E_NO_QUORUM'])
      expect(await one.secrets.seal('test', PASSWORD).catch(codeOf)).to.equal(cell.refusal)
    cell.refusal = undefined
    expectHidden(await one.secrets.seal('test', PASSWORD))
  })

  it('survive a restore on a member, and start afresh on a node that does not have the newest', async () => {
    cell.remove(thief)
    await one.secrets.seal('test', PASSWORD)
    const restored = async (kind: string, { peerId }: Member) => {
      const tree = await restoredState(backupOf(cell.tree), { kind, peerId }, true)
      return [newestSecrets, replacedSecrets].map((map) => map.use(tree).keys)
    }
    expect(await restored('same', two)).to.deep.equal([2, 1])
    expect(await restored('member', thief)).to.deep.equal([0, 0])
    expect(await restored('new', await cell.join())).to.deep.equal([0, 0])
  })

  describe('and a request for a certificate', () => {
    const certify = (issue: () => Promise<never>) =>
      new Certificates({ clock: Date } as never, cell as unknown as CellState, one.secrets).certify(issue).catch(codeOf)

    it('leave the state unchanged if the token is refused', async () => {
      cell.remove(thief)
      const before = cell.tree
      const refuse = () => Promise.reject(new CodedError('E_TOKEN_NOT_RENEWABLE', 'the token is not renewable'))
      expect(await certify(refuse)).to.equal('E_TOKEN_NOT_RENEWABLE')
      expect(cell.tree).to.equal(before)
    })
  })
})
