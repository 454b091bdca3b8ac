import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { serve } from '../../../base/http/serve.ts'
import { answerer } from './answers.ts'
import type { AttestConfig } from './config.ts'
import { accept, examine, subjectOf } from './examine.ts'
import { cellOf } from './records.ts'
import { acceptNode, attestNode } from './routes.ts'

export function create(node: NodeContext, config: AttestConfig): RunningFeature {
  return {
    answers: { attest: answerer(node, config) },
    handlers: [
      serve(attestNode, async ({ params, signal }) => {
        const cell = cellOf(node)
        if (!params.stale) await cell.read()
        return examine(node, await subjectOf(node, params.node, signal))
      }),
      serve(acceptNode, async ({ params, signal }) => {
        await cellOf(node).read()
        return accept(node, await subjectOf(node, params.node, signal), params)
      }),
    ],
  }
}
