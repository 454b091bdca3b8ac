import assert from 'node:assert/strict'
import { rm, writeFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { eventually } from '../helpers/processes.ts'
import { useMemories } from '../helpers/sensing/memories.ts'
import { state } from '../simulation/system/kernel.ts'

describe('memory over a cell’s life', function () {
  // Mocha would count the leaps of the calendar. Every wait has a limit of its own.
  this.timeout(0)
  const { mesh, ran, did, json, says, snapshot, recalls, addVoter } = useMemories()
  async function pass(days: number): Promise<void> {
    state.calendarMs += days * 86_400_000
    await delay(1100)
  }

  it('of a dead node and of an earlier journal moves through two replacements and a departure', async () => {
    await mesh().found('one')
    await mesh().join('site', 'one', '--role', 'light', '--allow', 'all')
    await says('one', 'witness ls', /site/)
    await says('site', 'memory snapshot', /pin: +pinned/)
    const [ofSite, first] = [await snapshot('site', 'sensor'), await snapshot('one', 'first')]
    await did('one', 'journal renew --yes')
    await recalls('site', first, 'one')
    await says('one', 'journal ls --peer site --json', new RegExp(ofSite.cid))
    await mesh().end('site')
    const taken = [first]
    for (const [old, next] of [
      ['one', 'two'],
      ['two', 'three'],
    ]) {
      taken.push(await snapshot(old, `on-${old}`))
      const ticket = (await did(old, 'member replace one -q')).trim()
      await did(next, `join ${ticket} --name one --profile test`)
      await mesh().run(next)
      await says(next, 'doctor --all', /hold a revoked key/, 300_000)
      await mesh().end(old)
      for (const one of taken) await recalls(next, one)
    }
    await addVoter('four', 'three')
    taken.push(await snapshot('three', 'last'))
    await mesh().leave('three')
    for (const one of taken) await recalls('four', one, 'one')
    await recalls('four', ofSite, 'site')
  })

  it('survives two restores without a key, and a damaged journal', async () => {
    await mesh().found('a')
    const taken = []
    await did('a', 'memory keep --key-file ./key')
    for (const [old, next] of ['ab', 'bc']) {
      taken.push(await snapshot(old, `on-${old}`))
      await did(old, `backup --no-secrets -o ./${old}.backup`)
      await mesh().end(old)
      await did(next, `restore ./${old}.backup`)
      await mesh().run(next)
      for (const one of taken) await recalls(next, one)
    }
    await says('c', 'doctor --all', /cannot open \d+ roots/)
    await did('c', `journal prove ${taken[0].time} -o ./proof`)
    await did('c', 'journal verify ./proof')
    await did('c', 'memory recover --key-file ./key')
    await says('c', 'memory seal', /^(?!.*locked).* open/s)
    await mesh().end('c')
    await rm(mesh().stage.path('c', 'memory', 'CURRENT'))
    await writeFile(mesh().stage.path('c', 'memory', 'MANIFEST-999999'), 'noise')
    assert.match(await did('c', 'recover --yes'), /journal aside/)
    await mesh().run('c')
    for (const one of taken) await recalls('c', one)
  })

  it('is taken without a quorum, and comes from the backup of another member', async () => {
    await mesh().found('one')
    await addVoter('two', 'one')
    await mesh().end('two')
    const taken = await snapshot('one', 'alone')
    assert.deepEqual([taken.isPinned, (await json('one', `memory ${taken.cid}`)).verified], [false, 'all'])
    await did('one', 'backup --stale --no-secrets --no-content -o ./backup')
    await mesh().end('one')
    await did('two', 'restore ./backup --yes')
    await mesh().run('two')
    await recalls('two', taken, 'one')
  })

  it('is kept by a new cell from its second day, and given up beyond its time and space for good', async () => {
    await mesh().found('one')
    assert.match((await ran('one', 'memory seal')).stderr, /E_MEMORY_OFF/)
    await pass(2)
    await delay(4_400_000)
    assert.equal((await json('one', 'memory ls')).roots.length, 1)
    for (let step = 0; step < 4; step++) await pass(3).then(() => did('one', 'memory seal'))
    await did('one', 'memory keep --for 5d')
    await did('one', 'memory seal')
    const kept = await json('one', 'memory seal')
    assert.ok(Date.now() - Date.parse(kept.from) < 10 * 86_400_000, kept.from)
    await did('one', 'memory keep --for forever --space 4KiB')
    for (let step = 0; step < 4; step++) await pass(1).then(() => did('one', 'memory seal'))
    assert.ok((await json('one', 'memory ls')).bytes <= 4096)
  })

  it('takes at most 200 pins in a year of three full nodes', async () => {
    await mesh().found('one')
    for (const name of ['two', 'three']) await addVoter(name, 'one')
    const { from } = await json('one', 'memory keep')
    // Reports that are in flight during a leap make a clock look ahead of the others, until the next reports come.
    const seal = (name: string) =>
      eventually('a sealing', async () => {
        const { code, stdout, stderr } = await ran(name, 'memory seal --json')
        assert.ok(code === 0 || (stdout + stderr).includes('E_CELL_CLOCK'), stderr)
        return code === 0 && JSON.parse(stdout)
      })
    const counts = []
    for (let day = 0; day < 365; day++) {
      await pass(1)
      for (const name of ['one', 'two']) await seal(name)
      counts.push((await seal('three')).roots.length)
    }
    const kept = await json('one', 'memory ls')
    console.log(`      ${counts.at(-1)} pins after a year, and ${Math.max(...counts)} at most`)
    assert.ok(Math.max(...counts) <= 200)
    assert.deepEqual([kept.from, (await json('two', `memory ${kept.roots[0].cid}`)).verified], [from, 'all'])
  })
})
