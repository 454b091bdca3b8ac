import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { awaitReady, LEFT_MESH } from '../../node/ops/admin/bring-up.ts'
import { Household } from '../helpers/cell/household.ts'
import { ROOT } from '../helpers/kairos.ts'
import { eventually } from '../helpers/processes.ts'

let mesh: Household

const path = (name: string) => mesh.stage.path(name)
const run = (node: string, command: string) => mesh.kairos(node, ...command.split(' '))
const did = async (node: string, command: string) => (await mesh.did(node, ...command.split(' '))).trim()
const json = async (node: string, command: string) => JSON.parse((await run(node, `${command} --json`)).stdout)
const output = (node: string, command: string) => run(node, command).then(({ stdout, stderr }) => stdout + stderr)
const says = (node: string, command: string, wanted: RegExp) =>
  eventually(`${command} on ${node} says ${wanted}`, async () => wanted.test(await output(node, command)))
const saysNot = (node: string, command: string, unwanted: RegExp) =>
  eventually(`${command} on ${node} does not say ${unwanted}`, async () => !unwanted.test(await output(node, command)))

async function publish(node: string, name: string, content: string | Buffer, flags = ''): Promise<string> {
  await mkdir(path(name), { recursive: true })
  await writeFile(path(`${name}/data`), content)
  return (await run(node, `add -rQ ${path(name)}${flags}`)).stdout.trim()
}

/** Gives a name of alpha a new version, and leaves its audience as it is. */
async function move(name: string, content: string): Promise<string> {
  const cid = await publish('alpha', 'next', content)
  await did('alpha', `name set ${name} ${cid}`)
  return cid
}

async function vote(node: string, on: RegExp): Promise<void> {
  const isAsked = async () => (await json(node, 'validator motions')).motions.find(({ text }) => on.test(text))
  await did(node, `validator vote ${(await eventually(`${node} is asked`, isAsked)).id}`)
}

const isConnected = async (node: string, to: string) =>
  (await json(node, 'peers')).peers.some(({ name, connected }) => name === to && connected)

