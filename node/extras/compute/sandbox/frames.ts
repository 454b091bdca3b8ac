/** What a node tells its runner process. `id` names a worker. */
export type ToRunner =
  | {
      type: 'open'
      id: number
      script: string
      data: unknown
      heapMb: number
      isWatched: boolean
      maxProcessBytes: number
    }
  | { type: 'message'; id: number; message: unknown }
  | { type: 'answer'; id: number; answer: Answer }
  | { type: 'end'; id: number }

/** What a worker tells the node. */
export type FromWorker = { type: 'message'; message: unknown } | { type: 'question'; question: unknown }

export type FromRunner = (FromWorker | { type: 'ended'; ending: Ending }) & { id: number }

export type Answer = { value: unknown } | { error: string }

/** Why a worker ended although the node did not end it. `runner` means that the whole process is gone. */
export interface Ending {
  cause: 'memory' | 'error' | 'runner'
  message: string
  /** The task that ran far beyond the limit that it had given to `link.watch`. */
  overdue?: number
}
