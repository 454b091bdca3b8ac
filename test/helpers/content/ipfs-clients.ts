import { freePort } from '../ports.ts'
import { eventually } from '../processes.ts'

/** Founds a mesh of one node, named `one`, that also serves Cluster's API. */
export async function startForClients(stage, env = {}) {
  const [port, clusterPort] = [await freePort(), await freePort()]
  await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
  const settings = {
    KAIROS_SIGNAL_SOURCE: 'none',
    KAIROS_API_PORT: String(port),
    KAIROS_CLUSTER_PORT: String(clusterPort),
    ...env,
  }
  const run = async () => {
    await stage.run('one', settings)
    await eventually('the cell has a leader', async () => (await stage.kairos('one', ['pin', 'ls'])).code === 0)
  }
  await run()
  return {
    port,
    peerId: (await stage.json('one', ['id'])).peerId,
    url: `http://127.0.0.1:${port}`,
    clusterUrl: `http://127.0.0.1:${clusterPort}`,
    restart: () => stage.stopAllBut([]).then(run),
    did: async (...args) => (await stage.did('one', args)).trim(),
    token: async (subject, ...rights) =>
      (await stage.json('one', ['token', 'create', subject, ...rights.flatMap((right) => ['--allow', right])])).token,
  }
}

export const ALL_RIGHTS = [
  'pin.read',
  'pin.write',
  'content.read',
  'content.add',
  'status.read',
  'name.read',
  'name.set',
  'name.publish',
]