describe('partners', function () {
  this.timeout(300_000)
  const versions: string[] = []
  const version = () => publish('alpha', 'scans', randomBytes(400_000), ' --with beta')

  before(async () => {
    mesh = await Household.open()
    await mesh.found('alpha', '--cell', 'alpha')
    for (const name of ['beta', 'gamma']) {
      await mesh.join(name, 'alpha', '--operator', name, '--weight', '0')
      await mesh.succeeds(name, 'kv', 'set', 'founded', '1')
      await did(name, 'host allow alpha --space 1MiB')
    }
  })
  after(() => mesh.close())

  it('hear once of each new share, and list it by name', async () => {
    await writeFile(path('notes.txt'), 'notes')
    await did('alpha', `add ${path('notes.txt')} --share beta`)
    await publish('alpha', 'survey', 'first', ' --with beta,gamma --wait')
    await mkdir(path('photos'))
    await did('alpha', `folder add ${path('photos')} --key-file ${path('photos.key')}`)
    await did('alpha', 'folder share photos beta')
    await says('beta', 'status', /^New +alpha now shares .*a folder/m)
    for (const command of ['share ls', 'name ls']) {
      const text = await did('beta', command)
      expect(text).to.match(/^pin +notes.txt +alpha +kairos --path \S+ get baf/m)
      expect(text).to.match(/^folder +photos +alpha +kairos --path \S+ folder join/m)
      expect(text).to.include('alpha/survey')
    }
    expect(await did('alpha', 'share ls')).to.match(/^name +survey +beta,gamma +kairos --path \S+ share rm name/m)
    expect((await json('gamma', 'share ls')).received.rows.map(({ name }) => name)).to.deep.equal(['survey'])
    await mesh.end('beta')
    await publish('alpha', 'later', 'later', ' --name later --share beta')
    await mesh.run('beta')
    await says('beta', 'status', /^New +alpha now shares later;/m)
    await did('beta', 'share ls')
    expect(await did('beta', 'status')).not.to.include('now shares')
  })

  it('see a folder whose home is elsewhere among what leaves their cell', async () => {
    await did('beta', `folder join photos ${path('beta-photos')}`)
    await mesh.end('alpha')
    const text = await did('beta', 'share ls')
    expect(text).to.match(/^folder +\w+ +alpha +kairos --path \S+ folder rm/m)
    expect(text).to.include('What alpha may share with you is missing')
  })

  it('say that a count is partial while the owner is away', async () => {
    expect(await did('beta', 'pin ls')).to.match(/@alpha\/survey .* here /)
    const { cid } = (await json('beta', 'pin ls')).pins.find(({ name }) => name === '@alpha/survey')
    expect(await did('beta', `pin status ${cid}`)).to.include('alpha has not told its count')
    await mesh.run('alpha')
    await says('beta', `pin status ${cid}`, /3 of 3 copies/)
  })

  it('read the newest version that they keep while the owner is away, and not the one that they read last', async () => {
    await publish('alpha', 'counts', 'read', ' --with beta --wait')
    await says('beta', 'cat @alpha/counts/data', /^read/)
    await publish('alpha', 'counts', 'kept', ' --with beta --wait')
    const other = await publish('beta', 'other', 'only labelled', ' --no-pin')
    await did('beta', `pin add ${other} --name @alpha/counts`)
    await mesh.end('alpha')
    await says('beta', 'cat @alpha/counts/data', /E_NAME_UNPROVEN/)
    expect(await did('beta', 'cat @alpha/counts/data --stale')).to.equal('kept')
    await mesh.run('alpha')
    await says('beta', 'cat @alpha/counts/data', /^kept/)
  })

  it('release their copy without the owner keeping that version for good', async () => {
    const cid = (await did('alpha', 'name get counts')).trim()
    await did('alpha', `pin add ${cid} --without beta`)
    await says('beta', `pin status ${cid}`, /released by alpha/)
    await did('alpha', 'name rm counts --yes')
    await saysNot('alpha', 'pin ls -q', new RegExp(cid))
    await says('beta', 'host free alpha --yes', /^nothing/)
    expect(await did('alpha', `pin add ${cid} --without beta`)).to.include(cid)
    expect(await did('alpha', 'pin ls -q')).not.to.include(cid)
  })

  it('are taken out of an audience one by one', async () => {
    const mistyped = await output('alpha', 'share rm survey --from gamma')
    expect(mistyped, mistyped).to.include('share rm name survey --from gamma')
    expect(await did('alpha', 'share rm name survey --from gamma')).to.include('with gamma has ended')
    expect(await did('alpha', 'share ls')).not.to.include('gamma')
    expect(await output('alpha', 'share rm name survey --from gamma')).to.include('no cell gamma in the audience')
    const again = await output('alpha', 'share rm survey --from gamma')
    expect(again).to.include('no cell gamma in the audience').and.not.include('did you mean')
    const cid = await move('survey', 'second')
    await says('beta', `cat ${cid}/data`, /^second/)
    expect((await run('gamma', `cat ${cid}/data`)).stdout).to.equal('')
    const first = await publish('alpha', 'open', 'first', ' --name open --share mesh')
    await move('open', 'second')
    await did('alpha', 'share rm name open --from beta')
    expect(await did('alpha', 'share ls')).to.match(/^name +open +gamma /m)
    expect(await did('gamma', `cat ${first}/data`)).to.equal('first')
  })

  it('read a shared pin by its name once its owner has followed either hint', async () => {
    await publish('alpha', 'plain', 'plain')
    expect(await output('alpha', `add -r ${path('plain')} --share beta`)).to.include('add --name NAME to share a name')
    const hinted = 'name set plain @plain --share'
    await says('beta', 'cat @alpha/plain/data', new RegExp(`${hinted} CELL`))
    await did('alpha', `${hinted} beta`)
    await says('beta', 'cat @alpha/plain/data', /^plain/)
    await publish('alpha', 'other', 'other', ' --share beta')
    await publish('alpha', 'other', 'other', ' --share beta --name other')
    await says('beta', 'cat @alpha/other/data', /^other/)
  })

  it('list a shared space by its name', async () => {
    await did('alpha', 'space create ledger --share beta')
    await says('beta', 'share ls', /^space +ledger +alpha/m)
  })

  it('list the shared glyphs of each other, and not the private ones', async () => {
    await did('alpha', `glyph add ${join(ROOT, 'bootstrap/glyphs/box.md')} -q`)
    expect(await did('beta', 'share ls')).not.to.match(/^glyph /m)
    const cid = (await did('alpha', `glyph add ${join(ROOT, 'bootstrap/glyphs/box.md')} -q --share mesh`)).trim()
    expect(await did('alpha', 'share ls')).to.match(/^glyph .* mesh /m)
    expect(await did('beta', 'share ls')).to.match(
      new RegExp(`^glyph .* alpha +kairos --path \\S+ glyph show ${cid}`, 'm'),
    )
    await did('beta', `glyph show ${cid}`)
  })

  it('are refused before any timeout, and alike for private and missing content', async () => {
    const missing = 'bafybeibnvnquzgd4a55rshixdcawgevohhjqdxxp6sb6wvxb5wwwlqwtn4'
    const secret = await publish('alpha', 'secret', 'secret')
    const ask = async (cid: string) => (await output('beta', `cat ${cid}/data --timeout 5s`)).replaceAll(cid, 'CID')
    expect(await ask(secret)).to.include('E_CONTENT_NOT_FOUND: nobody offers CID')
    expect(await ask(secret)).to.equal(await ask(missing))
    await mesh.end('gamma')
    expect(await output('alpha', `ls ${missing} --timeout 5s`)).to.match(/nobody offers .* gamma cannot be asked/)
  })

  it('wait on a light node for a pin of their own cell that is on its way', async () => {
    await mesh.join('phone', 'alpha', '--role', 'light')
    const cid = await publish('beta', 'late', 'late')
    await did('alpha', `pin add ${cid}`)
    const read = run('phone', `cat ${cid}/data`)
    // A read that began later has been refused when this returns.
    for (let round = 0; round < 2; round++)
      expect(await output('phone', `cat ${await publish('beta', 'own', `own ${round}`)}/data`)).to.include('offers it')
    await did('beta', `pin add ${cid} --share alpha`)
    expect((await read).stdout).to.equal('late')
    await mesh.end('phone')
  })

  it('see the same released versions, and who can free their room', async () => {
    for (const count of [1, 2]) {
      versions.push(await version())
      await says('alpha', `pin status ${versions[count - 1]}`, /at beta: held/)
    }
    await says('beta', `pin status ${versions[0]}`, /released by alpha, stays until 20/)
    expect(await did('beta', 'pin ls')).to.match(/released by alpha, stays until/)
    versions.push(await version())
    await says(
      'alpha',
      `pin status ${versions[2]}`,
      /released versions? takes? room there until .* `kairos host free alpha`/,
    )
    const { released } = (await json('beta', 'host ls')).guests[0]
    expect(released.first.map(({ cid }) => cid)).to.include(versions[0])
    expect((await json('alpha', 'host ls')).hosts[0].released).to.deep.equal(released)
    for (const node of ['alpha', 'beta']) expect(await did(node, 'host ls')).to.match(new RegExp(`${versions[0]} +20`))
    expect(await did('beta', 'host ls')).to.match(/`kairos --path \S+ host free alpha`/)
    expect(await did('alpha', 'host ls')).to.include('`kairos host free`')
  })

  it('free them with one command, and the newest version arrives', async () => {
    expect(await did('beta', 'host free alpha --yes')).to.match(/unpinned \d released version/)
    await says('alpha', `pin status ${versions[2]}`, /at beta: held/)
  })

  it('see the released versions at a host that has no current one', async () => {
    await mesh.run('gamma')
    await says('alpha', 'host ls', /RELEASED AT gamma/)
  })

  it('are not blamed for removing the pin of a released version, which frees its room', async () => {
    await says('beta', `pin status ${versions[1]}`, /released by alpha/)
    await did('beta', `pin rm ${versions[1]} --all-claims`)
    await eventually('the room is free', async () => (await json('beta', 'host ls')).guests[0].usedBytes < 500_000)
    for (const node of ['alpha', 'beta']) expect(await output(node, 'doctor')).not.to.match(/removed|no longer held/)
  })
})

