import { mkdir } from 'node:fs/promises'
import { expect } from 'chai'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

describe('several owners', function () {
  this.timeout(600_000)
  let mesh: Household

  const waitingAt = async (node: string) =>
    JSON.parse((await mesh.kairos(node, 'status', '--json')).stdout).waiting ?? []
  const told = (node: string, pattern: RegExp) =>
    eventually(`${node} is told ${pattern}`, async () =>
      (await waitingAt(node)).find((one) => pattern.test(one.message)),
    )
  const invite = async (name: string, ...flags: string[]) => mesh.join(name, 'desk', '--operator', name, ...flags)
  const works = (node: string) => mesh.succeeds(node, 'kv', 'set', 'founded', '1')
  const move = (node: string, ...args: string[]) => mesh.json(node, 'validator', 'move', 'policy', ...args)
  async function answer(node: string, pattern: RegExp, ...flags: string[]) {
    const [{ verb, args }] = (await told(node, pattern)).actions
    return mesh.json(node, ...verb.split(' '), ...args, ...flags)
  }

  describe('with one vote each', () => {
    let ticketOfBeta: string
    before(async () => {
      mesh = await Household.open()
      await mesh.found('desk')
      ticketOfBeta = (await mesh.did('desk', 'invite', '-q', '--operator', 'beta')).trim()
      await invite('beta')
      await works('beta')
      await invite('gamma')
    })
    after(() => mesh.close())

    it('tell a newcomer and its inviter calmly whose vote is awaited', async () => {
      await told('gamma', /gamma waits for the vote of beta .* until \d{4}-\d\d-\d\d/)
      expect(await told('desk', /waits for the vote of beta/)).to.include({ waitsFor: 'others' })
      expect(await mesh.did('gamma', 'doctor'))
        .to.include('No problems found')
        .and.not.include('recover')
      expect(await mesh.did('gamma', 'status').catch(String)).not.to.include('something is wrong')
      expect(await mesh.json('gamma', 'recover')).to.deep.include({ problems: [], steps: [] })
    })

    it('admit it by the command that status shows', async () => {
      expect(await answer('beta', /gamma joins/)).to.include({ state: 'carried' })
      await works('gamma')
      expect(await waitingAt('beta')).to.deep.equal([])
    })

    it('close a motion as soon as it cannot pass', async () => {
      const { id } = await move('desk', 'doubleVote=note')
      expect(await answer('beta', /doubleVote/, '--no')).to.include({ state: 'defeated' })
      await eventually('nobody is asked any more', async () => (await waitingAt('gamma')).length === 0)
      expect((await mesh.kairos('gamma', 'validator', 'vote', id)).stderr).to.include('was defeated already')
    })

    it('let only its mover withdraw a motion', async () => {
      const { id } = await move('desk', 'maxValidators=5')
      await told('beta', /maxValidators/)
      expect((await mesh.kairos('beta', 'validator', 'withdraw', id)).stderr).to.include('E_GOVERNANCE_MOVER')
      expect(await mesh.json('desk', 'validator', 'withdraw', id)).to.include({ state: 'withdrawn' })
    })

    it('let a motion lapse at its deadline', async () => {
      await move('desk', 'maxValidators=4', '--for', '5s')
      await eventually(
        'it has lapsed',
        async () => (await mesh.json('beta', 'validator', 'motions')).motions.length === 0,
      )
    })

    it('tell a newcomer who has voted against it, and do not ask again', async () => {
      await invite('delta', '--weight', '0')
      await answer('gamma', /delta joins/, '--no')
      await told('delta', /ended, because gamma voted against it/)
      for (const verb of ['status', 'doctor'])
        expect((await mesh.kairos('delta', verb)).stdout)
          .to.include('`kairos validator move operator --cell delta --weight 0 ')
          .and.not.match(/all is well|waiting to be admitted/)
      await eventually('the invitation has ended', async () => (await waitingAt('desk')).length === 0)
      await mesh.end('delta')
    })

    it('vote by themselves only for the terms of their own invitation', async () => {
      const ticket = (await mesh.did('desk', 'invite', '-q', '--operator', 'late', '--weight', '0')).trim()
      const { peerId } = await mesh.json('late', 'join', ticket, '--name', 'late', '--profile', 'test')
      const terms = ['--name', 'late', '--cell', 'late', '--weight', '1', '--member', peerId]
      const other = await mesh.json('beta', 'validator', 'move', 'operator', ...terms)
      await told('desk', /beta proposes "late joins/)
      await mesh.run('late')
      await told('beta', /late joins as an operator with no vote/)
      await told('desk', /beta proposes "late joins/)
      await mesh.did('beta', 'validator', 'withdraw', other.id)
      await answer('beta', /late joins/, '--no')
      await mesh.end('late')
    })

    it('let nobody wait for a newcomer that was refused', async () => {
      const [own, other] = [mesh.stage.path('notes'), mesh.stage.path('notes at beta')]
      await mkdir(own)
      await mesh.did('desk', 'folder', 'add', own, '--key-file', mesh.stage.path('notes.key'))
      await mesh.did('desk', 'folder', 'share', 'notes', 'beta')
      await mesh.did('beta', 'folder', 'join', 'notes', other)
    })

    it('name the cells after a typo in one', async () => {
      expect((await mesh.kairos('beta', 'ls', '@gama/survey')).stderr).to.match(/cells are called .*gamma/)
      const { stderr } = await mesh.kairos('beta', 'validator', 'move', 'operator', '--cell', 'gama', '--weight', '1')
      expect(stderr).to.match(/no operator with the cell gama\n.*gamma/)
    })

    it('find all that in the log', async () => {
      const expected = [
        'beta is connected',
        'desk leads the cell',
        'home has made the motion',
        'beta has voted against',
        'was withdrawn',
        'has lapsed',
        'has passed',
        'delta is no longer connected',
      ]
      const read = () => mesh.did('desk', 'log', 'tail', '--no-follow')
      await eventually('the last line is there', async () => (await read()).includes(expected.at(-1)!))
      const log = await read()
      expect(expected.filter((text) => !log.includes(text))).to.deep.equal([])
    })

    it('call the ticket of an operator that has joined used', async () => {
      const { stderr } = await mesh.kairos('late', 'join', ticketOfBeta, '--profile', 'test')
      expect(stderr).to.include('E_TICKET_USED')
    })

    it('refuse an invitation that cannot work', async () => {
      for (const [flags, cause] of [
        ['beta', 'is an operator already'],
        ['heavy --weight 5', 'a third of the weight'],
        ['many --uses 2', 'one full node'],
      ])
        expect((await mesh.kairos('desk', 'invite', '--operator', ...flags.split(' '))).stderr).to.include(cause)
    })

    it('approve a restored owner by five words, and keep an open motion', async () => {
      const { id } = await move('desk', 'maxValidators=6')
      await mesh.did('gamma', 'backup', '-o', mesh.stage.path('gamma.backup'))
      await mesh.end('gamma')
      await eventually('the log tells of the halt', async () =>
        /does not advance.*gamma/.test(await mesh.did('beta', 'log', 'tail', '--no-follow')),
      )
      await mesh.did('spare', 'recover', '--backup', mesh.stage.path('gamma.backup'), '--yes')
      mesh.move('spare', 'gamma')
      await mesh.run('spare')
      const { words } = await eventually('it asks', async () =>
        JSON.parse((await mesh.kairos('spare', 'recover', '--yes', '--json')).stdout),
      )
      const other = `${words.split('-').slice(1).join('-')}-wrong`
      await told('desk', new RegExp(`gamma asks .* ${words}`))
      expect((await mesh.kairos('desk', 'recover', '--accept', other, '--yes')).stderr).to.include(
        'no connected operator',
      )
      await answer('desk', /gamma asks/, '--yes')
      expect((await waitingAt('desk')).map(({ check }) => check)).not.to.include('request')
      await told('beta', /gamma asks/)
      await mesh.did('beta', 'recover', '--accept', ...words.toUpperCase().split('-'), '--yes')
      await answer('beta', /maxValidators 6/)
      expect(await answer('spare', /maxValidators 6/)).to.include({ id, state: 'carried' })
    })
  })

  describe('of whom one has four machines, and one has no vote', () => {
    const NODES = ['desk', 'two', 'three', 'four']

    before(async () => {
      mesh = await Household.open()
      await mesh.found('desk')
      for (const name of NODES.slice(1)) await mesh.join(name, 'desk')
      await eventually(
        'all four vote',
        async () => (await mesh.json('desk', 'validators')).next.validators.length === 4,
      )
      await invite('friend', '--weight', '0')
      await works('friend')
    })
    after(() => mesh.close())

    it('find nothing wrong at the friend, whom no epoch counts', async () => {
      await eventually('doctor is content', async () =>
        (await mesh.kairos('friend', 'doctor')).stdout.includes('No problems'),
      )
      const { operators, next } = await mesh.json('friend', 'validators')
      expect([operators.find(({ cell }) => cell === 'friend').weight, next.validators.length]).to.deep.equal([0, 4])
      expect((await mesh.kairos('friend', 'invite', '--operator', 'other')).stderr).to.include('with a vote')
    })

    it('decide with one command while the friend is off', async () => {
      await mesh.end('friend')
      expect(await move('three', 'doubleVote=note')).to.include({ state: 'carried' })
      expect((await mesh.json('desk', 'doctor')).findings.filter(({ ok }) => !ok)).to.deep.equal([])
    })

    it('recover the chain without the friend, who keeps its place', async () => {
      for (const name of NODES.slice(1)) await mesh.end(name)
      await mesh.did('desk', 'recover', '--lost', ...NODES.slice(1), '--yes')
      await mesh.run('desk')
      await mesh.succeeds('desk', 'validator', 'move', 'policy', 'doubleVote=remove')
      expect((await mesh.json('desk', 'validators')).operators.map(({ cell }) => cell)).to.include('friend')
    })

    it('give the friend a vote by the command that invite names', async () => {
      const { stderr } = await mesh.kairos('desk', 'invite', '--operator', 'friend')
      const words = /(validator move .*)N`/.exec(stderr)![1]!.trim().split(' ')
      expect(await mesh.json('desk', ...words, '1')).to.include({ text: 'friend gets a vote of weight 1' })
    })
  })
})
