import type { Action as Advised } from '../../../protocols/shared/advice.ts'
import type { Machine, SimulatedProcess } from '../system/index.ts'

export type Kind = 'voter' | 'sleeper' | 'light' | 'witness' | 'relay'

/** What an operator knows about their cell. */
export interface Cell {
  name: string
  /** A recovery or a restore may have begun another history since the last checks. */
  isRecovered: boolean
  /** Something has happened since the last checks that justifies a new generation. */
  hadAccident: boolean
  /** The operator has neither a full node nor a backup, and does not return. */
  isGone: boolean
  backups: Backup[]
}

export interface Backup {
  file: string
  of: Node
  /** The writes that the backup is known to have. */
  receipts: Set<Receipt>
}

/** A machine, and what its operator knows about the node on it. */
export interface Node {
  /** The name of the machine in stories. */
  id: string
  /** Every name that the node may have had in its cell, the newest first. */
  names: string[]
  cell: Cell
  kind: Kind
  machine: Machine
  path: string
  address: string
  peerId: string
  /** A `retired` node was removed, was replaced or has left, and still has its disk. */
  state: 'joining' | 'member' | 'retired' | 'lost'
  label?: { rack: string; receipt: Receipt }
  process?: SimulatedProcess
  /** What the node printed when it last stopped by itself. */
  lastError?: { code?: string; text: string; actions: Advised[] }
  /** It has said that it has no readable copy of its cell’s state. */
  lacksState?: boolean
  isStolen?: boolean
  isOff?: boolean
  isPaused?: boolean
  /** Its operator is in the middle of a job on it, and starts no second one. Faults still strike it. */
  isBusy?: boolean
  /** Its first start has not ended, so it may lack the state of its cell. */
  isNew?: boolean
  /** A command that takes it out of its cell was typed, and the outcome is open. */
  mayBeOut?: boolean
  /** The node that this one replaces, until the replacement has ended. */
  replaces?: Node
  /** One of its files has been damaged. */
  isDamaged?: boolean
}

/** The acknowledgement of a write to a cell's agreed state. */
export interface Receipt {
  cell: Cell
  /** The nodes that were seen to have it. Others may have it too. */
  holders: Set<Node>
  isVoid: boolean
  /** Whether a node that gives up its history keeps the write in an export. */
  isExported?: boolean
}

export interface Answer {
  node: Node
  /** The document of a failure. */
  error?: any
  ok: boolean
  code: number | null
  stdout: string
  stderr: string
  /** The last document of the output. */
  json: any
  /** All documents of the output. */
  rows: any[]
}

export interface Action {
  /** A seed draws a few kinds, and takes its steps only from those. */
  kind: string
  /** How often it is drawn among the actions of its kind. The default is 1. */
  weight?: number
  /** A seed that aims at this action takes these steps, as far as they are possible, until the action is possible. */
  needs?: string[]
  /** The reason why no seed draws it. */
  onlyInStories?: string
  /** About how long it is at work, if that is longer than one quick command. The next step often begins within it. */
  lastsMs?: number
  /** Whether the step makes sense now. It gets the values of the sentence's blanks, as `run` does. */
  allows?(...values: any[]): unknown
  /** Its commands may fail, because another step may be under way. */
  run(...values: any[]): unknown
}

/** Something that the product has printed and that may hold advice. */
export interface Complaint {
  node: Node
  /** The check of `doctor`, or the command that printed the text. */
  source: string
  /** It is only for the transcript. The operator acts on the actions alone. */
  text: string
  actions: Advised[]
  stays?: string
  /** A warning asks for a decision, and does not make the mesh unhealthy. */
  isWarning?: boolean
}

/** A printed action, with the machines that it means. */
export interface Order {
  complaint: Complaint
  action: Advised
  places: Node[]
  /** The nodes that print the value which the action needs. */
  sources: Node[]
  /** Whether the machines exist, and the premise is true as far as they tell. */
  holds: boolean
}

/** What a feature adds to the actions of one verb: a decision that only a person can make, or a change of its model. */
export interface Remedy {
  applies?(order: Order): unknown
  /** @returns the answer, if it may hold further advice */
  follow?(order: Order): Promise<Answer | void>
}

/** The part of the world that belongs to one feature. README.md says when each member is called. */
export interface Feature {
  /** Its kinds of work and of fault, each with the weight by which a seed draws it. */
  work?: Record<string, number>
  faults?: Record<string, number>
  /** The actions by their sentences, whose blanks sentence.ts explains. */
  actions?: Record<string, Action>
  /** By verb. Any other action is typed as it was printed. */
  remedies?: Record<string, Remedy>
  /** Whether a failed check of `doctor` only reports something true that no command can undo. */
  accepts?(complaint: Complaint): unknown
  /** The data of a node has gone without a hand-over, in whole or in part. */
  onLoss?(node: Node): void
  afterStep?(): Promise<unknown>
  checkDuringFaults?(): Promise<unknown>
  endFaults?(): unknown
  /** Notices what `doctor` does not show, in each round of advice. */
  review?(): Promise<Complaint[] | void>
  check?(): Promise<unknown>
}
