import assert from 'node:assert/strict'
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { sign } from '../../../../../protocols/shared/signature.ts'
import { bytesOf, withExpiring } from '../../../../../node/extras/sensing/readings/cell/allowance.ts'
import { sliced, toBytes } from '../../../../../node/extras/sensing/readings/format/columns.ts'
import { bodyOf, ROOT_DOMAIN, rootCodec } from '../../../../../node/extras/sensing/readings/format/root.ts'
import { isLost as isLostInCell } from '../../../../../node/extras/sensing/readings/service.ts'
import { AcceptanceClock } from '../../../../../node/extras/sensing/readings/site/acceptance-clock.ts'
import { Backlog } from '../../../../../node/extras/sensing/readings/site/backlog.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { NEVER, SITE_KEY as KEY, siteAndCell } from '../../../../helpers/sensing/site-and-cell.ts'
import { Fuse, MemorySublevel } from '../../../../helpers/storage/memory-sublevel.ts'

const DAY_MS = 86_400_000
const OTHER_KEY = await generateKeyPairFromSeed('Ed25519', new Uint8Array(32).fill(2))

function series(length: number, stepUs = 1e6, fromUs = 1.7e15) {
  return {
    timesUs: Float64Array.from({ length }, (_, k) => fromUs + k * stepUs),
    values: Float64Array.from({ length }, (_, k) => k % 7),
  }
}

describe('a span of readings', () => {
  const START_MS = 1.7e12
  const failing = (code) => () => Promise.reject(new CodedError(code, 'no'))

  it('is not whole beyond the last reading of a site that went away in the middle of its backlog', async () => {
    const { handIn, hooks, missing } = siteAndCell()
    await handIn(series(100))
    hooks.open = failing('E_PEER_UNREACHABLE')
    assert.deepEqual(await missing({ to: START_MS + 50_000 }), [])
    assert.match((await missing({ to: START_MS + DAY_MS })).join(), /cellar did not answer.* only up to 2023-/)
  })

  it('is never whole while a site that was reached has not given its backlog', async () => {
    const { handIn, hooks, missing } = siteAndCell()
    await handIn(series(100))
    for (const code of ['E_TIMEOUT', 'E_READINGS_PARTIAL']) {
      hooks.open = failing(code)
      assert.match((await missing({ to: START_MS + 50_000 })).join(), /cellar did not answer with its backlog/)
    }
  })

  it('is whole without a silent cell, until that is an operator', async () => {
    const {
      handIn,
      missing,
      ports: { node, calls },
    } = siteAndCell()
    await handIn(series(3))
    const { cell } = calls
    calls.cell = (name, request) => (name === 'beta' ? failing('E_PEER_UNREACHABLE')() : cell(name, request))
    node.membership.members = () => [{ cell: 'beta' }]
    assert.deepEqual(await missing({}), [])
    node.chain.state.operators.push({ cell: 'beta' })
    assert.match((await missing({})).join(), /the cell beta did not answer/)
  })

  it('is not whole without a site that has readings but no record yet', async () => {
    const { handIn, hooks, missing } = siteAndCell()
    await assert.rejects(missing({}), { code: 'E_NOT_KEPT' })
    hooks.open = async () => toBytes(series(3))
    await assert.rejects(missing({}), /cellar has readings that its cell has not stored yet/)
    await handIn(series(0))
    assert.deepEqual(await missing({}), [])
  })
})

