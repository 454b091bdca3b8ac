import { expect } from 'chai'
import { createProgram } from '../../../../node/base/cli/program.ts'
import { kairosHere } from '../../../helpers/here.ts'
import { FAKE_CID as CID, fakeOperations } from '../../../helpers/api/fake-operations.ts'
import { startApi, TOKEN } from '../../../helpers/api/start-api.ts'
import { inFull } from '../../../helpers/in-full.ts'

describe('what a person typed', () => {
  it('is what a refusal names: the flag and the verb, not the parameter of the API', async () => {
    const api = await startApi(fakeOperations())
    const to = ['--api', api.url, '--token', TOKEN]
    const refusal = async (line: string) => (await kairosHere([...line.split(' '), ...to])).stderr
    try {
      expect(await refusal(`pin add ${CID} --rmin 3 --rmax 2`)).to.equal(
        'error E_PARAMETER: --rmin: is above --rmax\n  Run `kairos help pin add`.\n',
      )
      expect(await refusal(`pin add ${CID} --replication 65`)).to.match(/^error E_PARAMETER: --replication: /)
      expect(await refusal('pin status --filter foo')).to.match(/^error E_PARAMETER: --filter: .*pin_error/)
    } finally {
      await api.stop()
    }
  })

  it('is refused without a node if a flag is missing, or a value or a plan cannot be read', async () => {
    const refusal = async (line: string, input = '') => (await kairosHere(line.split(' '), { input })).stderr
    expect(await refusal('tally open faults')).to.match(/E_USAGE: required option '--counters/)
    expect(await refusal('model run smol hi --temperature warm')).to.include('Give a number from 0 to 2')
    expect(await refusal('learn propose - --with a,b', 'name: *other')).to.match(/E_INVALID_INPUT: .*alias/)
  })

  it('is read from stdin if the argument of a message is a dash', async () => {
    for (const verb of ['agent ask', 'agent send', 'collective ask']) {
      const { stderr } = await kairosHere([...verb.split(' '), 'a', 'add', '-'], { input: '{"cut' })
      expect(stderr, verb).to.include('the argument is not JSON: {"cut')
    }
  })

  it('is refused with advice on --certificate if that names a file', async () => {
    const line = ['token', 'create', 'a', '--allow', 'kv.read', '--certificate', import.meta.filename]
    expect((await kairosHere(line)).stderr).to.match(/is not a directory\n +give --certificate a new/)
  })

  inFull.it('may be a verb of another program: ours is named', async () => {
    const hint = async (line: string) => (await kairosHere(line.split(' '))).stderr.split('\n')[1]?.trim()
    for (const line of ['recover --lost', 'recover --new-key --stolen laptop'])
      expect(await hint(line)).not.to.include('pin recover')
    expect(await hint('swarm peers')).to.equal('Run `kairos peers`.')
    expect(await hint('help swarm peers')).to.equal('Run `kairos peers`.')
    expect(await hint('daemon --init')).to.equal('Run `kairos run`.')
    expect(await hint(`status ${CID}`)).to.equal('Run `kairos pin status CID`.')
    expect(await hint('snapshot save keys.db')).to.equal('Run `kairos backup -o FILE`.')
    expect(await hint('compaction 5')).to.equal('Run `kairos kv compact REVISION`.')
    expect(await hint('kv put a b')).to.equal('Run `kairos kv set KEY VALUE`.')
    expect(await hint('kv del a')).to.equal('Run `kairos kv rm KEY`.')
    expect(await hint('agent suspend a')).to.equal('Run `kairos agent pause NAME`.')
    expect(await hint('status --bogus')).to.equal('Run `kairos help status`.')
  })

  it('is no variable that says no', () => {
    const jsonOf = (value: string) => {
      process.env['KAIROS_JSON'] = value
      const program = createProgram().parse([], { from: 'user' })
      delete process.env['KAIROS_JSON']
      return program.opts<{ json?: true }>().json
    }
    expect(['1', 'true', '0', 'false', ''].map(jsonOf)).to.deep.equal([true, true, undefined, undefined, undefined])
  })

  it('may ask for JSON as Kubo does', async () => {
    expect(JSON.parse((await kairosHere(['version', '--enc=json'])).stdout)).to.have.property('version')
    expect((await kairosHere(['version', '--enc=xml'])).code).to.equal(128)
  })

  it('is explained and not run if help stands before a whole command', async () => {
    const cid = 'bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku'
    for (const line of [
      `pin rm ${cid}`,
      'pin rm no-cid',
      'kv set key',
      'member rm two --stolen',
      'signal heat',
      'cat -- x',
    ]) {
      const { code, stdout, stderr } = await kairosHere(['--path', 'no-such-node', 'help', ...line.split(' ')])
      expect([code, stderr], line).to.deep.equal([0, ''])
      expect(stdout, line).to.include(`Usage: kairos ${line.split(' ')[0]} `)
    }
    expect((await kairosHere(['help', 'pin', 'stauts'])).stderr).to.include('status')
  })

  it('is explained by help, to the last verb', async () => {
    expect((await kairosHere(['help', 'pin', 'add'])).stdout).to.match(/^Usage: kairos pin add /)
    expect((await kairosHere(['help', 'bogus'])).code).to.equal(128)
    expect((await kairosHere(['--version'])).stdout).to.match(/^kairos \d+\.\d+\.\d+\n$/)
  })
})
