/** What the light node of this browser and the pages say to each other. All pages of one node share it. */
export const CHANNEL = 'kairos-light'

/** The current state of the light node. */
export interface LightState {
  /** null: this browser has not joined */
  name: string | null
  peerId: string | null
  /** Names of the members that it is connected to. */
  connected: string[]
  /** The number of signals that the light node hears itself. */
  signals: number
  /** The newest epoch that the light node has verified itself. */
  epoch: LightEpoch | null
  /** What is wrong; null when all is well */
  problem: LightError | null
}

export interface LightEpoch {
  height: number
  /** CID of its header */
  cid: Uint8Array
  /** Unix ms */
  time: number
  /** Part of the power that has signed it, 0 to 1. */
  signed: number
  /** The root of trust of the first verified epoch. */
  trust: 'genesis' | 'checkpoint'
  /** The last break of the chain: the recovery epoch, and the last final epoch before it. */
  recovery?: { height: number; after: number } | undefined
}

export interface LightJoin {
  ticket: string
  /** Where the inviting node listens for browsers. */
  at: string[]
  /** The addresses of other nodes that listen for browsers. */
  addresses: string[]
  /** HEIGHT:CID of the newest epoch, as the inviting node has it. */
  checkpoint: string
}

export type LightRequest =
  | { do: 'leave' }
  | ({ do: 'join' } & LightJoin)
  /** Gives the current addresses of the other nodes. */
  | { do: 'meet'; addresses: string[] }
  /** Answered with a Blob. */
  | { do: 'fetch'; path: string }

export interface LightError {
  code: string
  message: string
  hint?: string | undefined
}

export type LightMessage =
  | { type: 'ask'; id: string; request: LightRequest }
  | { type: 'answer'; id: string; value?: unknown; error?: LightError }
  | { type: 'state'; state: LightState }

export function tell(channel: BroadcastChannel, message: LightMessage): void {
  // Only pages of the same origin hear a channel.
  // oxlint-disable-next-line unicorn/require-post-message-target-origin
  channel.postMessage(message)
}
