import type { Helia } from 'helia'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { version } from '../../../base/host/version.ts'
import { OWNER } from '../../../base/http/caller.ts'
import { collectGarbage } from '../../../files/content/index.ts'
import { NodeBlocks } from './blocks.ts'
import { pinsOf } from './pins.ts'
import { NEVER, unsupported } from './refusal.ts'

/**
 * The Helia of a program that embeds a node (docs/operate/packages.md, "Helia"). It is not the instance that runs bitswap, because
 * the pins and the collector of that one know nothing of the node's pins, and would delete their blocks.
 *
 * @throws {CodedError} E_NOT_IN_ROLE on a node that keeps no content
 */
export async function heliaOf(node: NodeContext, stopped: Promise<void>): Promise<Helia> {
  void node.content.local
  const { createHeliaLight } = await import('../../../files/content/helia-light.ts')
  const blockstore = new NodeBlocks(node.content)
  const datastore = new Proxy({} as Helia['datastore'], {
    get: () => () => unsupported('store keys or other records', 'use a datastore of your own'),
  })
  const helia = createHeliaLight({ datastore, logger: node.log })
  const keepsItsOwn = (): never => unsupported('be extended', 'the node fetches only from its own mesh')
  const markStopped = (): void => void (helia.status = 'stopped')
  stopped.then(markStopped, markStopped)
  return Object.assign(helia, {
    info: { name: 'kairos', version: version().version },
    status: 'started',
    blockstore,
    pins: pinsOf(node),
    async gc({ signal = NEVER } = {}) {
      blockstore.release()
      const { rows } = await node.api.call(collectGarbage, {}, { caller: OWNER, signal })
      for await (const _progress of rows);
    },
    start: async () => (helia.status === 'started' ? helia : unsupported('start again', 'call `startNode`')),
    stop: async () => unsupported('stop on its own', 'call `node.stop()`'),
    addRouter: keepsItsOwn,
    addBlockBroker: keepsItsOwn,
    addMixin: keepsItsOwn,
  } satisfies Partial<Helia>)
}
