import type { ReactiveControllerHost } from 'lit'
import { serveWebRtc } from '../light/webrtc-page.ts'
import type { PhoneCalls, PhoneMessage, PhoneState } from './messages.ts'
import { explained } from './problems.ts'

const LOCK = 'kairos-phone'

interface Policy {
  createScriptURL(input: string): string
}

const { trustedTypes } = window as { trustedTypes?: { createPolicy(name: string, rules: Policy): Policy } }

/** The content security policy allows a script's address only under one of its names. */
export const trusted = (name: string, address: string): string =>
  trustedTypes?.createPolicy(name, { createScriptURL: () => address }).createScriptURL('') ?? address

const SCRIPT = trusted('kairos-light', '/page/light.js')

/** The worker, as the page sees it. Only the window that was shown last runs one, because a key has one node. */
class Phone extends EventTarget {
  /** It is undefined until the worker has started. */
  state: PhoneState | undefined
  /** Why no worker runs. */
  trouble: 'elsewhere' | 'not loaded' | 'unsupported' | undefined
  readonly #answers = new Map<number, PromiseWithResolvers<unknown>>()
  #running: { worker: Worker; channel: BroadcastChannel } | undefined
  #ready = Promise.withResolvers<void>()
  #lastId = 0

  start(): void {
    if (navigator.locks === undefined || navigator.storage?.getDirectory === undefined) return this.#end('unsupported')
    if (this.#running !== undefined) return
    const name = crypto.randomUUID()
    navigator.locks
      .request(LOCK, { steal: true }, () => {
        this.#run(name)
        return new Promise(() => undefined)
      })
      .catch(() => this.#running?.channel.name === name && this.#end('elsewhere'))
  }

  /** @throws {ApiError} with a sentence for the person */
  async call<Name extends keyof PhoneCalls>(
    name: Name,
    ...details: Parameters<PhoneCalls[Name]>
  ): Promise<Awaited<ReturnType<PhoneCalls[Name]>>> {
    await this.#ready.promise
    const [id, answer] = [++this.#lastId, Promise.withResolvers<unknown>()]
    this.#answers.set(id, answer)
    // oxlint-disable-next-line unicorn/require-post-message-target-origin
    this.#running?.channel.postMessage({ type: 'ask', id, name, details } satisfies PhoneMessage)
    return answer.promise.finally(() => this.#answers.delete(id)) as never
  }

  /** Renders an element again whenever the state changes. */
  shownBy(host: ReactiveControllerHost): void {
    const update = (): void => host.requestUpdate()
    host.addController({
      hostConnected: () => this.addEventListener('change', update),
      hostDisconnected: () => this.removeEventListener('change', update),
    })
  }

  #run(name: string): void {
    this.#running?.worker.terminate()
    const [worker, channel] = [new Worker(SCRIPT, { type: 'module', name }), new BroadcastChannel(name)]
    serveWebRtc(worker)
    worker.addEventListener('error', () => this.state === undefined && this.#end('not loaded'))
    channel.addEventListener('message', ({ data }: MessageEvent<PhoneMessage>) => this.#hear(data))
    ;[this.#running, this.trouble] = [{ worker, channel }, undefined]
  }

  #end(trouble: Phone['trouble']): void {
    this.#running?.worker.terminate()
    this.#running?.channel.close()
    for (const { reject } of this.#answers.values()) reject(explained({ code: 'E_ABORTED', message: '' }))
    ;[this.#running, this.state, this.trouble, this.#ready] = [undefined, undefined, trouble, Promise.withResolvers()]
    this.dispatchEvent(new Event('change'))
  }

  #hear(message: PhoneMessage): void {
    if (message.type === 'answer') {
      const { id, value, error } = message
      if (error === undefined) this.#answers.get(id)?.resolve(value)
      else this.#answers.get(id)?.reject(explained(error))
    }
    if (message.type !== 'state') return
    this.state = message.state
    this.#ready.resolve()
    this.dispatchEvent(new Event('change'))
  }
}

export const phone = new Phone()
