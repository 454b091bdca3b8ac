import { expect } from 'chai'
import { execFileSync, spawn, spawnSync, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { BIN, ROOT } from '../../../helpers/kairos.ts'
import { eventually, Stage } from '../../../helpers/processes.ts'

/** Announces one address by mDNS, and prints those of others. */
const SEARCH = `
  const { mdnsDiscovery } = await import(${JSON.stringify(join(ROOT, 'node/mesh/network/peers/mdns.ts'))})
  const { multiaddr } = await import('@multiformats/multiaddr')
  const { defaultLogger } = await import('@libp2p/logger')
  const own = multiaddr(process.argv[1] + '/tcp/1/p2p/12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA')
  const search = (await mdnsDiscovery('mesh'))({ addressManager: { getAddresses: () => [own] }, logger: defaultLogger() })
  search.addEventListener('peer', ({ detail }) => console.log(String(detail.multiaddrs)))
  await search.start()`

describe('networks as people have them', () => {
  let children: ChildProcess[] = []
  const enter = (host: number) => ['-t', `${host}`, '-n']
  const sh = (host: number, script: string) => execFileSync('nsenter', [...enter(host), 'sh', '-ec', script])
  function start(program: string, ...args: string[]): ChildProcess {
    children.push(spawn(program, args, { cwd: ROOT, stdio: ['pipe', 'pipe', 'ignore'] }))
    return children.at(-1)!
  }
  /** @returns the process that holds a new network */
  async function addHost(): Promise<number> {
    const holder = start('unshare', '-n', 'sh', '-c', 'ip link set lo up; echo; exec cat')
    await once(holder.stdout!, 'data')
    return holder.pid!
  }
  async function stopAll(): Promise<void> {
    await Promise.all(children.map((child) => child.kill('SIGKILL') && once(child, 'exit')))
    children = []
  }

  before(function () {
    if (spawnSync('unshare', ['-n', 'ip', 'link', 'add', 'type', 'veth']).status !== 0) this.skip()
  })
  afterEach(stopAll)

  it('let mDNS work on a LAN without a gateway, and beside a VPN that has the default route', async () => {
    const [ash, bay] = [await addHost(), await addHost()]
    sh(ash, `ip link add lan type veth peer name lan netns ${bay}; ip addr add 10.5.0.1/24 dev lan; ip link set lan up`)
    sh(bay, 'ip addr add 10.5.0.2/24 dev lan; ip link set lan up; ip link add vpn type veth peer name far')
    sh(bay, 'ip addr add 10.8.0.2/24 dev vpn; ip link set vpn up; ip link set far up; ip route add default dev vpn')
    const heard = ['', '']
    for (const [at, host] of [ash, bay].entries()) {
      const node = [process.execPath, '--input-type=module', '-e', SEARCH, `/ip4/10.5.0.${at + 1}`]
      start('nsenter', ...enter(host), ...node).stdout!.on('data', (chunk) => (heard[at] += String(chunk)))
    }
    await eventually('each hears the other', async () => heard[0]!.includes('0.2/') && heard[1]!.includes('0.1/'))
  })

  it('let a node listen on addresses that come after its start, which doctor names until then', async () => {
    const [host, stage] = [await addHost(), await Stage.open()]
    const late = ['/ip6/fd77::2/tcp/18789', '/ip4/10.8.0.2/tcp/18789']
    const kairos = [...enter(host), process.execPath, BIN, '--path', stage.path('one')]
    const ask = (verb: string) => spawnSync('nsenter', [...kairos, verb], { encoding: 'utf8' }).stdout
    try {
      await stage.did('one', ['init', '--profile', 'test', '--listen', ...late, '/ip4/127.0.0.1/tcp/0'])
      start('nsenter', ...kairos, 'run')
      await eventually('doctor names both', async () => ask('doctor').includes(`cannot listen on ${late.join(', ')}`))
      sh(host, 'ip link add vpn type veth peer name far; ip link set vpn up; ip link set far up')
      sh(host, 'ip addr add fd77::2/64 dev vpn; ip addr add 10.8.0.2/24 dev vpn')
      await eventually('the node has both', async () => late.every((address) => ask('id').includes(address)))
      expect(ask('doctor')).not.to.contain('cannot listen')
    } finally {
      await stopAll()
      await stage.close()
    }
  })
})
