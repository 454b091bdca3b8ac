import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ROOT } from '../../helpers/kairos.ts'
import { writeCertificate } from '../../helpers/network/https.ts'
import { eventually } from '../../helpers/processes.ts'
import { install } from '../../interop/go.ts'
import type { Host } from './host.ts'
import type { Internet } from './internet.ts'

/** Debian's Pebble is older than renewal information. */
const VERSION = 'v2.10.1'
const PROGRAMS = join(ROOT, 'node_modules', '.cache', `pebble-${VERSION}`)

/** Builds Pebble, the test authority of Let's Encrypt, unless an earlier run has. */
export async function installAuthority(): Promise<void> {
  if (spawnSync('unbound', ['-V']).status !== 0) throw new Error('unbound is not on the PATH (apt-get install unbound)')
  if (!existsSync(join(PROGRAMS, 'pebble')))
    await install(`github.com/letsencrypt/pebble/v2/cmd/pebble@${VERSION}`, PROGRAMS)
}

/** Unbound resolves from a root zone that has only these records, and follows the delegations among them. */
async function startResolver(host: Host, directory: string, records: string[]): Promise<string> {
  const [zone, config] = [join(directory, 'root.zone'), join(directory, 'unbound.conf')]
  const head = ['$TTL 0', '. SOA root. root. 1 1 1 1 0', '. NS root.', `root. A ${host.address}`]
  await writeFile(zone, [...head, ...records, ''].join('\n'))
  await writeFile(
    config,
    `server:
      chroot: ""
      username: ""
      pidfile: ""
      use-syslog: no
      module-config: iterator
    remote-control:
      control-enable: yes
      control-interface: ${directory}/control
    auth-zone:
      name: .
      zonefile: ${zone}
      for-downstream: no
    `,
  )
  host.spawn(['unbound', '-d', '-c', config]).stderr.resume()
  await eventually(
    'Unbound runs',
    async () => (await host.exec(['unbound-control', '-c', config, 'status'])).code === 0,
  )
  return config
}

/**
 * Starts Pebble and its resolver on a host of their own. Pebble checks every challenge, and refuses a part of the nonces.
 *
 * @param lives - the profiles, each with the life of its certificates in seconds
 */
export async function startAuthority(internet: Internet, records: string[], lives: Record<string, number>) {
  const host = await internet.publicHost('authority')
  const directory = join(internet.directory, 'pebble')
  await mkdir(directory)
  const resolverConfig = await startResolver(host, directory, records)
  const { certFile, keyFile, caFile } = await writeCertificate(directory, [host.address])
  const [config, roots] = [join(directory, 'pebble.json'), join(directory, 'roots.pem')]
  const pebble = {
    listenAddress: ':14000',
    managementListenAddress: ':15000',
    certificate: certFile,
    privateKey: keyFile,
    tlsPort: 443,
    domainBlocklist: ['blocked.example'],
    retryAfter: { authz: 1, order: 1 },
    profiles: Object.fromEntries(Object.entries(lives).map(([name, validityPeriod]) => [name, { validityPeriod }])),
  }
  await writeFile(config, JSON.stringify({ pebble }))
  const env = { PEBBLE_VA_NOSLEEP: '1', PEBBLE_AUTHZREUSE: '0', PEBBLE_WFE_NONCEREJECT: '15' }
  const child = host.spawn([join(PROGRAMS, 'pebble'), '-strict', '-config', config, '-dnsserver', '127.0.0.1:53'], {
    env,
  })
  let log = ''
  for (const output of [child.stdout, child.stderr]) output.on('data', (chunk) => (log += chunk))
  const manage = (path: string, ...args: string[]) =>
    host.exec(['curl', '-sSf', '--noproxy', '*', '--cacert', caFile, ...args, `https://${host.address}:15000${path}`])
  await eventually('Pebble runs', async () => (await manage('/roots/0', '-o', roots)).code === 0)
  return {
    host,
    resolverConfig,
    /** The file with the root of the certificates that it issues. */
    roots,
    manage,
    log: () => log,
    /** Turns automatic certificates on. */
    env: {
      NODE_EXTRA_CA_CERTS: caFile,
      KAIROS_HTTPS_ACME_DIRECTORY: `https://${host.address}:14000/dir`,
      KAIROS_HTTPS_ACME_AGREE_TO_TERMS: 'true',
    },
    goAway: () =>
      host.sh(
        `nft 'table inet outage { chain input { type filter hook input priority 0; tcp dport 14000 reject with tcp reset; }; }'`,
      ),
    comeBack: () => host.sh('nft delete table inet outage'),
  }
}
