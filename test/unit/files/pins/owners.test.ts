import assert from 'node:assert/strict'
import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { pinOf } from '../../../../consensus/cell-state/index.ts'
import { callerWithin } from '../../../../node/base/host/member-limit.ts'
import { OWNER, ownWork } from '../../../../node/base/http/caller.ts'
import { requireModelRights } from '../../../../node/files/names/model-names.ts'
import { demandNameIn } from '../../../../node/files/names/named-paths.ts'
import { Removals } from '../../../../node/files/pins/claims/removals.ts'
import { claimUntil } from '../../../../node/files/pins/claims/timed-claims.ts'
import { AgreedPins } from '../../../../node/files/pins/pinset.ts'
import { LightClientPins } from '../../../../node/files/pins/remote-pins.ts'
import { serveLightClient } from '../../../../node/files/pins/serve-light-clients.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { collect } from '../../../helpers/collect.ts'
import { NameState } from '../../../helpers/content/fake-names.ts'
import { NEVER } from '../../../helpers/content/pin-fixtures.ts'
import { MemorySublevel } from '../../../helpers/storage/memory-sublevel.ts'
import { peer } from '../../consensus/cell-state/cell.ts'
import { cidOf } from '../../consensus/cell-state/pins.ts'

const [SELF, DAY_MS, ALL] = [peer('A'), 86_400_000, { allClaims: true }]
const PIN = CID.createV1(dagCbor.code, CID.parse(cidOf(1)).multihash).toString()
const FORBIDDEN = { code: 'E_FORBIDDEN' }
const as = (caller) => ({ caller, signal: NEVER, stale: false })
const token = (...rights) => as({ ...callerWithin(['pin.write', ...rights], 'app'), subject: 'app' })

function openCell() {
  const [state, clock, store] = [new NameState(), { ms: Date.now() }, new MemorySublevel()]
  for (const name of 'ABC') state.run('member-join', { peerId: peer(name), incarnation: new Uint8Array(16) })
  const cell = {
    get tree() {
      return state.state.tree
    },
    async read() {},
    async submit({ type, ...fields }) {
      const result = state.run(type, fields, Date.now())
      if (!result.ok) throw new CodedError(result.code, type)
    },
  }
  const reopen = () => new Removals({ store, cell, now: () => clock.ms })
  async function resolve(path, { caller }) {
    demandNameIn(caller, { membership: { self: { cell: 'home' } } }, path)
    return CID.parse(path === '@tiny' ? PIN : path)
  }
  const [mesh, content] = [{ self: SELF, nameOf: String }, { resolve }]
  const removals = reopen()
  const pins = new AgreedPins({ cell, mesh, content, removals })
  pins.status = async () => ({ pinned: 1, replicationMin: 1, copies: [] })
  const unknown = () => Promise.reject(new CodedError('E_PIN_UNKNOWN', 'not here'))
  const ask = (op, args) => serveLightClient(pins, op, JSON.parse(JSON.stringify(args)), NEVER)
  const light = new LightClientPins({ own: { remove: unknown, update: unknown }, ask })
  const claim = (by) => claimUntil({ cell, self: SELF }, [PIN], { by, name: 'n', expires: clock.ms + 400 * DAY_MS })
  return { cell, clock, pins, light, removals, reopen, claim }
}

const claimed = (by) => (parts) => parts.claim(by)
const added = (options) => (parts) => parts.pins.add(PIN, options, ownWork(NEVER))
/** How each feature pins, the right that ends its claim, and what `doctor` says after a removal. */
const FEATURES = {
  readings: [claimed('readings:heat/site'), 'readings.forget:heat', /kept readings of heat/],
  'a folder': [claimed('folder:abc'), undefined, /folder abc/],
  'a host': [claimed('host:beta'), 'host.write', /cell beta/],
  "another holder's request": [claimed('token:ann'), undefined, /ann has requested/],
  'a job': [claimed('job'), undefined, /of a job/],
  'an update': [claimed('update'), undefined, /a release/],
  'a model': [added({ follows: 'tiny', metadata: { type: 'model' } }), 'model.write:tiny', /model tiny/],
  'an earlier model': [added({ metadata: { 'kept-for': 'tiny' } }), 'model.write:tiny', /model tiny/],
  epochs: [added({ name: 'epochs 1-1000', metadata: { kind: 'epochs' } }), undefined, /epochs of the chain/],
  'a glyph': [added({ name: 'Tide', metadata: { type: 'glyph', version: '1' } }), 'glyph.write', undefined],
}
const OTHER_RIGHTS = ['readings.forget:cold', 'model.write:large', 'folder.write', 'job.run']

