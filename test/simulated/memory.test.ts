import assert from 'node:assert/strict'
import { mkdir, rm } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { useMemories } from '../helpers/sensing/memories.ts'
import { state } from '../simulation/system/kernel.ts'

describe('memory', function () {
  // Mocha would count the leaps of the calendar. Every wait has a limit of its own.
  this.timeout(0)
  const { mesh, ran, did, json, says, snapshot, recalls, addVoter } = useMemories()

  it('stays readable on a node and its witness through two restores of one backup', async () => {
    await mesh().found('one')
    await mesh().join('notary', 'one', '--role', 'witness')
    await says('notary', 'witness ls', /one/)
    const taken = [await snapshot('one', 'before')]
    await did('one', 'backup --no-content -o ./backup')
    for (const generation of [1, 2]) {
      taken.push(await snapshot('one', `lost-${generation}`))
      await says('notary', 'journal ls --peer one --json', new RegExp(taken.at(-1).cid))
      await mesh().end('one')
      await rm(mesh().stage.path('one'), { recursive: true })
      await did('one', 'restore ./backup')
      await mesh().run('one')
      await did('one', 'share confirm')
      await says('notary', 'witness ls --json', new RegExp(`/${generation}"`))
      for (const one of taken) for (const node of ['one', 'notary']) await recalls(node, one, 'one')
    }
    await says(
      'one',
      'journal ls --from 1d --limit 1000 --json',
      new RegExp(taken.map(({ cid }) => cid).join('.*'), 's'),
    )
    await says('one', 'memory ls --all', /before.*lost-1.*lost-2/s)
    await mesh().end('notary')
    for (const { time, note } of taken) {
      await did('one', `journal prove ${time} -o ./${note}`)
      assert.equal((await json('one', `journal verify ./${note}`)).row.time, time)
    }
  })

  it('of nodes that are gone is found by name from a light node', async () => {
    await mesh().found('one')
    await mesh().join('old', 'one', '--role', 'light', '--allow', 'all')
    const taken = await snapshot('old', 'meter')
    await says('one', 'witness ls', /^old .*whole/m)
    await says('one', 'journal ls --peer old --json', new RegExp(taken.cid))
    await mesh().end('old')
    await did('one', 'member rm old --lost')
    await mesh().join('site', 'one', '--role', 'light', '--allow', 'all')
    await recalls('site', taken, 'old')
    assert.match((await ran('site', `memory ${taken.time} --peer nobody`)).stderr, /E_MEMBER_UNKNOWN/)
    assert.match((await ran('site', `memory ${taken.cid.slice(0, 40)}`)).stderr, /E_CID_INVALID/)
    state.calendarMs += 3_600_000
    await says('one', 'memory 1s --peer old', /memory \S+ --peer old` shows its last state/)
    await did(
      'next',
      `join ${(await did('one', 'invite --role light --allow all -q')).trim()} --name old --profile test`,
    )
    await mesh().run('next')
    await recalls('next', taken)
    await recalls('site', taken, 'old')
    await did('next', `journal prove ${taken.time} -o ./proof`)
    await says('next', 'journal ls --from 1d --limit 1000', /\* .*snapshot/)
    assert.equal(
      (await did('site', 'journal ls --from 1d --limit 1000 --peer old --json')).match(/"type":"snapshot"/g).length,
      1,
    )
    await did('next', 'coherence history --from 1d')
    assert.doesNotMatch((await ran('next', 'journal ls --from 1d')).stderr, /reaches no full node/)
    await mesh().end('one')
    for (const verb of ['journal ls', 'coherence history'])
      await says('next', `${verb} --from 1d`, /reaches no full node/)
  })

  it('is announced on a cell’s first day, and named by doctor where it cannot be read', async () => {
    await did('one', 'init --name one --profile test')
    const aside = mesh().stage.path('one', 'memory.old-1')
    await mkdir(aside, { mode: 0o700 })
    await mesh().run('one')
    await says('one', 'memory ls', /sealing: +begins after 2/)
    await says('one', 'doctor --all', /memory\.old-1 was not read in full/)
    await rm(aside, { recursive: true })
    assert.doesNotMatch((await ran('one', 'doctor')).stdout, /memory\.old-1/)
    await addVoter('two', 'one')
    await says('two', 'memory ls', /sealing: +not begun; a new cell/)
  })

  it('is recovered from a host with each of its keys, and a revoked key says what it lacks', async () => {
    await did('beta', 'init --name beta --cell beta --profile test')
    await mesh().run('beta')
    await mesh().join('alpha', 'beta', '--cell', 'alpha', '--rights', 'issue', 'found')
    await mesh().admit('alpha', 'beta')
    await did('beta', 'host allow alpha --space 100MiB')
    const keep = async (flags: string) => {
      await snapshot('alpha', 'moment')
      await did('alpha', `memory keep ${flags}`)
      for (let round = 0; round < 3; round++) await delay(5000).then(() => did('alpha', 'memory seal'))
      return json('alpha', 'memory ls')
    }
    await keep('--with beta --key-file ./first')
    const { roots, recoveryKeys } = await keep('--for 365d --key-file ./second')
    assert.equal(recoveryKeys, 2)
    await mesh().join('site', 'beta', '--role', 'light', '--allow', 'all')
    for (const key of ['./first', './second']) {
      for (const { cid } of roots)
        assert.equal((await json('site', `memory show ${cid} --key-file ${key}`)).verified, 'all')
      const { problems, nodes } = await json('site', `memory recover --key-file ${key}`)
      assert.deepEqual({ problems, nodes }, { problems: [], nodes: ['alpha'] })
    }
    assert.equal((await keep('--key-file ./second --revoke-other-keys')).recoveryKeys, 1)
    const { code, stdout } = await ran('site', 'memory recover --key-file ./first')
    assert.deepEqual([code, /does not open \d+ further part/.test(stdout)], [5, true], stdout)
  })

  it('is read and verified a month later from a host, with the recovery key alone', async () => {
    await did('beta', 'init --name beta --cell beta --profile test')
    await mesh().run('beta')
    await mesh().join('alpha', 'beta', '--cell', 'alpha', '--rights', 'issue', 'found')
    await mesh().admit('alpha', 'beta')
    await did('beta', 'host allow alpha --space 100MiB')
    const taken = await snapshot('alpha', 'meter')
    await mesh().join('site', 'alpha', '--role', 'light', '--allow', 'all')
    const ofSite = await snapshot('site', 'hall')
    const regret = await snapshot('alpha', 'regret')
    await says('alpha', 'witness ls', /^site .*whole/m)
    await says('alpha', 'journal ls --peer site --json', new RegExp(ofSite.cid))
    await says('alpha', `pin status ${ofSite.cid} --json`, /"pinned": ?1/)
    await mesh().end('site')
    // The first stretches are older than the key.
    await did('alpha', 'memory keep')
    assert.match((await ran('alpha', 'memory keep --with beta')).stderr, /E_MEMORY_KEY/)
    await did('alpha', 'memory keep --with beta --key-file ./key')
    const foreign = await snapshot('beta', 'foreign')
    await did('alpha', `pin add ${foreign.cid} --with beta --wait`)
    for (let step = 0; step < 6; step++) {
      state.calendarMs += 6 * 86_400_000
      await delay(2000)
      await did('alpha', `name set day-${step} ${taken.cid}`)
      await did('alpha', 'task run seal-memory')
    }
    await did('alpha', `memory rm ${regret.cid} --yes`)
    const { roots } = await json('alpha', 'memory seal')
    assert.ok(roots.length < 6 && roots.every(({ heldAt }) => heldAt[0] === 'beta'), JSON.stringify(roots))
    await mesh().end('alpha')
    await rm(mesh().stage.path('alpha'), { recursive: true })
    assert.equal((await json('beta', `memory ${roots[0].cid}`)).verified, 'checkpoint')
    assert.equal((await json('beta', `memory show ${roots[0].cid} --key-file ./key`)).verified, 'all')
    await mesh().join('rescue', 'beta', '--cell', 'rescue', '--rights', 'issue', 'found')
    await says('rescue', 'memory recover --key-file ./key', /Verified \d+ parts of the journals.*alpha.*not pinned/s)
    await recalls('rescue', taken, 'alpha')
    assert.partialDeepStrictEqual(await json('rescue', `memory ${taken.cid}`), { verified: 'all', time: taken.time })
    const { stdout } = await ran('beta', 'memory recover --key-file ./key --json')
    const { reason, problems, snapshots } = JSON.parse(stdout)
    assert.deepEqual({ reason, problems, snapshots }, { reason: null, problems: [], snapshots: 3 })
    // The host still has the block from before it was forgotten.
    for (const node of ['rescue', 'beta'])
      assert.doesNotMatch((await ran(node, `memory ${regret.time} --peer alpha`)).stdout, /regret/)
    for (const { cid } of [taken, ofSite])
      assert.match(await did('beta', 'pin ls'), new RegExp(`${cid} +kairos-memory:snapshot`))
    assert.equal((await json('beta', `memory ${roots[0].cid}`)).verified, 'all')
    await mesh().end('beta')
    await mesh().run('beta')
    assert.equal((await json('beta', `memory ${ofSite.cid}`)).name, 'site')
    await recalls('beta', taken, 'alpha')
    await did('beta', `pin rm ${foreign.cid}`)
    await says('beta', 'memory recover --key-file ./key', new RegExp(`no recovered journal.*${foreign.cid}`))
    await did('beta', 'memory keep --for 5d')
    await says('beta', 'memory recover --key-file ./key', /will give up the oldest \d+ again/)
  })
})
