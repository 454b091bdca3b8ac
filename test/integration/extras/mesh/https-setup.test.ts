import { readFile } from 'node:fs/promises'
import { expect } from 'chai'
import { LAN } from '../../../../node/mesh/network/reach/port-mapping.ts'
import { findAdvice, toWords } from '../../../helpers/advice.ts'
import { freePort } from '../../../helpers/ports.ts'
import { eventually, Stage } from '../../../helpers/processes.ts'
import { startAuthority, TERMS } from '../../../helpers/servers/authority.ts'
import { Receiver } from '../../../helpers/servers/receiver.ts'

/** The stand-ins name this address, and nothing dials it. */
const PUBLIC = '203.0.113.7'

describe('kairos https setup', () => {
  const lan = { ...LAN }
  let stage: Stage, router: Receiver, authority, node, port: number
  let [external, refusal] = [PUBLIC, '']
  const setUp = (...args: string[]) =>
    stage.kairos('a', ['https', 'setup', ...args, '--directory', authority.directory])
  const open = () => setUp(`localhost:${port}`, '--port', String(port), '--upnp', '--agree')
  const actions = (name: string) => router.requests.filter(({ body }) => body.includes(`<u:${name} `))

  before(async () => {
    ;[stage, router, authority, port] = [
      await Stage.open(),
      await Receiver.open(),
      await startAuthority(),
      await freePort(),
    ]
    router.answer = (response, { url, body }) => {
      const action = /<u:(\w+)/.exec(body)?.[1]
      if (url === '/address') response.end(`${PUBLIC}\n`)
      else if (body.includes('<NewExternalPort>443<')) response.end('<errorCode>606</errorCode>')
      else if (action === 'AddPortMapping' && refusal !== '') response.end(`<errorCode>${refusal}</errorCode>`)
      else response.end(`<${action}Response><NewExternalIPAddress>${external}</NewExternalIPAddress>`)
    }
    LAN.hosts = () => ['192.168.1.2']
    LAN.findGateways = async () => [{ control: new URL(router.url), service: 'test', client: '127.0.0.1' }]
    await stage.did('a', ['init', '--name', 'a', '--profile', 'test'])
    await stage.did('a', ['config', 'set', 'https.host', '127.0.0.1'])
    node = await stage.run('a')
  })
  after(async () => {
    await stage.close()
    Object.assign(LAN, lan)
    for (const server of [router, authority]) server.close()
  })

  it('asks the router only if it may, and orders nothing before the terms are agreed to', async () => {
    expect((await setUp()).stderr)
      .to.include('does not know a public address')
      .and.include('rented server')
    expect((await setUp('--finder', `${router.url}/address`)).stderr).to.include(`will use ${PUBLIC}`)
    expect(actions('GetExternalIPAddress')).to.eql([])
    const { code, stderr } = await setUp('--upnp')
    expect(stderr)
      .to.include(`will use ${PUBLIC}`)
      .and.match(/on port 844\d/)
      .and.include(TERMS)
    expect([code, authority.orders, actions('AddPortMapping')]).to.eql([128, 0, []])
  })

  it('finds a port in use before it shows the terms, and needs no router on a server', async () => {
    const taken = new URL(router.url).port
    expect((await setUp('localhost', '--port', taken)).stderr)
      .to.match(/in use by another program.*--port/s)
      .and.not.include(TERMS)
    const { hosts } = LAN
    LAN.hosts = () => ['127.0.0.1', PUBLIC]
    try {
      expect((await setUp(`localhost:${port}`, '--upnp')).stderr).to.include(`must let port ${port} through`)
      expect((await setUp(`localhost:${taken}`)).stderr).to.include('E_PORT_TAKEN')
    } finally {
      LAN.hosts = hosts
    }
  })

  it('says which step has failed, names the ways out, and leaves nothing behind', async () => {
    external = '100.64.0.9'
    expect((await open()).stderr).to.match(/no public address itself.*rented server/s)
    ;[external, refusal] = [PUBLIC, '718']
    expect((await open()).stderr).to.include('for something else')
    ;[refusal, authority.isUnreached] = ['', true]
    expect((await open()).stderr).to.match(/has not reached this node.*Timeout during connect.*rented server/s)
    expect([authority.orders, actions('DeletePortMapping').length]).to.eql([1, 1])
    expect((await setUp('localhost', '--port', String(port), '--upnp', '--agree')).stderr).to.match(
      /forbids port 443.*dns-01/s,
    )
    expect(await readFile(stage.path('a', 'config.yaml'), 'utf8')).not.to.include('acme')
    expect((await stage.json('a', ['https', 'status'])).url).to.equal(null)
  })

  it('uses the authority that was configured while the node ran, and is closed to tokens', async () => {
    await stage.did('a', ['config', 'set', 'https.acme.directory', authority.directory])
    // No public authority is asked about this name.
    expect((await stage.kairos('a', ['https', 'setup', 'localhost'])).stderr).to.include(TERMS)
    const { token } = await stage.json('a', ['token', 'create', 'guest', '--allow', 'status.read'])
    expect((await setUp('localhost', '--json', '--token', token)).stderr).to.include('E_FORBIDDEN')
  })

  it('serves the page at once, and after a restart, with one certificate', async () => {
    authority.isUnreached = false
    for (const turn of ['first', 'again']) {
      const { stderr } = await open()
      expect(stderr, `${turn}: ${stderr}`).to.include(`https://localhost:${port} answers.`)
    }
    expect(actions('AddPortMapping').at(-1).body).to.include(`<NewExternalPort>${port}<`)
    await node.stop()
    await stage.run('a')
    await eventually('the router forwards the port', async () =>
      (await stage.kairos('a', ['doctor', '--json'])).stdout.includes(`forwards its port ${port}`),
    )
    expect(await stage.did('a', ['status', '-l']))
      .to.include(`https://localhost:${port}`)
      .and.not.include('without a valid')
    expect(authority.orders).to.equal(3)
  })

  it('tries a high port if the router forbids 443, unless that port was named', async () => {
    const openAt = async (name: string) => (await setUp(name, '--upnp', '--agree')).stderr
    expect(await openAt('localhost:443')).to.include('port 443 is not forwarded')
    expect(await openAt('localhost'))
      .to.include('forbids port 443')
      .and.include(`https://localhost:${port} answers.`)
  })

  describe('the action that doctor prints ends its finding', () => {
    const findProblem = (name: string, check: string) => findAdvice((...args) => stage.kairos(name, args), check)

    /** Runs a node whose public port has a loopback address. @returns that port */
    async function runWith(name: string, settings: Record<string, string> = {}): Promise<number> {
      const own = await freePort()
      await stage.did(name, ['init', '--name', name, '--profile', 'test'])
      const acme = { 'acme.directory': authority.directory, 'acme.agree_to_terms': 'true' }
      const all = { host: '127.0.0.1', port: own, url: `https://127.0.0.1:${own}`, ...acme, ...settings }
      for (const [key, value] of Object.entries(all))
        await stage.did(name, ['config', 'set', `https.${key}`, `${value}`])
      await stage.run(name)
      return own
    }

    it('when the authority has not reached the node', async () => {
      const check = 'certificate 127.0.0.1'
      authority.isUnreached = true
      await runWith('closed')
      const { actions } = await eventually('the order has failed', async () => {
        const finding = await findProblem('closed', check)
        return finding?.ok === false && finding
      })
      authority.isUnreached = false
      await stage.did('closed', toWords(actions[0]))
      expect(await findProblem('closed', check)).to.equal(undefined)
    })

    it('when the router has another address than the certificate', async () => {
      const own = await runWith('moved', { upnp: 'true' })
      const { message, actions } = await eventually('doctor finds it', () => findProblem('moved', 'https router'))
      expect(message).to.include('no longer has the address')
      await eventually('the first order has ended', async () => !(await findProblem('moved', 'certificate 127.0.0.1')))
      await stage.did('moved', [...toWords(actions[0]), `localhost:${own}`, '--agree'])
      for (const check of ['https router', 'certificate localhost'])
        expect(await findProblem('moved', check)).to.equal(undefined)
      expect((await stage.json('moved', ['https', 'status'])).url).to.equal(`https://localhost:${own}`)
    })
  })
})
