import assert from 'node:assert/strict'
import { OWNER } from '../../../../../node/base/http/caller.ts'
import { HurriedCalls } from '../../../../../node/extras/sensing/readings/calls.ts'
import { amendingHandlers } from '../../../../../node/extras/sensing/readings/cell/handlers.ts'
import { tableToBytes } from '../../../../../node/extras/sensing/readings/format/table.ts'
import { AcceptanceClock } from '../../../../../node/extras/sensing/readings/site/acceptance-clock.ts'
import { Backlog } from '../../../../../node/extras/sensing/readings/site/backlog.ts'
import { applyErasures } from '../../../../../node/extras/sensing/readings/site/erasures.ts'
import { handIn } from '../../../../../node/extras/sensing/readings/site/hand-in.ts'
import { KeptSignal } from '../../../../../node/extras/sensing/readings/site/kept-signal.ts'
import { SeriesList } from '../../../../../node/extras/sensing/readings/site/series-list.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { NEVER, siteAndCell } from '../../../../helpers/sensing/site-and-cell.ts'
import { Fuse, MemorySublevel } from '../../../../helpers/storage/memory-sublevel.ts'

const away = () => Promise.reject(new CodedError('E_PEER_UNREACHABLE', 'away'))
const ignore = () => undefined

/** The cell has the value 1, and the backlog 2 and 8. The last digit of a value is its time, and an erasure ends before 5. */
async function openSite() {
  const all = siteAndCell({ hasSeries: true })
  const { ports, clock, server, hooks, id } = all
  const system = () => clock.ms + site.aheadMs
  const own = { ...ports, node: { ...ports.node, meshTime: { fromHost: system, boundMs: () => 0 } } }
  const site = {
    ...all,
    aheadMs: 0,
    sleptMs: 0,
    rows: new Map(),
    async start(fuse = new Fuse()) {
      const store = new MemorySublevel(site.rows, fuse)
      const backlog = new Backlog(
        store,
        'heat',
        (_, write) => write(),
        new AcceptanceClock(system, () => clock.ms - site.sleptMs),
      )
      const series = new SeriesList(store, 'heat', 2, clock.now)
      await Promise.all([backlog.open(), series.open()])
      site.kept = new KeptSignal(all.terms, {
        backlog,
        series,
        // The test decides when the site hands in.
        stopped: AbortSignal.abort(),
        handIn: (terms, portion) => handIn(ports, terms, portion, NEVER),
        applyErasures: () => applyErasures(own, site.kept, NEVER),
        requireOpen: ignore,
        onDrained: ignore,
        onCount: ignore,
      })
      site.kept.isRecording = true
    },
    async push(values: number[], series = 'room=hall') {
      clock.ms += 1000
      assert.equal(site.kept.admit(series), undefined)
      for (const value of values) site.kept.add(value % 10, value, false, series)
      await site.kept.sync()
    },
    async erase(isOpenEnded = false) {
      clock.ms += 1000
      return (await server.amender.prepare(id, { fromUs: 0, toUs: 5, where: [] }, NEVER, isOpenEnded))()
    },
    async expectLeft(values: number[], erased: number[]) {
      await site.kept.drain()
      assert.deepEqual([...(await all.read()).values], values)
      assert.deepEqual([await all.count(), site.kept.readings, site.kept.backlog.bytes], [values.length, 0, 0])
      const { erasures } = (await all.record()).amendments
      assert.deepEqual(
        erasures.map(({ isPending, readings }) => isPending || readings),
        erased,
      )
    },
  }
  hooks.open = away
  await site.start()
  await site.push([1])
  await site.kept.drain()
  await site.push([2, 8])
  return site
}

