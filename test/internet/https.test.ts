import { X509Certificate } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import { writeTree } from '../helpers/content/gateway.ts'
import { eventually } from '../helpers/processes.ts'
import { installAuthority, startAuthority } from './harness/authority.ts'
import { linkOf, withInternet, type Host } from './harness/index.ts'

const DAYS_90 = { default: 7_776_000 }

/** Joins a node that knows only the addresses that `server` announces. @returns a function that names its connections to a port */
async function joinOverTls(internet, authority, server: Host, port: number) {
  const guest = await internet.home('guest')
  const env = { NODE_EXTRA_CA_CERTS: authority.roots }
  await guest.did(['join', await server.did(['invite', '-q']), '--name', 'guest'], { env })
  await guest.start({ env })
  await eventually('the guest is connected', () => linkOf(server, guest))
  return async () => (await guest.sh(`ss -Htn state established dport = :${port}`)).match(/[\d.]+:\d+/g) ?? []
}

async function startNode(host: Host, env: object): Promise<void> {
  await host.did(['init', '--name', host.name, '--profile', 'server'])
  await host.start({ env })
}

/** Visits an address from the authority's host, and trusts nothing but the authority's root. */
async function visit(authority, url: string, address: string, ...args: string[]) {
  const target = ['--connect-to', `::${address}:443`, '--cacert', authority.roots, '--noproxy', '*', '-m', '10']
  const { code, stdout, stderr } = await authority.host.exec([
    'curl',
    '-sSg',
    ...target,
    '-w',
    '\n%{http_version} %{http_code}\n%{certs}',
    ...args,
    url,
  ])
  const [, body, version, status] = /^(.*?)\n(1\.1|2) (\d+)\n/s.exec(stdout) ?? []
  const pem = /-----BEGIN CERTIFICATE.*?END CERTIFICATE-----/s.exec(stdout)?.[0]
  return {
    code,
    stderr,
    body,
    version,
    status: Number(status),
    pem,
    serial: pem && new X509Certificate(pem).serialNumber,
  }
}

const issued = (host: Host, count: number) =>
  eventually(`${host.name} has ${count} certificates`, async () => {
    const certificates = (await host.api('https'))?.certificates ?? []
    const failed = certificates.find(({ problem }) => problem !== null)
    if (failed !== undefined) throw new Error(failed.problem)
    return certificates.filter(({ expires }) => expires !== null).length === count && certificates
  })

const findingOf = async (host: Host, name: string) =>
  (await host.api('doctor'))?.findings.find(({ check }) => check === name)