for (const [feature, [make, right, cost]] of Object.entries(FEATURES)) {
  describe(`the pin of ${feature}`, () => {
    let parts
    beforeEach(() => make((parts = openCell())))

    it('is not removed or weakened without the right, in any number of steps', async () => {
      const { pins, light, cell } = parts
      const asker = token(...OTHER_RIGHTS)
      const [row] = (await pins.get(PIN, ownWork(NEVER))).claims ?? [{ kind: 'owner', expires: null }]
      const weaker = { ...row, mode: 'recursive', replicationMin: 1, replicationMax: 1 }
      const line = { type: 'pin', line: 1, pin: { cid: PIN, owner: [weaker], names: [] } }
      assert.equal((await collect(pins.import([line], {}, asker)))[0].code, 'E_FORBIDDEN')
      for (const door of [pins, light]) {
        const steps = [
          () => door.add(PIN, { name: 'mine', metadata: {} }, asker),
          () => door.add(PIN, { mode: 'direct', expiresInSeconds: 1, replicationMax: 1 }, asker),
          () => door.add(PIN, {}, asker),
          () => door.update(PIN, cidOf(2), { keep: false }, asker),
          () => door.remove(PIN, asker),
        ]
        for (const step of steps) await step().catch(({ code }) => assert.equal(code, 'E_FORBIDDEN'))
        await assert.rejects(door.remove(PIN, asker, ALL), FORBIDDEN)
      }
      const { mode, max, expires = Infinity } = pinOf(cell.tree, PIN)
      assert.deepEqual([mode, max, expires > Date.now() + DAY_MS], ['recursive', 3, true])
      if (feature !== 'a glyph') await assert.rejects(light.remove(PIN, ownWork(NEVER), ALL), FORBIDDEN)
      assert.deepEqual(await parts.removals.findings(), [])
    })

    it('is removed with the right, and doctor says what that has cost', async () => {
      await parts.pins.remove(PIN, right === undefined ? as(OWNER) : token(right), ALL)
      assert.equal(pinOf(parts.cell.tree, PIN), undefined)
      const findings = await parts.reopen().findings()
      assert.deepEqual(
        findings.map(({ ok, message }) => [ok, cost.test(message)]),
        cost === undefined ? [] : [[false, true]],
      )
    })
  })
}

describe('a light node', () => {
  it('gives a name in place of a CID, but a limited one only with the right to read it', async () => {
    const { pins, light } = openCell()
    assert.equal((await light.add('@tiny', {}, ownWork(NEVER))).cid, PIN)
    await assert.rejects(serveLightClient(pins, 'get', ['@tiny'], NEVER, ['pin.read']), FORBIDDEN)
    assert.equal((await serveLightClient(pins, 'get', ['@tiny'], NEVER, ['pin.read', 'name.read'])).cid, PIN)
  })

  it('ends the claim of a glyph only if it is not limited', async () => {
    const parts = openCell()
    await FEATURES['a glyph'][0](parts)
    await assert.rejects(serveLightClient(parts.pins, 'remove', [PIN], NEVER, ['pin.write']), FORBIDDEN)
    await parts.light.remove(PIN, ownWork(NEVER))
    assert.equal(pinOf(parts.cell.tree, PIN), undefined)
  })
})

describe('a model', () => {
  it('keeps its number of earlier versions against a token without its right', async () => {
    const { pins } = openCell()
    const keeping = (keep) => ({ metadata: { type: 'model', keep } })
    await pins.add(PIN, { follows: 'tiny', ...keeping('3') }, ownWork(NEVER))
    await assert.rejects(pins.add(PIN, keeping('0'), token()), FORBIDDEN)
    await pins.add(PIN, keeping('0'), token('model.write:tiny'))
  })

  for (const role of ['full', 'light'])
    it(`has its name moved on a ${role} node only with its right, unlike other followed names`, async () => {
      const { cell, pins, light } = openCell()
      const node = role === 'full' ? { cellState: cell } : { operations: { pins: light } }
      const move = (cid, ...rights) => requireModelRights(node, [['tiny', cid]], token(...rights))
      await move(cidOf(2))
      await pins.add(PIN, { follows: 'tiny' }, ownWork(NEVER))
      await move(cidOf(2))
      await pins.add(PIN, { follows: 'tiny', metadata: { type: 'model' } }, ownWork(NEVER))
      await assert.rejects(move(cidOf(2), 'model.write:large'), FORBIDDEN)
      await move(cidOf(2), 'model.write:tiny')
      await move(PIN)
    })
})

describe('the note of a removed pin', () => {
  it('becomes a warning after a day, and ends after thirty', async () => {
    const { claim, pins, removals, clock } = openCell()
    await claim('folder:abc')
    await pins.remove(PIN, as(OWNER), ALL)
    clock.ms += 2 * DAY_MS
    assert.deepEqual(
      (await removals.findings()).map(({ ok }) => ok),
      [true],
    )
    clock.ms += 29 * DAY_MS
    assert.deepEqual(await removals.findings(), [])
  })

  it('ends when the content is pinned again, and is not made when a feature unpins by itself', async () => {
    const { claim, pins, removals, clock } = openCell()
    await claim('job')
    await pins.remove(PIN, as(OWNER), ALL)
    await claim('job')
    clock.ms += 120_000
    assert.deepEqual(await removals.findings(), [])
    await pins.remove(PIN, ownWork(NEVER), ALL)
    assert.deepEqual(await removals.findings(), [])
  })

  it('gives way to newer ones beyond the limit', async () => {
    const { removals, reopen } = openCell()
    const pin = { name: '', metadata: {}, claims: [{ by: 'job', mode: 'recursive' }] }
    await removals.note(Array.from({ length: 5000 }, (_, at) => [`cid${at}`, pin, undefined]))
    assert.match((await reopen().findings())[0].message, /^4096 pins/)
  })
})
