/**
 * A part of the node that is started and stopped. `start` resolves when the service is usable. `stop` ends all of its
 * timers and streams; it must be safe to call twice, and after a failed or missing start.
 */
export interface Service {
  readonly name: string
  start(): Promise<void>
  stop(): Promise<void>
}
