import { expect } from 'chai'
import { eventually, Stage } from '../../helpers/processes.ts'
import { runVerb } from '../../helpers/run-verb.ts'
import { loadCases, Scene } from '../../verbs/scene.ts'

const ROLES = ['light', 'witness', 'relay']
const READS =
  /(^| )(ls|status|show|history|followed|get|motions|ps|head|sources|stat|events|series|logs|url|plan|links|hosts|failed|suggest|cat|search|rollup|check|actions|memory|id|doctor)$/
/** These verbs write a file, ask no node, or have a case with a node of its own. */
const LEFT_OUT = /^(get$|(service|config|key|gateway|update) )/
/** These verbs tell of the node that is asked, so two full nodes differ too. */
const OF_ONE_NODE =
  /^(id|status|doctor|memory|search|rollup|(journal|time|task|peer|repo|folder|practice|https|chain|witness|coherence|validator) .*|(alert|coherence) history|signal (ls|show)|function (url|logs)|learn status|tally ls)$/

const cases = await loadCases()
const reading = Object.keys(cases).filter((verb) => READS.test(verb) && !LEFT_OUT.test(verb) && !cases[verb].isEndless)
/** Leaves out what changes between two calls, and the mark of the node that is asked. */
const steady = (text: string) =>
  text
    .replace(' (this)', '')
    .replace(/--path \S+ /g, '')
    .replace(/[\d.]+ ?(m?s|m|[MG]iB)\b|\d+ of 60/g, 'N')
    .replace(/ +/g, ' ')

