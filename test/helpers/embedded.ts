import { expect } from 'chai'
import { kairosHere, runHere, type NodeHere } from './here.ts'
import { Stage } from './processes.ts'
import { until } from './until.ts'

/** A mesh whose nodes run in the test's process. It begins with one node, which is called `full`. */
export async function openEmbedded() {
  const stage = await Stage.open()
  const nodes: Record<string, NodeHere> = {}
  async function kairos(name: string, ...args: string[]) {
    const { code, stdout, stderr } = await kairosHere(['--path', stage.path(name), ...args])
    expect(code, stderr).to.equal(0)
    return stdout.trim()
  }
  /** Starts a light node, and returns its Helia when it is connected. */
  async function start(name: string, options = {}) {
    nodes[name] = await runHere(stage.path(name))
    const helia = await nodes[name].node.helia(options)
    await until(() => helia.libp2p.getPeers().length > 0)
    return helia
  }
  async function join(name: string, { allow = ['all'], listen = '/ip4/127.0.0.1/tcp/0', ...options } = {}) {
    const ticket = await kairos('full', 'invite', '--role', 'light', '-q', '--allow', ...allow)
    await kairos(name, 'join', ticket, '--name', name, '--profile', 'test', '--listen', listen)
    return start(name, options)
  }
  async function close() {
    for (const node of Object.values(nodes).toReversed()) await node.stop()
    await stage.close()
  }
  await kairos('full', 'init', '--profile', 'test')
  nodes.full = await runHere(stage.path('full'))
  return { stage, nodes, kairos, start, join, close }
}

/** Returns the code of the error that the work throws, or else its name. */
export function catchCode(work: () => unknown): Promise<string> {
  return Promise.try(work).then(
    () => 'no error',
    (error) => (String(error.code).startsWith('E_') ? error.code : error.name),
  )
}
