import type { Tree } from '../../../../consensus/cell-state/index.ts'
import type { Script } from '../sandbox/index.ts'
import type { Batcher } from '../../../mesh/cell/index.ts'
import type { Engine } from './engine.ts'
import type { SkillCall } from './outcome.ts'
import type { Step } from './steps/step-commands.ts'
import type { Vault } from './vault.ts'

/** The skills of one agent. Every method checks its grants. */
export interface Skills {
  /** Throws if `perform` would be refused. */
  check(call: SkillCall): Promise<void>
  checkSend(to: string): void
  /** @param remedy - what a skill that may change something needs instead */
  read(call: SkillCall, signal: AbortSignal, remedy?: string): Promise<unknown>
  perform(call: SkillCall, signal: AbortSignal): Promise<unknown>
}

/** All that the owner of an agent needs from its node. The simulation provides these too. */
export interface Ports {
  cell: { readonly tree: Tree }
  /** Resolves when the tree includes everything that was committed before the call. */
  barrier(): Promise<void>
  steps: Batcher<Step, string>
  vault: Vault
  engine: Pick<Engine, 'run' | 'discard' | 'isAwake'>
  script(code: string): Script
  skills: Skills
  /** `after` returns a function that cancels the timer. */
  clock: { now(): number; after(ms: number, run: () => void): () => void }
  /** Whether a trigger of this agent that needs a lock of the signal may run. */
  isGateOpen(signal: string, agent: string): boolean
  log(line: string): void
  count(result: 'unchanged' | 'committed' | 'failed' | 'refused'): void
}
