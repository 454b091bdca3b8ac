// What goes into the diagnosis, and what comes out of it.
import { toAdvice, type Action as Advised, type Advice as Suggestion } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { someOf } from '../../base/cli/text.ts'
import type { Terms } from './line.ts'
import type { ChainFacts, RunningFacts, StoredCell } from './routes.ts'

export interface Fault {
  code: string
  message: string
  hint?: string
  actions?: Advised[]
}

/** A node that does not start. */
export interface StoppedFacts {
  fault: Fault
  /** Null if the node has no state that can be read. */
  cell: StoredCell | null
  /** Who has reported a later generation of the cell. */
  supersededBy?: string | undefined
  /** Which database is damaged, if the code does not say so. */
  damaged?: Exclude<Store, 'mesh'> | undefined
  /** The names of the stores that are not in their place. */
  missing?: string[]
  /** Those of them in whose place an earlier copy lies. */
  copies?: string[]
  /** Only in an empty directory, where `cell` is the state of this backup. */
  backup?: BackupFacts
}

export interface BackupFacts {
  created: string
  /** Without the key of its node, a backup starts a new mesh. */
  hasKey: boolean
  /** The full nodes of the cell that answer at an address that the backup knows. */
  answering: Named[]
}

export type Facts = RunningFacts | StoppedFacts

export interface Named {
  peerId: string
  name: string
}

/** What the operator has said. */
export interface Request {
  lost: Named[]
  stolen: Named[]
  /** Whether the stolen key is this node's own, which it has from a backup. `stolen` does not list it. */
  isSelfStolen: boolean
  /** The cells of operators that are gone for good. */
  without: string[]
  accept: Terms[]
  backup?: string | undefined
  isCopy: boolean
  /** The names of the stores that are gone for good. */
  newStores: string[]
  /** The node whose history is kept. It is looked up later, because it may not have connected yet. */
  keep?: string | undefined
  /** The signers of another cell that a line may displace although they answer. */
  displace: string[]
  wish?: 'line' | 'newKey' | 'import' | 'discard' | 'cancel' | undefined
  /** Whether this command has stored the trust in the senders of the lines. */
  isTrusted: boolean
  /** Whether this command has tried to give the folders a new key. */
  hasTriedFolders: boolean
  /** Whether this command has given the node a new key, which other nodes admit only by its line. */
  hasNewKey: boolean
  /** Whether a person reads the plan before it is carried out. */
  isAttended: boolean
  /**
   * Whether an earlier plan of this command has been carried out. A later plan only finishes that one, and never takes a
   * further node or operator for lost: `--yes` was not given for that.
   */
  isFollowUp: boolean
}

export type Change = NonNullable<ChainFacts['unaccepted']>

export type Store = 'db' | 'journal' | 'chain' | 'wal' | 'mesh'

type Action =
  | { kind: 'remove'; peerId: string; isStolen: boolean }
  | { kind: 'promote' | 'cancel-replacement'; peerId: string }
  /** If a leader answers, the rest of the plan is dropped. Otherwise the node gets its stores back. */
  | {
      kind: 'rejoin'
      isUnreadable?: true
      /** The name of the only other voter. */
      fellow?: string
      target?: { generation: string; members: string[]; withEpochs: boolean }
    }
  | { kind: 'generation'; revoke: string[] }
  | { kind: 'restore'; file: string }
  | { kind: 'set-aside'; store: Store }
  | { kind: 'new-stores'; names: string[] }
  | { kind: 'retire' | 'withdraw' }
  /** A node that does not start has asked no member, so the step seeks them itself. */
  | { kind: 'new-key'; seeksMembers?: true }
  | { kind: 'keep' | 'import' | 'discard' | 'forget' | 'folders' }
  | { kind: 'trust'; peerId: string; cell: string; addresses: string[]; checkpoint?: string }
  | { kind: 'trust-time' | 'reset-time' }
  | { kind: 'recover-chain'; without: string[]; accept: string[] }
  | { kind: 'follow'; checkpoint: string }
  | { kind: 'move'; change: Change }
  | { kind: 'vote'; motion: string }

export type Step = Action & { text: string }

/** Advice that names a command is made with `suggest`, so that `doctor` and the JSON have its action. */
export type Advice = string | Suggestion

export interface Plan {
  problems: string[]
  steps: Step[]
  losses: string[]
  /** What only people can do. */
  advice: Advice[]
  /** What the other validators pass to `kairos recover --accept`. */
  line: string | null
  /** What a node that does not admit this one passes to `kairos recover --accept`. */
  introduction: string | null
  /** `wait` if the problem may pass by itself within a minute, and `stuck` if this command cannot end it here. */
  outlook: 'fine' | 'wait' | 'stuck'
}

/** A node dials the members that it knows within this time after its start. */
export const UNTIL_CONNECTED_MS = 10_000
export const VOID =
  'Open tickets, capability tokens and links to files become void. Keys, agents and privacy budgets are affected as by a restore.'
export const WITHDRAW: Step = {
  kind: 'withdraw',
  text: 'Withdraw from the recovery of the chain, so that this cell votes again.',
}

/** Also the operators without weight, which can be removed or restored like any other. */
export function allOperators({ operators, weightless = [] }: ChainFacts): ChainFacts['operators'] {
  return [...operators, ...weightless]
}

export function planOf(parts: Partial<Plan>): Plan {
  return { problems: [], steps: [], losses: [], advice: [], line: null, introduction: null, outlook: 'fine', ...parts }
}

export function stuck(problem: string, advice: Advice, outlook: Plan['outlook'] = 'stuck'): Plan {
  return planOf({ problems: [problem], advice: [advice], outlook })
}

export function refusal(message: string, hint: Advice): CodedError {
  return new CodedError('E_RECOVERY_REFUSED', message, { hint })
}

export function needsDirectory({ kind }: Step): boolean {
  return ['rejoin', 'generation', 'restore', 'set-aside', 'new-stores', 'retire', 'new-key'].includes(kind)
}

export function namesIn(nodes: readonly { name: string }[]): string {
  return someOf(nodes.map(({ name }) => name))
}

export function isAmong(nodes: readonly Named[], { peerId }: Pick<Named, 'peerId'>): boolean {
  return nodes.some((node) => node.peerId === peerId)
}

/** Turns a message of the node into a sentence. */
export function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`
}

export function asSentence(advice: Advice): Suggestion {
  const { text, actions } = toAdvice(advice)
  return { text: sentence(text), actions }
}

/** Whether the operator has left it to the command to find out what is wrong. */
export function namesNobody({ lost, stolen, without, accept, keep }: Request): boolean {
  return keep === undefined && [lost, stolen, without, accept].every(({ length }) => length === 0)
}

/** An absence is no evidence of a loss, so only a person who reads the plan may take an unnamed node or operator for lost. */
export function mayPresume({ isAttended, isFollowUp }: Request): boolean {
  return isAttended && !isFollowUp
}