describe('a mesh with a node of each role', () => {
  let stage: Stage
  const onTerminal = async (node: string, ...args: string[]) =>
    (
      await runVerb({ url: '' }, args, {
        terminal: true,
        flags: { path: stage.path(node), api: undefined, token: undefined },
      })
    ).stdout
  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await stage.run('one')
    const scene = new Scene(stage)
    await scene.saved('epoch', 'export', 'latest')
    await scene.member('two')
    for (const role of ROLES) {
      await stage.did(role, [
        'join',
        await scene.did('invite', '--role', role, '--allow', 'all', '-q'),
        '--name',
        role,
        '--profile',
        'test',
      ])
      await stage.run(role)
    }
  })
  after(() => stage.close())

  for (const node of ['one', 'two', ...ROLES])
    it(`gets a short status and no warning from ${node}, with one verdict`, async () => {
      const status = await eventually('all is well, and all nodes have their rows', async () => {
        const text = await onTerminal(node, 'status')
        return /: all is well\n/.test(text) && text.match(/ now\n/g)?.length === 4 && /signed in/.test(text) && text
      })
      expect(status).to.match(/^NODE +ROLE +ADDRESS +T_SYNC/m)
      expect(status).to.match(new RegExp(`^${node} +\\w+ +this machine`, 'm'))
      expect(status).to.match(/^\w+ +full +127\.0\.0\.1 /m)
      // The path of the node, which a command in the text names, may fold one more line.
      expect(status.trimEnd().split('\n').length - 6, status).to.be.at.most(status.includes('--path') ? 7 : 6)
      expect(await onTerminal(node, 'query', 'status')).to.match(/T_GLOBAL +MADE FROM\n.* clocks\n/)
      expect(await onTerminal(node, 'status', '-l'))
        .to.match(/^T_global: /m)
        .and.not.include('coherence:')
      const doctor = await onTerminal(node, 'doctor')
      expect(doctor).to.match(/^No problems found: all is well\.\n/)
      expect(doctor.trimEnd().split('\n').length, doctor).to.be.at.most(4)
      expect(await stage.did(node, ['doctor'])).not.to.match(/^(WARN|BAD)/m)
    })

  it('shows no warning in a query of all doctors, whose advice is a note in JSON too', async () => {
    const line = ['query', 'doctor', '--all']
    // On a busy machine a node may warn for a moment, as in the tests above.
    const table = await eventually('no doctor warns', async () => {
      const text = await stage.did('one', line)
      return !/^\w+ +(warn|bad) /m.test(text) && text
    })
    expect(table).to.match(/^one +note +backup /m)
    expect(await stage.did('one', [...line, '--where', 'verdict=note', '--json'])).to.contain('"verdict":"note"')
  })

  it('lists the nodes without a vote among the members', async () => {
    for (const text of [await stage.did('one', ['members']), await onTerminal('one', 'members')])
      for (const role of ROLES) expect(text).to.contain(role)
  })

  for (const node of ['one', 'two', 'light', 'witness'])
    it(`shows and finds what ${node} has pinned under the name of its file`, async () => {
      const scene = Object.assign(new Scene(stage), { node })
      const file = await scene.file(`the taxes of ${node}`)
      const name = file.split(/[\\/]/).at(-1)!
      const added = await scene.did('add', file, '--pin', '--wait')
      expect(added.includes('on this node only')).to.equal(node === 'witness')
      expect(await scene.did('pin', 'ls')).to.match(new RegExp(`^baf\\w+ +${name} `, 'm'))
      if (node === 'one') expect(await scene.did('query', 'pins')).to.match(new RegExp(` ${name} +pinned`))
      expect(await scene.did('cat', name)).to.equal(`the taxes of ${node}`)
      const pin = await stage.json(node, ['pin', 'ls', name])
      expect(pin).to.deep.include({ name: '', fileName: name, metadata: {} })
      // The name of another pin comes first.
      await scene.did('add', await scene.file(`the letter of ${node}`), '--pin', '--wait', '--name', name)
      expect(await scene.did('cat', name)).to.equal(`the letter of ${node}`)
      await scene.did('pin', 'add', pin.cid, '--metadata', 'team=sky')
      await scene.did('add', file, '--pin')
      expect((await stage.json(node, ['pin', 'ls', pin.cid])).metadata).to.deep.equal({ team: 'sky' })
    })

  it('lists the pins that a light node keeps by itself after those of its cell', async () => {
    const scene = Object.assign(new Scene(stage), { node: 'light' })
    await scene.did('pin', 'add', await scene.content(), '--local', '--name', 'mine')
    expect(await scene.did('pin', 'ls')).to.match(/\nOn this node only:\n.*\nbaf\w+ +mine /)
  })

  for (const verb of reading)
    it(`answers kairos ${verb} as a full node does, or says why not and where to ask`, async () => {
      const { args = [] } = cases[verb]
      const scene = new Scene(stage)
      const line = [...verb.split(' '), ...(typeof args === 'function' ? await args(scene) : args)]
      expect(scene.node).to.equal('one')
      for (const role of ROLES)
        await eventually(`the ${role} agrees`, async () => {
          const { code, stdout, stderr } = await stage.kairos(role, line)
          if (/E_NOT_IN_ROLE|cannot know|a witness gets only/.test(stderr)) return expect(stderr).to.match(/\bask\b/i)
          if (/E_(PIN|FOLDER)_UNKNOWN/.test(stderr)) return expect(stderr).to.match(/here|this (device|node)/)
          if (OF_ONE_NODE.test(verb)) return [0, 5].includes(code!)
          const full = await stage.kairos('one', line)
          return code === full.code && steady(stdout.split('\nOn this node only:')[0]) === steady(full.stdout)
        })
    })

  it('denies neither a glyph nor an alert of the cell on the witness', async () => {
    for (const verb of ['glyph', 'alert', 'pin']) {
      const { stdout, stderr } = await stage.kairos('witness', [verb, 'ls'])
      expect(stderr).to.match(/witness node has only its own \w+, and cannot know those of its cell/)
      expect(stdout + stderr).not.to.match(/no such glyph|^Alerts are sent nowhere/m)
    }
    expect(await stage.did('witness', ['coherence', '-l'])).not.to.match(/no site sends/)
  })

  it('does not call the chain well on a light node whose only validator is off', async () => {
    await stage.stopAllBut(['two', ...ROLES])
    const doctor = await eventually('the light node misses the validator', async () => {
      const text = await onTerminal('light', 'doctor')
      return /^WARN +chain quorum: this node cannot know/m.test(text) && text
    })
    const status = await onTerminal('light', 'status')
    for (const text of [doctor, status]) expect(text).to.match(/: (nearly all is well|something is wrong)/)
    expect(status).to.match(/^one +full +127\.0\.0\.1 .* ago$/m)
  })
})
