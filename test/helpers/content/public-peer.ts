import { readFile } from 'node:fs/promises'
import { freePort } from '../ports.ts'
import { eventually } from '../processes.ts'

export const LAN_DHT = '/ipfs/lan/kad/1.0.0'

/** Founds a mesh of one node, named `one`, whose public peer knows only this bootstrap peer. */
export async function startPublicPeer(stage, bootstrap, env = {}) {
  const did = async (...args) => (await stage.did('one', args)).trim()
  const settings = {
    KAIROS_SIGNAL_SOURCE: 'none',
    KAIROS_IPFS_PEER_LISTEN: `/ip4/127.0.0.1/tcp/${await freePort()}`,
    KAIROS_IPFS_PEER_BOOTSTRAP: bootstrap,
    KAIROS_IPFS_PEER_DHT: LAN_DHT,
  }
  const restart = async (changes = {}) => {
    await stage.stopAllBut([])
    await stage.run('one', { ...settings, ...changes })
    await eventually('the cell has a leader', async () => (await stage.kairos('one', ['pin', 'ls'])).code === 0)
  }
  await did('init', '--name', 'one', '--profile', 'test')
  await restart(env)
  const finding = async () => {
    const { stdout } = await stage.kairos('one', ['doctor', '--json'])
    return JSON.parse(stdout).findings.find(({ check }) => check === 'public peer')
  }
  async function readCounter(name) {
    const [api, token] = await Promise.all(
      ['api', 'api.token'].map((file) => readFile(stage.path('one', file), 'utf8')),
    )
    const answer = await fetch(new URL('/metrics', api.trim()), {
      headers: { authorization: `Bearer ${token.trim()}` },
    })
    return Number(new RegExp(`^kairos_public_peer_${name}_total (\\d+)`, 'm').exec(await answer.text())[1])
  }
  return {
    did,
    restart,
    finding,
    announced: (count) =>
      eventually(`${count} records are announced`, async () =>
        (await finding()).message.includes(`announced ${count} of ${count} `),
      ),
    /** The number of wants that the peer has refused. */
    refusals: () => readCounter('refused'),
    lookups: () => readCounter('lookups'),
  }
}
