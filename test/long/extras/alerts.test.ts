import { expect } from 'chai'
import { eventually, LONGEST_START_MS, Stage } from '../../helpers/processes.ts'
import { Receiver } from '../../helpers/servers/receiver.ts'

const NAMES = ['one', 'two', 'three']

describe('alerts of a cell of three', function () {
  this.timeout(LONGEST_START_MS)
  let stage: Stage
  let receiver: Receiver
  const nodes = {}
  const run = async (name) => (nodes[name] = await stage.run(name, { KAIROS_WATCH_FOR_S: '2' }))
  const did = (line, node = 'one') => stage.did(node, line.split(' '))
  const json = (line, node = 'one') => stage.json(node, line.split(' '))
  const told = (id) =>
    receiver
      .at('/hook')
      .map(({ body }) => JSON.parse(body))
      .filter(({ commonLabels }) => commonLabels.id === id)
  const statuses = (id) => told(id).map(({ status }) => status)
  const until = (id, status) => eventually(`${id} is ${status}`, async () => statuses(id).includes(status))

  before(async () => {
    stage = await Stage.open()
    receiver = await Receiver.open()
    await did('init --name one --profile test')
    await run('one')
    for (const name of NAMES.slice(1)) {
      await did(`join ${(await did('invite --role full -q')).trim()} --name ${name} --profile test`, name)
      await run(name)
    }
    await eventually('all three vote', async () =>
      (await json('members')).members.every(({ counts }) => counts === 'voter'),
    )
  })
  after(async () => {
    await stage.close()
    receiver.close()
  })

  it('routes alerts only to a channel that accepts its test, and never shows its URL', async () => {
    await did(`channel add ops --webhook ${receiver.url}/hook/secret`)
    await did(`channel add beat --heartbeat ${receiver.url}/beat/{node}`)
    receiver.answer = (response, { url }) => response.writeHead(url.startsWith('/hook') ? 500 : 200).end()
    const refused = await stage.kairos('two', ['alerts', 'to', 'ops'])
    expect(refused.code).to.equal(2)
    expect(refused.stderr).to.contain('answered 500').and.not.contain('secret')
    expect((await json('alerts')).to).to.eql([])
    receiver.answer = (response) => response.end()
    expect(await did('alerts to ops', 'two')).to.contain('Alerts go to ops.')
    expect((await did('channel ls --json')) + (await did('doctor --json').catch(String))).to.not.contain('/hook/secret')
  })

  it('tells a stalled signal once, unless it is silenced', async () => {
    const now = Math.floor(Date.now() / 1000)
    await did('alerts silence stalled/door --for 1h', 'three')
    for (const name of ['heat', 'door']) {
      const { url, token } = await json(`signal add ${name} --push --level --times utc`, 'two')
      const body = [3, 2, 1, 0].map((ago) => `t v=${ago} ${now - ago}000000000`).join('\n')
      await fetch(url, { method: 'POST', body, headers: { authorization: `Token ${token}` } })
    }
    await until('stalled/heat', 'firing')
    expect(await did('alerts', 'three')).to.match(/stalled\/door +silenced +door: no readings arrive from two/)
    expect((await stage.kairos('two', ['forecast', 'heat', '--for', '1h'])).stderr).to.contain('at least 12 readings')
    expect(statuses('stalled/door')).to.eql([])
  })

  it('tells the loss of its leader once, and does not repeat what that leader had told', async () => {
    const { name } = (await json('members')).members.find(({ isLeader }) => isLeader)
    receiver.answer = (response, { url }) => response.writeHead(url === '/late' ? 503 : 200).end()
    await did(`channel add late --ntfy ${receiver.url}/late`, name)
    await did('channel send late waited', name)
    await nodes[name].stop()
    await until(`member-down/${name}`, 'firing')
    receiver.answer = (response) => response.end()
    const attempts = receiver.at('/late').length
    await run(name)
    await did('signal rm heat', 'two')
    await Promise.all([until(`member-down/${name}`, 'resolved'), until('stalled/heat', 'resolved')])
    expect(statuses(`member-down/${name}`)).to.eql(['firing', 'resolved'])
    expect(statuses('stalled/heat')).to.eql(['firing', 'resolved'])
    expect(told('stalled/heat')[1].commonLabels).to.eql(told('stalled/heat')[0].commonLabels)
    expect(
      receiver
        .at('/late')
        .slice(attempts)
        .map(({ body }) => body),
    ).to.eql(['waited'])
    expect(await did('alerts history', name)).to.match(/silenced +stalled\/door/)
    expect(new Set(receiver.at('/beat').map(({ url }) => url.slice(6)))).to.have.keys(NAMES)
  })

  it('tells that the majority is lost', async () => {
    await stage.stopAllBut(['one'])
    await until('no-quorum', 'firing')
    expect(told('no-quorum').at(-1).commonLabels).to.include({ node: 'one', severity: 'critical' })
  })
})
