export interface Publication {
  /** Words that are separated by dots, such as `sensors.kitchen.temperature`. */
  subject: string
  /** At most 64 KiB. Subscribers get text as text and bytes as bytes. */
  data: string | Uint8Array
}

export interface Message extends Publication {
  /** The peer id of the node that published the message. */
  from: string
}

/** What `await node.load(topics)` returns. It checks no rights. */
export interface Topics {
  /**
   * Publishes all messages in order, or none if one is invalid. It waits while this node is over its budget for the mesh.
   *
   * @param options.isLocal - only subscribers on this node get the messages, and no budget applies
   * @throws {CodedError} E_TOPIC_SUBJECT, E_TOPIC_TOO_LARGE, E_TOPIC_BUDGET, E_SCHEMA_MISMATCH, E_SCHEMA_COSTLY
   */
  publish(messages: readonly Publication[], options?: { isLocal?: boolean }): Promise<void>
  /**
   * Subscribes at once, until the signal aborts or the loop is left. Each step yields the messages that have arrived since
   * the last. The loop throws E_TOPIC_SLOW when its reader is 4 MiB behind.
   *
   * @param pattern - a subject in which `*` stands for one word, and a final `>` for one or more
   * @param mayRead - leaves out the subjects for which it returns false
   * @throws {CodedError} E_TOPIC_SUBJECT, E_TOPIC_FULL
   */
  subscribe(pattern: string, signal: AbortSignal, mayRead?: (subject: string) => boolean): AsyncIterable<Message[]>
}
