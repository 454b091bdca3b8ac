import type { AttestingState, Batcher } from '../../../mesh/cell/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Gate } from '../../sensing/gates/index.ts'
import type { Tokens } from '../../state/tokens/index.ts'
import type { Router } from './router.ts'
import type { Letter } from './steps/step-commands.ts'
import type { Store } from './store.ts'
import type { Supervisor } from './supervisor.ts'

/** What the handlers of the routes work with. */
export interface Context {
  node: NodeContext
  cell: AttestingState
  tokens: Tokens
  gate: Gate
  barrier(): Promise<void>
  store: Store
  router: Router
  supervisor: Supervisor
  letters: Batcher<Letter, string>
  /** The methods of the scripts that were checked last, by CID. */
  methods: Map<string, string[]>
}

export const nameOfMember = ({ node }: Context, peerId: string): string =>
  node.membership.member(peerId)?.name ?? peerId