describe('automatic certificates from Pebble', () => {
  before(installAuthority)

  it('covers the own origin, the page, sites and functions, with delegated DNS challenges', () =>
    withInternet(async (internet) => {
      const server = await internet.publicHost('server')
      const names = ['home.example', 'admin.home.example', 'sites.example']
      const delegations = ['ipfs', 'ipns', 'fn'].map(
        (label) => `_acme-challenge.${label}.sites.example. NS home.example.`,
      )
      const authority = await startAuthority(
        internet,
        [...names.map((name) => `${name}. A ${server.address}`), ...delegations],
        DAYS_90,
      )
      const env = {
        ...authority.env,
        KAIROS_HTTPS_URL: 'https://home.example',
        KAIROS_HTTPS_API_HOST: 'admin.home.example',
        KAIROS_API_ALLOW_HOSTS: 'admin.home.example',
        KAIROS_HTTPS_ACME_DNS_PORT: '53',
        KAIROS_GATEWAY_DOMAIN: 'sites.example',
        KAIROS_GATEWAY_HTTPS: 'true',
      }
      await startNode(server, env)
      await issued(server, 4)
      const get = (url: string, ...args: string[]) => visit(authority, url.trim(), server.address, ...args)

      const files = await writeTree(join(internet.directory, 'files'), {
        'site/index.html': 'a site',
        'hello.js': 'export default { fetch: (request) => new Response(request.url) }',
      })
      const cid = await server.did(['add', '-r', '-Q', '--pin', '--public', join(files, 'site')])
      await server.did(['function', 'deploy', 'hello', join(files, 'hello.js')])
      expect(await get(await server.did(['gateway', 'url', cid]))).to.include({ body: 'a site', version: '2' })
      expect(await get(await server.did(['function', 'url', 'hello']))).to.include({
        body: 'https://hello.fn.sites.example/',
      })
      expect(await get('https://admin.home.example/api/v1/status')).to.include({ status: 401 })
      expect((await get('https://home.example/api/v1/status')).status).to.equal(404)
      const { serial } = await get('https://home.example/')

      await get('https://stranger.example/', '-k')
      await server.stop('SIGKILL')
      await server.start({ env })
      expect(await get('https://home.example/')).to.include({ serial })
      expect(authority.log().match(/Issued certificate/g)).to.have.length(4)
      expect(authority.log()).not.to.include('stranger')

      await server.did(['https', 'renew', '--force'])
      const renewed = await get('https://home.example/')
      expect(renewed).to.include({ code: 0 }).and.not.to.include({ serial })
    }))

  it('certifies IPv4 and IPv6 addresses with the short profile, and renews early when the authority asks', () =>
    withInternet(async (internet) => {
      const [four, six] = [await internet.publicHost('four'), await internet.publicHost('six')]
      const authority = await startAuthority(internet, [], { ...DAYS_90, shortlived: 480 })
      await startNode(six, { ...authority.env, KAIROS_HTTPS_URL: `https://[${six.ipv6}]` })
      await issued(six, 1)
      expect(await visit(authority, `https://[${six.ipv6}]/`, `[${six.ipv6}]`)).to.include({ code: 0 })
      await six.stop()

      const announce = { KAIROS_NETWORK_ANNOUNCE: `/ip4/${four.address}/tcp/443/tls/ws` }
      await startNode(four, { ...authority.env, ...announce, KAIROS_HTTPS_URL: `https://${four.address}` })
      await issued(four, 1)
      const connections = await joinOverTls(internet, authority, four, 443)
      const before = await connections()
      const look = () => visit(authority, `https://${four.address}/`, four.address)
      const first = await look()
      const { validFromDate, validToDate } = new X509Certificate(first.pem)
      expect(validToDate - validFromDate).to.be.closeTo(480_000, 1000)
      const suggestedWindow = { start: '2020-01-01T00:00:00Z', end: '2020-01-02T00:00:00Z' }
      const advice = { Certificate: first.pem, ARIResponse: JSON.stringify({ suggestedWindow }) }
      expect(await authority.manage('/set-renewal-info/', '--json', JSON.stringify(advice))).to.include({ code: 0 })
      // Without the advice, the renewal could come at any time of Pebble's own window, which is the whole life.
      await eventually('the certificate is replaced', async () => (await look()).serial !== first.serial)
      expect(authority.log()).to.match(/is a replacement of/)
      expect(await connections())
        .to.eql(before)
        .and.not.to.eql([])
    }))

  it('keeps serving through an outage of the authority, raises an alert, and renews afterwards', () =>
    withInternet(async (internet) => {
      const server = await internet.publicHost('server')
      const authority = await startAuthority(internet, [], { default: 120 })
      const [url, address] = [`https://${server.address}`, `/ip4/${server.address}/tcp/8443/tls/ws`]
      await startNode(server, {
        ...authority.env,
        KAIROS_HTTPS_URL: url,
        KAIROS_NETWORK_LISTEN: address,
        KAIROS_WATCH_FOR_S: '1',
      })
      await issued(server, 1)
      await authority.goAway()
      const look = () => visit(authority, url, server.address)
      const { serial } = await look()
      const connections = await joinOverTls(internet, authority, server, 8443)
      const before = await connections()
      const alert = await eventually('an alert fires', async () => {
        const { stdout } = await server.curl('alerts')
        return /"id":"certificate-[^}]*"firing"|"firing"[^}]*"id":"certificate-/.test(stdout) && stdout
      })
      expect(alert).to.match(/it expires in .*the certificate authority at [\d.:]+ does not answer/)
      expect(await look()).to.include({ code: 0, serial })

      await authority.comeBack()
      await eventually('a new certificate is served', async () => ![serial, undefined].includes((await look()).serial))
      expect(await findingOf(server, `certificate ${server.address}`)).not.to.have.property('remedy')
      expect(await connections())
        .to.eql(before)
        .and.not.to.eql([])
    }))

  it('says what to do about a closed port, a missing record and a refused name, and waits even after a restart', () =>
    withInternet(async (internet) => {
      const home = await internet.home('home')
      const outside = home.router.address
      const authority = await startAuthority(internet, [`home.example. A ${outside}`], DAYS_90)
      const envOf = (name: string) => ({
        ...authority.env,
        KAIROS_HTTPS_URL: `https://${name}`,
        KAIROS_HTTPS_PORT: '8443',
      })
      const failure = async (name: string) => {
        await home.stop('SIGKILL')
        await home.start({ env: envOf(name) })
        return eventually('the order has failed', async () => {
          const finding = await findingOf(home, `certificate ${name}`)
          return finding?.ok === false && `${finding.message}\n${finding.remedy}`
        })
      }
      await home.did(['init', '--name', 'home'])
      expect(await failure('blocked.example')).to.match(/authority refuses: .*forbidden.*\nuse a public name/)
      expect(await failure('nowhere.example')).to.match(/\npoint nowhere.example at this machine/)
      const closed =
        /not reached this node at port 443 of home.example.*the next attempt is in.*\n.*forward it to port 8443/
      expect(await failure('home.example')).to.match(closed)
      const orders = () => authority.log().match(/Added order/g).length
      const before = orders()
      expect(await failure('home.example')).to.match(closed)
      await home.did(['tasks', 'run', 'renew-certificates'])
      expect(orders()).to.equal(before)
      expect(await home.kairos(['https', 'renew'])).to.include({ code: 4 })

      const forward = `table ip forward443 { chain c { type nat hook prerouting priority -120; iifname eth0 tcp dport 443 dnat to ${home.address}:8443; }; }`
      await home.router.sh(`nft '${forward}'`)
      expect(await home.did(['https', 'renew'])).to.match(/home\.example +acme +\d{4}-/)
      expect(await visit(authority, 'https://home.example/', outside)).to.include({ code: 0 })
    }))

  it('proves names through the operator’s hook while the port is closed', () =>
    withInternet(async (internet) => {
      const home = await internet.home('home')
      const authority = await startAuthority(internet, [], DAYS_90)
      const [hook, control] = [join(internet.directory, 'hook'), `unbound-control -c ${authority.resolverConfig}`]
      const script = `case $1 in present) ${control} local_data "$2 0 TXT $3";; cleanup) ${control} local_data_remove "$2";; esac`
      await writeFile(hook, `#!/bin/sh\n${script}\n`, { mode: 0o755 })
      await startNode(home, {
        ...authority.env,
        KAIROS_HTTPS_URL: 'https://home.example',
        KAIROS_HTTPS_ACME_CHALLENGE: 'dns-01',
        KAIROS_HTTPS_ACME_DNS_HOOK: hook,
        KAIROS_GATEWAY_DOMAIN: 'sites.example',
        KAIROS_GATEWAY_HTTPS: 'true',
      })
      await issued(home, 3)
      expect(await authority.host.sh(`${control} list_local_data`)).not.to.include('_acme-challenge')

      await writeFile(hook, '#!/bin/sh\necho "the token has expired" >&2; exit 1\n')
      expect((await home.kairos(['https', 'renew', '--force'])).stderr).to.match(
        /DNS hook has failed.*the token has expired/,
      )
    }))
})
