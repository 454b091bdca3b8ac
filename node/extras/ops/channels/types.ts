/** Stands for every browser that may read alerts. No channel can have this name. */
export const ALL_BROWSERS = 'push.*'

/** An alert as Alertmanager describes it. Equal labels mean the same alert. */
export interface LabelledAlert {
  labels: Record<string, string>
  annotations: Record<string, string>
  startsAtMs: number
  /** Present once the alert is resolved. */
  endsAtMs?: number
}

export interface Message {
  title?: string
  text: string
  /** The one recipient of a WhatsApp channel who gets it. In the queue of a browser, it is the browser's member. */
  to?: string
  /** What webhooks and Alertmanager get. Without it they get one alert that is made of the title and the text. */
  alerts?: LabelledAlert[]
}

/** What other features get from `await node.load(channels)`. */
export interface Channels {
  /** Whether there is such a channel that takes messages. */
  has(name: string): boolean
  /**
   * Resolves when the message is in the queue on disk. If the queue is full, a message with `alerts` displaces the oldest.
   *
   * @throws {CodedError} E_NO_CHANNEL, E_CHANNEL_LIMIT
   */
  notify(name: string, message: Message): Promise<void>
  /** Sends a test message at once. @throws {CodedError} E_NO_CHANNEL, E_CHANNEL_FAILED */
  test(name: string, signal: AbortSignal): Promise<void>
  /** Whether this channel leads to a browser, which gets alerts without being named. */
  isBrowser(name: string): boolean
  /** The channels of the browsers that may read alerts. */
  alertedBrowsers(): string[]
  /** Ends the notifications of the browsers that have subscribed on this node's page. */
  dropOwnBrowsers(): Promise<void>
  /** Tells an Alertmanager that these alerts still fire. It does nothing for other kinds of channel. */
  repeat(name: string, alerts: LabelledAlert[]): Promise<void>
}
