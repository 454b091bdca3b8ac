import type { NodeLog } from '../../../base/telemetry/log.ts'
import type { Profile } from '../../../mesh/membership/profiles.ts'
import type { InviteOptions } from './types.ts'

export interface OpenOptions {
  /** The node's directory. Each node needs its own, and `kairos --path` reaches the node through it. */
  path: string
  /** Values by dotted key, such as `{ 'api.port': 4000 }`. They are stored, as by `kairos config set`. */
  config?: Readonly<Record<string, string | number | boolean>> | undefined
  /** A log from `createLog`. By default, only errors are written to stderr. */
  log?: NodeLog | undefined
  /** Returns the passphrase of the node key. It is called only if the key is sealed with one. */
  passphrase?: (() => Promise<string>) | undefined
  /** Cancels the joining and the wait until the node is ready. It has no effect afterwards. */
  signal?: AbortSignal | undefined
}

export interface JoinOptions extends OpenOptions {
  /** The name of the node. The default is the name of the machine. */
  name?: string | undefined
  /** `test` takes free ports on loopback, `local` stays on loopback, and `small` saves memory. */
  profile?: Profile | readonly Profile[] | undefined
  /** The multiaddrs to listen on. The default is the first free port from 18789 on. */
  listen?: readonly string[] | undefined
}

export interface InvitedOptions extends JoinOptions {
  /** What the inviting node gives a new node, such as `{ role: 'light' }` or `{ operator: 'beta' }`. */
  invite?: InviteOptions | undefined
}

export interface FoundOptions extends JoinOptions {
  /** The name of the first cell. */
  cell?: string | undefined
}