describe('a partnership that ends', function () {
  this.timeout(300_000)
  let [old, open] = ['', '']
  let [tablet, unmet] = ['', '']

  before(async () => {
    mesh = await Household.open()
    await mesh.found('alpha', '--cell', 'alpha')
    await mesh.join('friend', 'alpha', '--operator', 'friend', '--weight', '0')
    await mesh.succeeds('friend', 'kv', 'set', 'founded', '1')
    await mesh.join('beta', 'alpha', '--operator', 'beta')
    await mesh.succeeds('beta', 'kv', 'set', 'founded', '1')
    await mesh.join('tablet', 'beta', '--role', 'light')
    for (const node of ['alpha', 'beta', 'friend']) await did(node, 'host allow mesh --space 1MiB')
    await mesh.connect('tablet', 'alpha')
    await mesh.connect('friend', 'beta')
    old = await publish('alpha', 'survey', 'before', ' --with beta,friend --wait')
    open = await publish('alpha', 'open', 'for all', ' --share mesh')
    await publish('beta', 'theirs', 'kept', ' --with alpha --wait')
    await did('alpha', 'kv set shared/door before')
    await mkdir(path('photos'))
    await writeFile(path('photos/one'), 'first')
    await did('alpha', `folder add ${path('photos')} --key-file ${path('photos.key')} --with beta`)
    await did('alpha', 'folder share photos beta')
    await mesh.succeeds('beta', 'folder', 'join', 'photos', path('their-photos'), '--cell', 'alpha')
    expect(await did('tablet', `cat ${open}/data`)).to.equal('for all')
  })
  after(() => mesh.close())

  it('lets an operator without a vote leave by itself', async () => {
    expect(await did('friend', 'leave --operator --yes')).to.include('friend is no longer an operator')
    await saysNot('alpha', 'share ls', /friend/)
    expect(await did('alpha', 'share ls')).to.match(/name +survey +beta /)
    await mesh.end('friend')
    await mesh.run('friend')
    await says('friend', 'status', /friend has left the mesh/)
    expect(await output('friend', 'cat @alpha/survey/data')).to.include('this cell, friend, has left the mesh')
    await mesh.end('friend')
  })

  it('knows the cell of a light device that is off after a restart', async () => {
    await mesh.join('spare', 'alpha', '--role', 'light')
    await did('alpha', `folder share photos ${await mesh.peerId('tablet')}`)
    await mkdir(path('old'))
    await did('alpha', `folder add ${path('old')} --key-file ${path('old.key')}`)
    // This folder has no guest yet, and an owner that has never reported its release.
    for (const node of ['spare', 'tablet']) await did('alpha', `folder share old ${await mesh.peerId(node)} --as owner`)
    tablet = await mesh.peerId('tablet')
    await mesh.join('unmet', 'beta', '--role', 'light')
    unmet = await mesh.peerId('unmet')
    for (const node of ['spare', 'tablet', 'unmet', 'alpha']) await mesh.end(node)
    await mesh.run('alpha')
    await mesh.succeeds('alpha', 'kv', 'set', 'restarted', '1')
    expect((await did('alpha', 'share ls')).split(tablet)).to.have.length(3)
  })

  it('ends the shares, the copies and the folders of an operator that is voted out', async () => {
    await did('alpha', `folder share photos ${unmet}`)
    await did('alpha', 'validator move remove-operator beta')
    await says('beta', 'status', /your vote is awaited until [^.]+\. Run /)
    await vote('beta', /beta leaves/)
    await saysNot('alpha', 'share ls', /beta/)
    await saysNot('alpha', 'folder status photos', /beta/)
    for (const name of ['photos', 'old']) await saysNot('alpha', `folder status ${name} --json`, new RegExp(tablet))
    await mesh.run('tablet')
    expect((await json('alpha', `pin status ${old}`)).hosts).to.equal(undefined)
    expect(await output('alpha', `pin add ${open} --share beta`)).to.include('knows no cell "beta"')
  })

  it('goes on until it knows the cell of each device', async () => {
    await says('alpha', 'folder status photos --json', new RegExp(unmet))
    await mesh.run('unmet')
    await mesh.dial('unmet', 'alpha')
    await saysNot('alpha', 'folder status photos --json', new RegExp(unmet))
  })

  it('keeps the copies of that operator until they are freed', async () => {
    expect(await did('alpha', 'cat @beta/theirs/data --stale')).to.equal('kept')
    expect(await output('alpha', 'doctor --all')).to.include('still keeps')
  })

  it('gives its nodes nothing new, also of what the whole mesh may read', async () => {
    const cid = await publish('alpha', 'open', 'later', ' --share mesh')
    await did('alpha', 'kv set shared/door later')
    for (const node of ['beta', 'tablet']) {
      await mesh.dial(node, 'alpha')
      for (const command of [`cat ${cid}/data`, 'cat @alpha/open/data', 'kv get shared/door --cell alpha'])
        expect((await run(node, `${command} --timeout 8s`)).stdout, `${command} on ${node}`).not.to.include('later')
    }
  })

  it('tells its nodes so, and then refuses them', async () => {
    await says('beta', 'doctor', /has lost its seat/)
    for (const node of ['beta', 'tablet'])
      await eventually(`${node} is refused`, async () => (await mesh.dial(node, 'alpha')).includes('E_OPERATOR_LEFT'))
    expect(await isConnected('alpha', 'beta')).to.equal(false)
    expect((await json('alpha', 'doctor')).findings.filter(({ ok }) => !ok)).to.deep.equal([])
  })

  it('says on its nodes that the cell has left, instead of telling them to wait', async () => {
    await mesh.end('beta')
    await mesh.run('beta')
    const left = /this cell, beta, has left the mesh/
    expect(await output('beta', 'cat @alpha/survey/data'))
      .to.match(left)
      .and.include('name set survey ')
    for (const command of ['cat @alpha/open/data', 'kv get shared/door --cell alpha', 'name history @alpha/survey'])
      expect(await output('beta', command), command)
        .to.match(left)
        .and.not.include('try again')
    await did('beta', `name set survey ${old}`)
    expect(await did('beta', 'cat @survey/data')).to.equal('before')
    await says('beta', 'folder status photos', left)
    expect(await output('beta', 'status'))
      .to.include('beta has left the mesh')
      .and.not.include('waits for')
    const status = await json('beta', 'status')
    expect((await awaitReady({} as never, async () => status)).reasons).to.eql([LEFT_MESH])
    expect(await json('alpha', 'status')).not.to.have.property('hasLeftMesh')
  })

  it('holds after a restart, and at an operator that joins later', async () => {
    await mesh.end('alpha')
    await mesh.run('alpha')
    await mesh.succeeds('alpha', 'kv', 'set', 'back', '1')
    await mesh.join('gamma', 'alpha', '--operator', 'gamma', '--weight', '0')
    await mesh.succeeds('gamma', 'kv', 'set', 'founded', '1')
    for (const node of ['alpha', 'gamma']) {
      const cid = await publish(node, 'news', `news of ${node}`, ' --share mesh')
      await mesh.dial('beta', node)
      expect((await run('beta', `cat ${cid}/data --timeout 8s`)).stdout).to.equal('')
    }
  })

  it('gives an operator that returns only what the mesh may read', async () => {
    await did('alpha', `validator move operator --cell beta --weight 0 --member ${await mesh.peerId('beta')}`)
    await mesh.connect('beta', 'alpha')
    await says('beta', `cat ${await publish('alpha', 'open', 'again', ' --share mesh')}/data`, /^again/)
    const cid = await move('survey', 'after')
    expect((await run('beta', `cat ${cid}/data --timeout 8s`)).stdout).to.equal('')
  })
})
