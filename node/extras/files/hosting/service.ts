import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { serve } from '../../../base/http/serve.ts'
import { copyDocument } from '../../../files/pins/index.ts'
import { askHost } from './calls.ts'
import { findHeads } from './find.ts'
import { listCopies, placeCopies } from './peer-routes.ts'
import { allowTenant, freeReleased, offerSpace, removeTenant, showHosting } from './routes.ts'
import type { Hosting } from './types.ts'

export async function create(node: NodeContext): Promise<RunningFeature<Hosting>> {
  if (node.cellState === undefined) return onLightNode(node)
  const { onFullNode } = await import('./full-node.ts')
  return onFullNode(node, node.cellState)
}

/** A light node acts through the full nodes of its cell. */
function onLightNode(node: NodeContext): RunningFeature<Hosting> {
  const { cell } = node.membership.self
  const refuse = async (): Promise<never> => {
    throw new CodedError('E_NOT_IN_ROLE', 'only the full nodes of a cell manage its tenants and hosts', {
      hint: 'ask a full node: kairos --path DIR, or --api URL',
    })
  }
  return {
    provides: {
      allowance: refuse,
      keep: refuse,
      release: refuse,
      want: refuse,
      look: refuse,
      place: async (cid, hosts, asker) =>
        void (await askHost(node, cell, placeCopies, { cid, ...hosts }, asker.signal)),
      async copies(subjects, signal) {
        const copies = await askHost(node, cell, listCopies, { subjects }, signal)
        const of = (subject: string) => copies.filter((copy) => copy.subject === subject).map(copyDocument)
        return Object.fromEntries(subjects.map((subject) => [subject, of(subject)]))
      },
      find: (key, signal) => findHeads(node, key, undefined, signal),
    },
    handlers: [
      serve(showHosting, refuse),
      serve(allowTenant, refuse),
      serve(offerSpace, refuse),
      serve(removeTenant, refuse),
      serve(freeReleased, refuse),
    ],
    answers: {
      async *hosting() {
        yield { isHost: false }
      },
    },
  }
}
