export interface ConnectOptions {
  /**
   * The address of the API, such as `http://127.0.0.1:3333`, or the addresses of several nodes of one cell, which are
   * tried in turn. Without it, Node connects to the local node's socket.
   */
  url?: string | readonly string[] | undefined
  /** The directory of the local node. The default is the same as for the `kairos` command. */
  path?: string | undefined
  /**
   * A token, or a function that returns a current one. The function is called for every connection and before the token
   * expires. For the local node, the default is the owner's token.
   */
  token?: string | (() => string | Promise<string>) | undefined
  /** Receives each token that the client obtains by refreshing, so that the program can store it. */
  onToken?: ((token: string) => void) | undefined
  /** How long calls and streams wait for a lost node to come back. The default is 60 000. */
  reconnectMs?: number | undefined
}

export interface CallOptions {
  /** Cancels the call. A write may still take effect. */
  signal?: AbortSignal | undefined
}

/** A stream. Iterate over it, or await it to get all of a finite stream at once. */
export type Stream<Item, All = Item[]> = AsyncIterable<Item> & Promise<All>

/** An entry in the answer of `rpc.methods`. */
export interface MethodInfo {
  name: string
  kind: 'document' | 'rows' | 'bytes' | 'either'
  isWrite: boolean
  isUpload: boolean
  /** A caller that may only read cannot call the method. */
  isAdmin: boolean
  /** Whether the connection's token has the method's action for any resource. */
  isAllowed: boolean
  /** Whether the stream never ends by itself, or the name of the parameter that makes it so. */
  endless: boolean | string
  summary?: string
  /** The JSON Schema of the parameters. */
  params?: object
}

/** An open connection that carries messages. */
export interface Wire {
  send(text: string): void
  close(): void
}

export interface WireEvents {
  onMessage(text: string): void
  onClose(): void
}

/** Opens a connection. It rejects if the node cannot be reached. */
export type Dial = (events: WireEvents) => Promise<Wire>