describe('an erasure while its site is away', () => {
  inFull.it('takes and counts only what was accepted before it, wherever the site dies', async () => {
    for (let step = 0; step < 16; step++) {
      const site = await openSite()
      await site.push([2])
      assert.deepEqual(await site.erase(), { readings: 1, isPending: true, hosts: [] })
      await site.push([11, 12, 13])
      await site.erase()
      await site.push([1, 22])
      await site.start(new Fuse(step >> 1, step % 2 === 0))
      await site.kept.drain().catch(ignore)
      await site.start()
      await site.expectLeft([1, 22, 8], [2, 3])
    }
  })

  it('takes readings that are stamped ahead if it has no end', async () => {
    const site = await openSite()
    site.kept.add(1000 * (site.clock.ms + 86_400_000), 3, false, 'room=hall')
    await site.kept.sync()
    await site.erase(true)
    await site.push([12])
    await site.expectLeft([12], [4])
  })

  it('names a member that was never heard and has never handed in, unless it answers', async () => {
    const { ports, server, hooks } = await openSite()
    const members = ['light', 'relay'].map((role) => ({ peerId: role, name: role, role, cell: 'alpha' }))
    Object.assign(ports.node.membership, { members: () => members, member: ignore })
    ports.reader.handIn = ({ site }) => (site === 'light' ? hooks.open() : away())
    const [{ answer }] = amendingHandlers(ports, () => server.amender)
    const erase = () => answer({ params: { name: 'heat', to: 1 }, caller: OWNER, signal: NEVER })
    const missed = await erase()
    assert.deepEqual([missed.otherSites, missed.isPartial], [['light'], false])
    ports.node.sitesOfSignal = () => ['light']
    assert.equal((await erase()).isPartial, true)
    hooks.open = async () => null
    const whole = await erase()
    assert.deepEqual([whole.otherSites, whole.isPartial], [[], false])
  })

  it('tells apart unacknowledged readings that are written together', async () => {
    const site = await openSite()
    site.kept.add(3, 3, false, 'room=hall')
    await site.erase()
    site.clock.ms += 5000
    site.kept.add(4, 14, false, 'room=hall')
    await site.expectLeft([14, 8], [3])
  })

  it('spares a reading that arrives while a site with a slow clock learns of it', async () => {
    const site = await openSite()
    await site.erase()
    site.aheadMs = -60_000
    site.kept.sync = async () => {
      delete site.kept.sync
      await Promise.all([site.kept.sync(), site.push([12])])
    }
    await site.expectLeft([12, 8], [2])
  })

  for (const aheadMs of [-60_000, 60_000])
    for (const restarts of ['never', 'before', 'after', 'before and after'])
      it(`takes an earlier reading of a clock that is off by ${aheadMs} ms, with restarts ${restarts}`, async () => {
        const site = await openSite()
        site.aheadMs = aheadMs
        if (restarts.includes('before')) await site.start()
        await site.push([3])
        await site.erase()
        site.aheadMs = 0
        await site.push([12])
        site.clock.ms += 600_000
        if (restarts.includes('after')) await site.start()
        // A run that never heard the cell has no evidence of order.
        await (restarts === 'before and after' ? site.expectLeft([8], [4]) : site.expectLeft([12, 8], [3]))
      })

  it('orders the readings around a suspend', async () => {
    const site = await openSite()
    await site.erase()
    site.clock.ms += 60_000
    site.sleptMs = 61_000
    await site.push([12])
    await site.expectLeft([12, 8], [2])
  })

  it('shows a correction to the first reader', async () => {
    const [site, span] = [await openSite(), { fromUs: 0, toUs: 9 }]
    await site.erase()
    await site.push([12])
    site.hooks.open = (op) => (op === 'hand-in' ? away() : site.kept.open(span, NEVER).then(tableToBytes))
    assert.match((await site.missing({})).join(), /may still be handing in/)
    site.hooks.open = (op) => (op === 'hand-in' ? site.kept.drain() : site.kept.open(span, NEVER).then(tableToBytes))
    const [view] = (await site.asker.store.view('heat', span, NEVER)).sites
    const [run] = await Array.fromAsync(site.asker.store.read(view, span, NEVER))
    assert.deepEqual([...run.values], [12, 8])
  })

  it('frees the place of a series only if nothing of it is left', async () => {
    const site = await openSite()
    await site.push([3], 'room=typo')
    assert.match(site.kept.admit('room=loft'), /limit/)
    await site.erase()
    await site.expectLeft([8], [3])
    assert.deepEqual([site.kept.series.names(), site.kept.series.refusal], [['room=hall'], undefined])
  })

  for (const release of ['this release', '0.6.0'])
    it(`also applies to a restored backlog of ${release}`, async () => {
      const site = await openSite()
      const rename = (key: string) => (release === '0.6.0' ? key.replace(/^(row.*)\/\d+$/, '$1') : key)
      const saved = new Map(Array.from(site.rows, ([key, value]) => [rename(key), value]))
      await site.erase()
      await site.expectLeft([8], [2])
      site.rows = saved
      await site.start()
      await site.push([12])
      await site.expectLeft([12, 8], [2])
    })

  it('keeps a correction back until the cell has taken the report of the erasure', async () => {
    const site = await openSite()
    await site.erase()
    await site.push([12])
    const { erased } = site.server
    site.server.erased = away
    await assert.rejects(site.kept.drain(), /has not finished an erasure/)
    // What the site accepts from now on is later than the erasure, whatever its clock says.
    site.clock.ms -= 60_000
    await site.push([13])
    site.clock.ms += 60_000
    site.server.erased = erased
    await site.kept.drain()
    await site.expectLeft([12, 13, 8], [2])
  })
})

describe('a dashboard', () => {
  it('does not wait again for a silent site, until that connects anew', async () => {
    const opens = [away, () => new Promise(ignore), () => Promise.reject(new Error('was dialled again'))]
    const connection = { id: 'first', status: 'open', newStream: () => opens.shift()() }
    const node = {
      membership: { self: {}, member: ignore, limitOf: ignore },
      network: { libp2p: { getConnections: () => [connection] }, status: ignore },
    }
    const calls = new HurriedCalls(node, ignore, NEVER)
    const [shed, request] = [{ toString: () => 'shed' }, { op: 'roots', signal: null }]
    for (let panel = 0; panel < 8; panel++)
      await assert.rejects(calls.peer(shed, request, NEVER), /cannot be reached: away/)
    connection.id = 'second'
    await assert.rejects(calls.peer(shed, request, NEVER), /was dialled again/)
  })
})