describe('handing in readings', () => {
  inFull.it('adds nothing twice when the answers to its commits are lost', async () => {
    const { handIn, hooks, read, count } = siteAndCell()
    const readings = series(400, 1000 * DAY_MS * 2)
    hooks.afterCommit = () => Promise.reject(new CodedError('E_PEER_UNREACHABLE', 'lost'))
    let failures = 0
    while (
      await handIn(readings).then(
        () => false,
        ({ code }) => code === 'E_PEER_UNREACHABLE',
      )
    )
      failures++
    assert.equal(failures, 4)
    assert.deepEqual(await read(), readings)
    assert.equal(await count(), 400)
  })

  it('keeps the sums of expired readings, and does not double them when the readings come again', async () => {
    const { handIn, clock, read, count } = siteAndCell()
    const readings = series(100)
    await handIn(sliced(readings, 0, 60))
    clock.ms += DAY_MS
    assert.deepEqual([(await read()).values.length, await count()], [0, 60])
    await handIn(readings)
    await handIn(readings)
    assert.deepEqual([await read(), await count()], [readings, 100])
  })

  for (const [what, start] of Object.entries({ segment: 'bafk', index: 'bafy' })) {
    it(`hands the readings in again if the cell has lost their ${what}, and counts them once`, async () => {
      const { handIn, blocks, read, count } = siteAndCell()
      await handIn(series(100))
      const lost = [...blocks.keys()].filter((cid) => cid.startsWith(start))
      for (const cid of lost) blocks.delete(cid)
      await handIn(series(100))
      assert.equal([...blocks.keys()].filter((cid) => cid.startsWith(start)).length, lost.length)
      assert.deepEqual([await read(), await count()], [series(100), 100])
    })
  }

  it('takes a segment for lost if no holder confirms it, although the site can read it', async () => {
    const { handIn, blocks } = siteAndCell()
    await handIn(series(100))
    const membership = { self: { cell: 'alpha', peerId: 'site' }, names: { of: () => undefined } }
    const [chain, network] = [{ state: { operators: [] } }, { libp2p: { getPeers: () => [] } }]
    const node = { chain, membership, network, content: { fetch: () => async (cid) => blocks.get(`${cid}`) } }
    assert.equal(await isLostInCell(node, [...blocks.keys()], NEVER), true)
  })

  it('waits while the time of the cell is in doubt', async () => {
    const { handIn, clock } = siteAndCell()
    clock.isUnconfirmed = true
    await assert.rejects(handIn(series(1)), /unconfirmed/)
  })

  const other = { site: peerIdFromPrivateKey(OTHER_KEY).toString(), key: OTHER_KEY.publicKey.raw }
  const WRONG_ROOTS = {
    'leaves out a year': [({ entries }) => ({ entries: entries.slice(1) }), /in other ways than by adding/],
    'changes a sum': [
      ({ entries }) => ({ entries: entries.map((one) => ({ ...one, sum: 1 })) }),
      /in other ways than by adding/,
    ],
    'starts over': [() => ({ previous: null }), /does not follow/],
    'is dated back': [({ atMs }) => ({ atMs: atMs - DAY_MS }), /its time/],
    'has another name': [() => ({ siteName: 'attic' }), /only its own/],
    'is of another mesh': [() => ({ mesh: 'other' }), /another mesh/],
    'names a site that has not signed it': [() => other, /has not signed/],
    'is that of another site': [() => other, /only its own/, OTHER_KEY],
  }
  for (const [what, [changeOf, refusal, key = KEY]] of Object.entries(WRONG_ROOTS)) {
    it(`is refused if the root ${what}`, async () => {
      const { handIn, hooks, read } = siteAndCell()
      await handIn(series(5))
      hooks.change = async (request) => {
        const given = rootCodec.decode(request.root)
        const body = { ...given, ...changeOf(given) }
        return {
          ...request,
          root: rootCodec.encode({ ...body, signature: await sign(key, ROOT_DOMAIN, bodyOf(body)) }),
        }
      }
      await assert.rejects(handIn(series(5, 1e6, 1.75e15)), refusal)
      assert.deepEqual(await read(), series(5))
    })
  }

  it('counts no fewer bytes than are kept, and at most a fifth more, over many periods', () => {
    let expiring = []
    for (let hour = 0; hour < 3000; hour++) {
      expiring = withExpiring(expiring, [hour + 720, 10], hour)
      const [counted, kept] = [bytesOf({ indexBytes: 0, expiring }, hour), 10 * Math.min(hour + 1, 720)]
      assert.ok(expiring.length <= 32 && counted >= kept && counted <= 1.2 * kept, `${counted} of ${kept}`)
    }
  })
})

describe('the backlog of a site', () => {
  async function opened(rows, fuse = new Fuse()) {
    const backlog = new Backlog(
      new MemorySublevel(rows, fuse),
      'heat',
      (_bytes, write) => write(),
      new AcceptanceClock(() => 1),
    )
    await backlog.open()
    return backlog
  }
  const imported = async (backlog) =>
    (await Array.fromAsync(backlog.portions('imported', backlog.next))).flatMap(({ table }) => [
      ...table.get('').values,
    ])
  async function* batches(last = series(3)) {
    yield* [series(3), series(3), last]
  }

  it('remembers through a restart which times are exact', async () => {
    const rows = new Map()
    const next = async () => (await Array.fromAsync((await opened(rows)).portions('live', 9)))[0]!
    await (await opened(rows)).append(series(3))
    await (await opened(rows)).append(series(3), true)
    const mixed = await next()
    assert.equal(mixed.isUtc, false)
    await (await opened(rows)).drop(mixed.keys.slice(0, 1))
    assert.equal((await next()).isUtc, true)
    assert.equal((await opened(rows)).readings, 3)
  })

  it('has all of an import or none of it, wherever the node dies', async () => {
    const lengths = new Set()
    for (let step = 0; step < 14; step++) {
      const rows = new Map()
      await (await opened(rows)).import(batches())
      const isAnswered = await (
        await opened(rows, new Fuse(step >> 1, step % 2 === 0))
      )
        .import(batches())
        .catch(() => 0)
      const backlog = await opened(rows)
      assert.equal((await imported(backlog)).length, backlog.readings)
      assert.ok(!isAnswered || backlog.readings === 18)
      lengths.add(backlog.readings)
    }
    assert.deepEqual([...lengths], [9, 18])
  })

  inFull.it('compacts its deleted rows once, even if the node dies before or during the compaction', async () => {
    const rows = new Map()
    const backlog = await opened(rows)
    await backlog.append(series(524_288))
    for await (const { keys } of backlog.portions('live', backlog.next)) await backlog.drop(keys)
    await assert.rejects((await opened(rows)).reclaim(() => Promise.reject(new Error('died'))))
    let compactions = 0
    for (let start = 0; start < 2; start++) await (await opened(rows)).reclaim(async () => void compactions++)
    assert.deepEqual([compactions, rows.size], [1, 0])
  })

  it('stores nothing of an import with a bad reading', async () => {
    const rows = new Map()
    const backlog = await opened(rows)
    await assert.rejects(backlog.import(batches(series(3, 0.5))), { code: 'E_READINGS_INVALID' })
    assert.deepEqual([rows.size, backlog.bytes, backlog.readings], [0, 0, 0])
  })
})
