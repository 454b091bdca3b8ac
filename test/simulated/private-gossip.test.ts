import { setTimeout as delay } from 'node:timers/promises'
import { readFile } from 'node:fs/promises'
import { expect } from 'chai'
import { collectRows } from '../helpers/api/api-rows.ts'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

const FRIENDS = ['friend', 'tablet']
/** They belong to the friend's cell, but read nothing that is shared with it. */
const HELPERS = ['witness', 'relay']
/** Longer than a round of comparing registers, and than the pause between a light node's questions to its cell. */
const SETTLE_MS = 25_000

// All times in this file are virtual.
describe('signals, readings, topics and registers beside other operators', function () {
  this.timeout(3_600_000)
  let mesh: Household
  const done = new AbortController()
  const said = async (node, ...args) => {
    const { stdout, stderr } = await mesh.kairos(node, ...args)
    return stdout + stderr
  }
  async function shows(node, marker, ...args) {
    let text = ''
    const look = async () => (text = await said(node, ...args)).includes(marker)
    await eventually(`${args.join(' ')} shows ${marker} on ${node}`, look, 120_000).catch((error) => {
      throw new Error(`${error.message}\n${text}`)
    })
  }
  async function push(node, name, value) {
    const read = async (file) => (await readFile(mesh.stage.path(node, file), 'utf8')).trim()
    const [api, headers] = [await read('api'), { authorization: `Bearer ${await read('api.token')}` }]
    for (let count = 0; count < 4; count++) {
      const answer = await fetch(`${api}/write?db=${name}`, { method: 'POST', headers, body: `room value=${value}` })
      expect(answer.ok).to.equal(true)
      await delay(1000)
    }
  }

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mesh.join('sensor', 'desk', '--role', 'light', '--allow', 'all')
    for (const name of ['friend', 'third']) await mesh.join(name, 'desk', '--cell', name, '--rights', 'issue', 'found')
    await mesh.admit('friend', 'desk')
    await mesh.join('tablet', 'friend', '--role', 'light', '--allow', 'all')
    for (const role of HELPERS) await mesh.join(role, 'friend', '--role', role)
    for (const name of [...FRIENDS, 'third']) await mesh.did(name, 'signal', 'ls')
  })
  after(async () => {
    done.abort()
    await mesh.close()
  })

  for (const site of ['desk', 'sensor'])
    it(`keep a signal of ${site} and its readings in the cell, except while it is shared`, async () => {
      const [name, other] = [`heat-${site}`, site === 'desk' ? 'sensor' : 'desk']
      const views = [
        ['signal', name, '--json'],
        ['signal', 'export', name],
      ]
      await mesh.did(site, 'signal', 'add', name, '--push', '--level', '--keep', '1d')
      await push(site, name, 1111.5)
      for (const view of views) await shows(other, '1111.5', ...view)
      for (const node of FRIENDS) {
        expect(await said(node, 'signal', 'ls')).not.to.include(name)
        expect(await said(node, 'query', 'readings', '--peer', 'desk')).not.to.include(name)
        const refusal = await said(node, 'signal', 'export', name)
        expect(refusal).to.include('another operator must')
        expect(refusal.replaceAll(name, 'none')).to.equal(await said(node, 'signal', 'export', 'none'))
      }

      await mesh.did(other, 'signal', 'set', name, '--share', 'friend')
      expect(await mesh.did('desk', 'share', 'ls')).to.match(new RegExp(`^signal +${name} +friend`, 'm'))
      await delay(SETTLE_MS)
      await push(site, name, 2222.5)
      for (const node of FRIENDS) for (const view of views) await shows(node, '2222.5', ...view)
      expect(await said('third', 'signal', 'export', name, '--partial')).not.to.include('2222.5')
      expect(await said('third', 'signal', 'ls')).not.to.include(name)

      for (const node of ['friend', ...HELPERS])
        expect((await said(node, 'query', 'readings', '--peer', 'desk')).includes(name)).to.equal(node === 'friend')

      await mesh.did('desk', 'share', 'rm', 'signal', name)
      await push(site, name, 3333.5)
      for (const node of FRIENDS) for (const view of views) expect(await said(node, ...view)).not.to.include('3333.5')
      await delay(SETTLE_MS)
      expect(await said('friend', 'signal', 'ls')).not.to.include(name)
    })

  it('give the mesh the phases of the chain’s signal without their amplitudes, and no oscillator', async () => {
    await mesh.did('desk', 'signal', 'add', 'tide', '--push', '--rhythm', '1s', '--phases', '--chain')
    await mesh.did('desk', 'signal', 'add', 'pulse', '--oscillator', '--rhythm', '1s')
    await push('desk', 'tide', 0.5)
    for (const node of ['friend', 'sensor']) await shows(node, 'desk', 'signal', 'tide')
    const valueOn = async (node) => (await mesh.json(node, 'signal', 'tide')).sites[0].value
    expect(await valueOn('friend')).to.equal(null)
    expect(await valueOn('sensor')).to.be.a('number')
    await shows('sensor', 'pulse', 'signal', 'ls')
    expect(await said('friend', 'signal', 'ls')).not.to.include('pulse')
    await mesh.did('desk', 'signal', 'set', 'pulse', '--share', 'mesh')
    await shows('third', 'pulse', 'signal', 'ls')
    await mesh.did('desk', 'signal', 'rm', 'pulse')
    expect(await mesh.did('desk', 'share', 'ls')).not.to.include('pulse')
  })

  it('carry only the subjects under shared/ to other cells', async () => {
    const [near, ...far] = await Promise.all(
      ['sensor', ...FRIENDS].map((node) =>
        collectRows(mesh.stage.path(node), 'topics/subscribe?subject=>', done.signal),
      ),
    )
    const subjectsIn = (rows) => [...new Set(rows.slice(1).map(({ subject }) => subject))].sort()
    await eventually('the subscriptions have spread', async () => {
      for (const subject of ['door', 'shared/news']) await mesh.did('desk', 'topic', 'pub', subject, 'text')
      return subjectsIn(near).length === 2 && far.every((rows) => rows.length > 1)
    })
    await delay(SETTLE_MS)
    expect(far.map(subjectsIn)).to.deep.equal([['shared/news'], ['shared/news']])
  })

  it('give a space to its writers, and to others only while it is shared', async () => {
    const { cell } = await mesh.json('desk', 'cell')
    await mesh.did('desk', 'space', 'create', 'house')
    await mesh.did('desk', 'space', 'create', 'crew', '--writers', `${cell},friend`)
    for (const key of ['house/code', 'crew/plan']) await mesh.did('desk', 'reg', 'set', key, 'first')
    await shows('sensor', 'first', 'reg', 'get', 'house/code')
    for (const node of FRIENDS) await shows(node, 'first', 'reg', 'get', 'crew/plan')
    await delay(SETTLE_MS)
    for (const node of FRIENDS) expect(await said(node, 'space', 'ls')).not.to.include('house')
    expect(await said('third', 'space', 'ls')).to.include('no spaces')

    await mesh.did('sensor', 'space', 'set', 'house', '--share', 'friend')
    await mesh.did('sensor', 'reg', 'set', 'house/code', 'second')
    for (const node of FRIENDS) await shows(node, 'second', 'reg', 'get', 'house/code')
    expect(await said('friend', 'space', 'set', 'house', '--share', 'third')).to.include('only the writers')
    expect(await mesh.did('desk', 'share', 'ls'))
      .to.match(/^space +house +friend/m)
      .and.match(/^space +crew +friend/m)

    await mesh.did('desk', 'share', 'rm', 'space', 'house')
    await mesh.did('desk', 'reg', 'set', 'house/code', 'last')
    await delay(SETTLE_MS)
    for (const node of FRIENDS) expect(await said(node, 'reg', 'get', 'house/code')).to.equal('second\n')
    expect(await said('friend', 'doctor', '--all')).to.include('house is not shared with this cell')
    expect(await said('third', 'space', 'ls')).to.include('no spaces')
  })

  it('tell only the readers of a space of its removal, and start its successor private', async () => {
    await mesh.did('desk', 'space', 'create', 'plans', '--share', 'friend')
    await shows('friend', 'plans', 'space', 'ls')
    await mesh.did('desk', 'space', 'rm', 'plans')
    await mesh.did('desk', 'space', 'create', 'plans')
    await mesh.did('desk', 'reg', 'set', 'plans/a', 'again')
    await delay(SETTLE_MS)
    for (const node of FRIENDS) expect(await said(node, 'space', 'ls')).not.to.include('plans')
    await mesh.did('desk', 'space', 'set', 'plans', '--share', 'third')
    await shows('third', 'again', 'reg', 'get', 'plans/a')
  })

  it('share all of it with one command', async () => {
    await mesh.did('desk', 'share', 'all', '--yes')
    await shows('third', 'last', 'reg', 'get', 'house/code')
    await shows('third', '3333.5', 'signal', 'export', 'heat-sensor', '--partial')
    await shows('third', 'heat-sensor', 'signal', 'ls')
  })
})
