import type { NodeContext } from '../../../base/host/node-context.ts'
import { callCell, streamNode } from '../../../mesh/calls/index.ts'
import { askCell, type AskRules } from '../../../mesh/membership/index.ts'
import { begun, FINAL, type Inference } from './inference.ts'
import { checked, jsonBytes, readMessages } from './messages.ts'
import { modelsOfCell, processesOfCell, runInCell } from './peer-routes.ts'
import { origin } from './schemas.ts'

const rules: AskRules = { final: FINAL, maxAsked: 3 }

/** A light node passes each request to a full node of its cell, which routes it. */
export function createRelay(node: NodeContext): Inference {
  return {
    list: (signal) => callCell(node, modelsOfCell, {}, { rules, signal }),
    ps: (signal) => callCell(node, processesOfCell, {}, { rules, signal }),
    // Unlike `streamCell`, this turns to the next node until the model's first message has come.
    run: (name, job, signal) =>
      askCell(node, rules, { cell: node.membership.self.cell, signal }, async (peer) => {
        const messages = readMessages(streamNode(node, peer, runInCell, { name, job: jsonBytes(job) }, { signal }))
        const first = await messages.next()
        return { origin: checked(origin, first.value), messages: await begun(messages) }
      }),
  }
}
