import { expect } from 'chai'
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

describe('what names keep private', function () {
  this.timeout(600_000)
  let mesh: Household
  const path = (name: string): string => mesh.stage.path('files', name)
  async function write(name: string, text: string): Promise<string> {
    await mkdir(dirname(path(name)), { recursive: true })
    await writeFile(path(name), text)
    return path(name)
  }
  const did = async (...args: string[]): Promise<string> => (await mesh.did('desk', ...args)).trim()
  const add = async (name: string, text: string, ...flags: string[]) =>
    did('add', '-Q', await write(name, text), ...flags)
  async function said(node: string, ...args: string[]): Promise<string> {
    const { stdout, stderr } = await mesh.kairos(node, ...args)
    return stdout + stderr
  }
  const token = async (name: string, ...rights: string[]) => [
    '--token',
    await did('token', 'create', name, ...rights.flatMap((right) => ['--allow', right]), '-q'),
  ]

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mesh.join('tablet', 'desk', '--role', 'light')
    await mesh.join('beta', 'desk', '--operator', 'beta')
    await mesh.succeeds('tablet', 'pin', 'ls')
    await mesh.succeeds('beta', 'host', 'allow', 'home', '--space', '1GiB')
  })
  after(() => mesh.close())

  describe('from its readers', () => {
    it('a revert or an import shares no version from before the share', async () => {
      const secret = await add('trial', 'with patients')
      await did('name', 'set', 'trial', secret)
      await did('state', 'export', '-o', path('state'))
      await add('trial', 'results 1', '--name', 'trial', '--share', 'beta')
      expect(await said('desk', 'name', 'revert', 'trial'))
        .to.include('from before it was shared with beta')
        .and.include(`name set trial ${secret}`)
      expect(await said('desk', 'state', 'import', path('state'))).to.include('from before it was shared')
      expect(await did('cat', 'trial')).to.equal('results 1')
      await add('trial', 'results 2', '--name', 'trial', '--share', 'beta')
      await did('name', 'revert', 'trial')
      expect(await did('cat', 'trial')).to.equal('results 1')
      await did('name', 'set', 'trial', secret)
      expect(await did('cat', 'trial')).to.equal('with patients')
    })

    it('a revert publishes no version from before the name became public', async () => {
      for (const text of ['draft', 'page 1'])
        await did('name', 'set', 'site', await add('site', text, '--no-pin'), '--keep', '9')
      await did('pin', 'add', '@site', '--follow', '--public')
      expect(await said('desk', 'name', 'revert', 'site')).to.include('from before it became public')
      const second = await add('site', 'page 2', '--no-pin')
      await did('name', 'set', 'site', second)
      await eventually('the pin has followed', async () =>
        (await did('name', 'followed')).includes(`${second} is kept`),
      )
      await did('name', 'revert', 'site')
      expect(await did('cat', 'site')).to.equal('page 1')
    })

    it('a keeper that `--share` drops loses its copy', async () => {
      const cid = await add('survey', 'survey', '--with', 'beta', '--wait')
      await did('name', 'set', 'survey', '@survey', '--share', 'none')
      expect(await did('share', 'ls')).not.to.include(cid.slice(0, 16))
    })
  })

  describe('from a token without the right to pins', () => {
    let ofNames: string[]
    before(async () => {
      ofNames = await token('names', 'content.read', 'name.read', 'name.set', 'name.publish')
    })

    it('setting a name opens none of the files that were added under it', async () => {
      const [secret, own] = [await add('wages', 'the wages'), await add('own', 'own')]
      const told = [
        await said('desk', 'name', 'set', 'wages', own, '--was', own, ...ofNames),
        await said('desk', 'name', 'set', 'wages', own, '--json', ...ofNames),
      ]
      for (const node of ['desk', 'tablet']) {
        expect(await said(node, 'cat', 'wages', ...ofNames)).to.equal('own')
        for (const args of [
          ['cat', '@wages~1'],
          ['cat', '@home/wages~1'],
          ['cat', 'wages', '--at', '1'],
          ['name', 'history', 'wages', '--json'],
          ['name', 'get', 'wages~1'],
          ['name', 'revert', 'wages', '--json'],
        ])
          told.push(await said(node, ...args, ...ofNames))
      }
      expect(told.filter((text) => text.includes(secret) || text.includes('the wages'))).to.deep.equal([])
      expect([await did('cat', 'wages'), await did('cat', 'wages~1')]).to.deep.equal(['own', 'the wages'])
    })

    it('publishing does not turn an added name into a set one', async () => {
      await add('diary', 'the diary')
      expect(await said('desk', 'name', 'publish', 'diary', ...ofNames)).to.include('E_NAME_UNKNOWN')
      expect((await mesh.json('desk', 'name', 'history', 'diary')).kind).to.equal('added')
    })

    it('a refusal does not tell whether a name exists', async () => {
      const narrow = await token('narrow', 'content.read', 'name.read:other', 'name.set:other')
      await did('name', 'set', 'plan-a', await add('plan', 'plan'))
      for (const args of [
        ['cat', 'NAME'],
        ['cat', '@NAME/a'],
        ['name', 'rm', 'NAME~5'],
      ]) {
        const ask = async (name: string) =>
          (await said('desk', ...args.map((arg) => arg.replace('NAME', name)), ...narrow)).replaceAll(name, 'NAME')
        expect(await ask('plan-a')).to.equal(await ask('plan-b'))
      }
    })

    it('`add` does not tell where the earlier version came from', async () => {
      await add('clients/acme/report', 'first')
      const adding = await token('adding', 'content.add', 'pin.write')
      expect(await said('desk', 'add', await write('report', 'second'), ...adding))
        .to.include('came from another place')
        .and.not.include('acme')
    })
  })

  it('an added name does not hide a cell from a token', async () => {
    await mesh.stage.did('beta', ['add', '-', '--name', 'data', '--share', 'home'], { input: 'of beta' })
    await add('beta', 'a file')
    const reading = await token('reading', 'content.read', 'name.read')
    await eventually('it is read', async () => (await said('desk', 'cat', '@beta/data')) === 'of beta')
    expect(await said('desk', 'cat', '@beta/data', ...reading)).to.equal('of beta')
  })
})
