// Plants markers in the data of features, and asks for them as the limited members and the tokens of the same cell.
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as dagPb from '@ipld/dag-pb'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { expect } from 'chai'
import { createIPNSRecord, marshalIPNSRecord } from 'ipns'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { LIGHT_RIGHTS } from '../../../../node/base/host/member-limit.ts'
import { sampleOf } from '../../../helpers/api/access-samples.ts'
import { ROUTES } from '../../../helpers/api/routes.ts'
import { Household } from '../../../helpers/cell/household.ts'
import { tinyLlama } from '../../../helpers/compute/model-files.ts'
import { Markers } from '../../../helpers/privacy/markers.ts'
import { eventually } from '../../../helpers/processes.ts'
import { ROOT } from '../../../helpers/kairos.ts'

const RIGHTS = [...LIGHT_RIGHTS.filter((right) => !/pin.own|folder/.test(right)), 'pin.write', 'name.set', 'job.run']
const READS = ROUTES.filter(({ method, policy, live }) => method === 'GET' && policy !== 'none' && !live)

describe('the data of features', function () {
  this.timeout(240_000)
  const markers = new Markers()
  const mark = (label: string) => markers.text(label)
  /** The CIDs of guarded blocks, and one token for the full node and the light one that has all rights. */
  const secrets = new Map<string, string>()
  let mesh: Household
  let token: string

  const did = async (node: string, line: string) => (await mesh.did(node, ...line.split(' '))).trim()
  const attempt = (node: string, line: string) => mesh.kairos(node, ...line.split(' '))
  const file = async (name: string, content: string | Buffer) => {
    await writeFile(mesh.stage.path(name), content)
    return mesh.stage.path(name)
  }
  async function open(node: string, path: string, { as, ...init }: RequestInit & { as?: string } = {}) {
    const read = async (name) => (await readFile(mesh.stage.path(node, name), 'utf8')).trim()
    const headers = { authorization: `Bearer ${as ?? (await read('api.token'))}`, ...init.headers }
    return fetch(`${await read('api')}${path}`, { ...init, headers, signal: AbortSignal.timeout(3000) })
  }
  async function request(...given: Parameters<typeof open>) {
    const answer = await open(...given)
    return { status: answer.status, body: Buffer.from(await answer.arrayBuffer()) }
  }
  const block = (node: string, cid: string, as?: string) =>
    request(node, `/api/v0/block/get?arg=${cid}`, { method: 'POST', as })
  const directoryOf = (cid: string, Name: string) =>
    dagPb.encode({ Data: Uint8Array.of(8, 1), Links: [{ Name, Hash: CID.parse(cid) }] })
  async function linkTo(node: string, cid: string, as?: string, name = 'loot'): Promise<string> {
    const body = new FormData()
    body.append('file', new Blob([directoryOf(cid, name)]))
    const put = await request(node, '/api/v0/block/put?cid-codec=dag-pb', { method: 'POST', body, as })
    return JSON.parse(`${put.body}`).Key
  }

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mesh.join('tablet', 'desk', '--role', 'light')
    await mesh.join('laptop', 'desk', '--role', 'light', '--allow', 'all')
    await mesh.join('friend', 'desk', '--cell', 'friend', '--rights', 'issue', 'found')
    await mesh.connect('tablet', 'laptop')
    token = await did(
      'desk',
      `token create app -q --allow ${[...RIGHTS, 'event.read', 'search.read'].join(' --allow ')}`,
    )

    await did('desk', 'signal add heat --push --level --keep 1d')
    await did('desk', `signal import heat ${await file('heat.csv', 'time,value\n2027-01-01 12:00,12.5\n')}`)
    const script = `export default (job) => job.env.A + '${mark('result of a job').slice(1)}'`
    const input = await file('input.txt', mark('input of a job'))
    await did('desk', `job run ${await file('pay.js', script)} --env A=m --input in=${input}`)
    await did('desk', `model add ${await file('tiny.gguf', tinyLlama('tiny'))} --name tiny`)
    const agent = `export default { keep(text, me) { me.state.text = text; return '${mark('script of an agent')}' } }`
    await did('desk', `agent start clerk ${await file('agent.js', agent)}`)
    await did('desk', `agent ask clerk keep "${mark('state of an agent')}"`)
    const handler = `export default { fetch: () => new Response('${mark('script of a function')}') }`
    await did('desk', `function deploy greet ${await file('greet.js', handler)}`)
    await did(
      'desk',
      `data add visits ${await file('visits.csv', `x,kind\n1,${mark('row of a data set')}\n`)} --budget 8`,
    )
    const glyph = await did('desk', `glyph add ${join(ROOT, 'bootstrap/glyphs/box.md')} -q`)
    await did('desk', `practice remind ${glyph} --at 21:30`)
    for (const [node, where] of [
      ['desk', ''],
      ['laptop', ' --local'],
    ]) {
      const cid = await did(node, `add -Q --no-pin ${await file('session.json', mark(`session at ${node}`))}`)
      await did(node, `pin add ${cid} --metadata type=practice${where}`)
      secrets.set(`session at ${node}`, cid)
    }

    for (const { cid, name, claims = [], metadata } of (await mesh.json('desk', 'pin', 'ls', '--features')).pins)
      if (metadata.type === 'model' || claims.some(({ kind }) => kind === 'job' || kind === 'readings'))
        secrets.set(`${name} ${cid}`, cid)
    const result = [...secrets].find(([label]) => label.startsWith('job result'))![1]
    secrets.set('result', result)
    secrets.set('stdout', (await mesh.json('desk', 'stat', `${result}/stdout`)).cid)
    expect([...secrets.keys()].join())
      .to.match(/readings|heat/)
      .and.match(/job input/)
    // The laptop may read all of it, and keeps what it has read.
    for (const [label, cid] of secrets) {
      const { status, body } = await block('laptop', cid)
      expect(status, label).to.equal(200)
      markers.bytes(`block of ${label}`, body.subarray(-64))
      markers.cid(`CID of ${label}`, cid)
    }
  })
  after(() => mesh.close())

  it('is in no answer to a caller that has the default rights', async () => {
    await eventually('the index has the result', async () =>
      (await did('desk', `search ${mark('result of a job')}`).catch(() => '')).includes('stdout'),
    )
    const askers = [['desk'], ['tablet'], ['friend'], ['desk', token], ['laptop', token]] as const
    const more = [
      '/api/v1/pins?features=true',
      '/api/v1/pins?local=true',
      '/api/v1/pins/statuses?features=true',
      '/api/v1/query?what=pins&all=true',
    ]
    const paths = READS.flatMap((route) => {
      const sample = sampleOf(route)
      return sample === undefined ? [] : `${route.path}?${new URLSearchParams(sample as Record<string, string>)}`
    })
    await Promise.all(
      askers.map(async ([node, as]) => {
        const note = (place: string, bytes: Buffer) => markers.search(`${node}${as ? ' token' : ''}`, place, bytes)
        for (const path of [...more, ...paths])
          note(path, (await request(node, path, { as }).catch(() => undefined))?.body ?? Buffer.of())
        const search = await attempt(node, `search ${mark('result of a job')} --json${as ? ` --token ${as}` : ''}`)
        expect(search.stdout.includes('stdout')).to.equal(node === 'desk' && as === undefined)
      }),
    )
    // The name of a model is a name like any other.
    const leaks = ['tablet', 'friend', 'desk token', 'laptop token'].flatMap((asker) =>
      Object.entries(markers.seenBy(asker)).filter(([label, place]) => !(/tiny/.test(label) && /name/.test(place))),
    )
    expect(leaks).to.deep.equal([])
    expect(markers.seenBy('desk')).to.include.keys('CID of result', 'CID of session at desk')
  })

  it('is in no event that a token gets', async () => {
    const page = await did('desk', `add -Q ${await file('page.txt', 'a page')}`)
    async function eventsUntilPage(as?: string): Promise<string> {
      let heard = ''
      for await (const chunk of (await open('desk', '/api/v1/events?cursor=0', { as })).body!)
        if ((heard += Buffer.from(chunk)).includes(page)) break
      // The name of a model is a name like any other.
      return heard.replaceAll(/^event: name\n.*\n.*/gm, '')
    }
    const [ofOwner, ofToken] = [await eventsUntilPage(), await eventsUntilPage(token)]
    expect(ofOwner).to.include(secrets.get('result'))
    expect(ofToken).to.include(page)
    expect([...secrets].filter(([, cid]) => ofToken.includes(cid))).to.deep.equal([])
  })

  it('is refused to a token that knows its CID, with the name of the missing right', async () => {
    for (const node of ['desk', 'laptop'])
      for (const [label, cid] of secrets) {
        if (node === 'desk' && label === 'session at laptop') continue
        const { body } = await block(node, cid, token)
        expect(`${body}`, `${label} at ${node}`).to.match(/(job|readings|model|practice)\.read/)
      }
    for (const line of [
      'cat CID/stdout',
      'ls CID',
      'stat CID',
      `get CID -o ${mesh.stage.path('out')}`,
      'diff CID CID/stdout',
    ])
      expect(
        (await attempt('desk', `${line.replaceAll('CID', secrets.get('result')!)} --token ${token}`)).code,
        line,
      ).to.equal(8)
  })

  it('is not the old side of a comparison', async () => {
    const empty = await linkTo('desk', await did('desk', `add -Q ${await file('other.txt', 'other text')}`))
    const path = `/api/v1/tree?path=${empty}&since=${secrets.get('result')}`
    expect(`${(await request('desk', path)).body}`).to.include('stdout')
    expect(`${(await request('desk', path, { as: token })).body}`)
      .to.include('loot')
      .and.not.include('stdout')
  })

  it('reaches no limited member that knows its CID, also not through a light node that has it', async () => {
    const answers = await Promise.all([...secrets.values()].map((cid) => block('tablet', cid).catch(() => undefined)))
    expect(answers.filter((answer) => answer?.status === 200)).to.deep.equal([])
    for (const node of ['tablet', 'friend']) markers.searchDisk(`disk of ${node}`, mesh.stage.path(node))
    for (const node of ['tablet', 'friend'])
      expect(Object.keys(markers.seenBy(`disk of ${node}`)).filter((label) => !label.startsWith('CID'))).to.deep.equal(
        [],
      )
  })

  it('does not become ordinary content through a pin, a name or a job of such a caller', async () => {
    const [stdout, program] = [secrets.get('stdout')!, await file('copy.js', 'export default () => 1')]
    for (const [node, as] of [['desk', token], ['laptop', token], ['tablet']] as const) {
      const parent = await linkTo(node, stdout, as)
      const lines = [
        `pin add ${stdout}`,
        `pin add ${parent}`,
        ...(as ? [`name set loot ${parent}`, `cat ${parent}/loot`] : []),
      ]
      if (node === 'desk') lines.push(`job run ${program} --input in=${parent}`)
      for (const line of lines)
        expect((await attempt(node, as ? `${line} --token ${as}` : line)).stderr, `${line} at ${node}`).to.include(
          'job.read',
        )
    }
  })

  it('does not become ordinary content through a block that arrives after its pin or its name', async () => {
    const stdout = secrets.get('stdout')!
    const ways = { pin: ['desk', 'pin add'], name: ['desk', 'name set late'], light: ['laptop', 'pin add'] }
    for (const [name, [node, line]] of Object.entries(ways)) {
      const late = `${CID.createV1(dagPb.code, await sha256.digest(directoryOf(stdout, name)))}`
      const asked = attempt(node, `${line} ${late} --token ${token}`)
      await eventually('it is pinned', async () => (await attempt('desk', `pin ls ${late}`)).code === 0)
      await linkTo('desk', stdout, token, name)
      expect((await asked).code, name).to.equal(0)
      await eventually('it is held', async () => (await mesh.json('desk', 'pin', 'status', late)).pinned > 0)
      expect((await attempt('desk', `cat ${late}/${name} --token ${token}`)).stderr, name).to.include('job.read')
    }
  })

  it('is not read by a job through a block that arrives after its submission', async () => {
    const stdout = secrets.get('stdout')!
    const late = CID.createV1(dagPb.code, await sha256.digest(directoryOf(stdout, 'job')))
    const line = `job run ${mesh.stage.path('copy.js')} --input in=${late} --token ${token} --timeout 2s`
    const jobs = await did('desk', 'job ls -q')
    expect((await attempt('desk', line)).code).to.equal(7)
    expect(await did('desk', 'job ls -q')).to.equal(jobs)
  })

  it('does not become ordinary content through an imported name', async () => {
    const versions = [{ cid: secrets.get('result'), by: (await mesh.json('desk', 'id')).peerId, time: new Date() }]
    const body = JSON.stringify({ rows: [{ type: 'name', name: 'taken', kind: 'set', versions }] })
    const headers = { 'content-type': 'application/json' }
    const answer = await request('desk', '/api/v1/names/import', { method: 'POST', headers, body, as: token })
    expect(JSON.parse(`${answer.body}`).refused).to.have.nested.property('0.code', 'E_FORBIDDEN')
  })

  it('is like all private content not shared by a token that may neither read it nor has added it', async () => {
    const rights = ['content.add', 'pin.write', 'share.write', 'name.set:site']
    const deploy = await did('desk', `token create deploy -q --allow ${rights.join(' --allow ')}`)
    const diary = await did('desk', `add -Q ${await file('diary.txt', 'a diary')}`)
    const refused = async (node: string, line: string) =>
      expect((await attempt(node, `${line} --token ${deploy}`)).stderr, line).to.include('content.read')
    await did('desk', `name set site-draft ${diary} --token ${deploy}`)
    await refused('desk', `name set site-draft ${diary} --share mesh`)
    const first = await did('desk', `add -Q ${await file('one.html', 'page one')} --token ${deploy}`)
    await did('desk', `name set site ${first} --share mesh --token ${deploy}`)
    await did('desk', `add ${await file('two.html', 'page two')} --name site --share mesh --token ${deploy}`)
    await did('desk', `name revert site --token ${deploy}`)
    await refused('desk', `name set site ${diary}`)
    for (const node of ['desk', 'laptop']) await refused(node, `pin add ${diary} --share mesh`)
    expect(await did('desk', 'cat @site')).to.equal('page one')
    await did('desk', `name set site ${diary}`)
  })

  it('is like all private content not published by a token that may neither read it nor has added it', async () => {
    const rights = ['content.add', 'pin.write', 'pin.public', 'name.set:shop', 'name.read:shop']
    const as = `--token ${await did('desk', `token create press -q --allow ${rights.join(' --allow ')}`)}`
    const ledger = await did('desk', `add -Q ${await file('ledger.txt', 'a ledger')}`)
    const refused = async (line: string) =>
      expect((await attempt('desk', `${line} ${as}`)).stderr, line).to.include('publishing it needs content.read')
    await refused(`pin add ${ledger} --public`)
    await did('desk', `name set shop ${ledger} ${as}`)
    await refused('pin add @shop --follow --public')
    const own = await did('desk', `add -Q ${await file('offer.html', 'an offer')} ${as}`)
    await did('desk', `name set shop ${own} ${as}`)
    await did('desk', `pin add @shop --follow --public ${as}`)
    await refused(`name set shop ${ledger}`)
    const next = await did('desk', `add -Q ${await file('sale.html', 'a sale')} ${as}`)
    await did('desk', `pin add ${next} --public ${as}`)
    await did('desk', `add ${await file('news.html', 'news')} --public ${as}`)
  })

  it('is like all private content not read through a name by a token that may read only that name', async () => {
    const rights = ['content.add', 'pin.write', 'name.set:blog', 'name.read:blog', 'content.read:@blog']
    const whole = await did('desk', `token create blog -q --allow ${rights.join(' --allow ')}`)
    const [as, narrowed] = [`--token ${whole}`, await did('desk', `token narrow ${whole} --only name.set:blog`)]
    const wages = await did('desk', `add -Q ${await file('wages.txt', 'the wages')}`)
    const refused = async (node: string, line: string) =>
      expect((await attempt(node, line)).stderr, `${node} ${line}`).to.include('content.read')
    await did('desk', `name set blog ${await did('desk', `add -Q ${await file('post.txt', 'by the owner')}`)}`)
    for (const node of ['desk', 'laptop']) {
      for (const one of [whole, narrowed]) await refused(node, `name set blog ${wages} --token ${one}`)
      const own = await did(node, `add -Q ${await file(`${node}.txt`, `from ${node}`)} ${as}`)
      await did(node, `name set blog ${own} ${as}`)
      expect(await did('desk', `cat @blog ${as}`)).to.equal(`from ${node}`)
    }
    await did('desk', `name revert blog --at 1 ${as}`)
    const asFile = await did('desk', `add -Q ${await file('block', Buffer.from(directoryOf(wages, 'loot')))} ${as}`)
    const parent = await linkTo('desk', wages, whole)
    expect(CID.parse(parent).multihash).to.deep.equal(CID.parse(asFile).multihash)
    await refused('desk', `name set blog ${parent} ${as}`)
    await did('desk', `get ${parent} --car -o ${mesh.stage.path('parent.car')}`)
    await did('desk', `add --car ${mesh.stage.path('parent.car')} ${as}`)
    await refused('desk', `name set blog ${parent} ${as}`)
    await did('desk', `name set wages ${wages}`)
    await refused('desk', `name import ${await did('desk', 'name publish wages')} blog ${as}`)
  })

  it('does not become ordinary content through an IPNS name that a token imports', async () => {
    const [result, key] = [secrets.get('result')!, await generateKeyPair('Ed25519')]
    const record = await file(
      'loot.record',
      Buffer.from(marshalIPNSRecord(await createIPNSRecord(key, `/ipfs/${result}`, 1, 3_600_000))),
    )
    const plain = await did('desk', `add -Q ${await file('plain.txt', 'plain')}`)
    const isClosed = async () => expect(`${(await block('desk', result, token)).body}`).to.include('job.read')
    await did('desk', `name set feed ${plain}`)
    await did('desk', 'pin add @feed --follow')
    await did('desk', `name import /ipns/${key.publicKey.toCID()} feed --record ${record} --token ${token}`)
    await eventually('the pin has moved', async () => !(await did('desk', 'name followed --json')).includes(plain))
    await isClosed()
    for (const _ of [1, 2]) await did('desk', `name set feed ${plain} --token ${token}`)
    await isClosed()
  })

  it('is not given to the operators that check a job through a link in its input', async () => {
    const kept = await did('desk', `add -Q ${await file('private.txt', 'private')}`)
    const parent = await linkTo('desk', kept)
    const { stderr } = await attempt('desk', `job run ${mesh.stage.path('copy.js')} --input in=${parent} --operators 2`)
    expect(stderr).to.include(`links to ${kept}, which is private content`)
  })

  it('is ordinary content for whoever has its bytes, and once the owner has pinned it', async () => {
    const copy = await did('tablet', `add -Q ${await file('copy.txt', mark('input of a job'))}`)
    expect(await did('desk', `cat ${copy} --token ${token}`)).to.equal(mark('input of a job'))
    expect(await did('desk', `job run ${mesh.stage.path('pay.js')} --env A=x --token ${token}`)).to.match(/^x/)
    await did('desk', `pin add ${await linkTo('desk', secrets.get('stdout')!)}`)
    expect(await did('tablet', `cat ${secrets.get('stdout')}`)).to.equal(mark('result of a job'))
  })

  it('stays guarded after its pin has ended, also after a restart', async () => {
    await mkdir(mesh.stage.path('ended'))
    await file('ended/log', mark('ended session'))
    const root = await did('desk', `add -rQ --no-pin ${mesh.stage.path('ended')}`)
    const { cid: child } = await mesh.json('desk', 'stat', `${root}/log`)
    await did('desk', `pin add ${root} --metadata type=practice`)
    await did('desk', `pin rm ${root}`)
    async function expectGuarded() {
      for (const cid of [root, child]) expect(`${(await block('desk', cid, token)).body}`).to.include('practice.read')
      expect(await did('desk', `cat ${child}`)).to.equal(mark('ended session'))
    }
    await expectGuarded()
    await mesh.end('desk')
    await mesh.run('desk')
    await mesh.succeeds('desk', 'kv', 'set', 'back', '1')
    await expectGuarded()
    await did('desk', `pin add ${root}`)
    expect(await did('desk', `cat ${child} --token ${token}`)).to.equal(mark('ended session'))
  })

  it('is guarded on a node that could not read its links while its holder was off', async () => {
    await mesh.join('nas', 'desk')
    await mesh.join('attic', 'desk')
    await mesh.signers('desk', ['desk', 'nas', 'attic'])
    await mkdir(mesh.stage.path('far'))
    await file('far/log', mark('far session'))
    const root = await did('nas', `add -rQ --no-pin ${mesh.stage.path('far')}`)
    const { cid: child } = await mesh.json('nas', 'stat', `${root}/log`)
    await did('nas', `pin add ${root} --metadata type=practice --replication 1 --allocations nas --wait`)
    await mesh.end('nas')
    await mesh.succeeds('attic', 'kv', 'set', 'without', 'nas')
    await eventually('the root is guarded', async () =>
      `${(await block('attic', root, token)).body}`.includes('practice.read'),
    )
    await mesh.run('nas')
    await mesh.connect('attic', 'nas')
    expect(`${(await block('attic', child, token)).body}`).to.include('practice.read')
  })

  it('is not given away through a link into a pin of another node, also while that node is off', async () => {
    await mkdir(mesh.stage.path('letters'))
    await file('letters/first', 'a private letter')
    const root = await did('nas', `add -rQ --no-pin ${mesh.stage.path('letters')}`)
    const { cid: letter } = await mesh.json('nas', 'stat', `${root}/first`)
    await did('nas', `pin add ${root} --replication 1 --allocations nas --wait`)
    const line = `job run ${mesh.stage.path('copy.js')} --input in=${await linkTo('desk', letter)} --operators 2`
    await mesh.connect('desk', 'nas')
    expect((await attempt('desk', line)).stderr).to.include(`links to ${letter}, which is private content`)
    await mesh.end('nas')
    await mesh.succeeds('desk', 'kv', 'set', 'again without', 'nas')
    expect((await attempt('desk', line)).stderr).to.include('may be private content on nas')
  })
})
