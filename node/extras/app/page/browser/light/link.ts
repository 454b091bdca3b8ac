import { addressOf } from '../address.ts'
import { ApiError } from '../api.ts'
import { events } from '../events.ts'
import { CHANNEL, tell, type LightMessage, type LightRequest, type LightState } from './messages.ts'
import { serveWebRtc } from './webrtc-page.ts'
import { t } from '../words.ts'

/** This key is in the browser's storage while the browser is a node, so that each page restarts the node. */
const JOINED = 'kairos-light'
const SCRIPT = addressOf('/page/light.js')

/** The light node of this browser, as its pages see it. */
class Light extends EventTarget {
  /** undefined until it has answered */
  state: LightState | undefined
  readonly #answers = new Map<string, PromiseWithResolvers<unknown>>()
  readonly #channel = new BroadcastChannel(CHANNEL)
  #worker: Worker | undefined
  #ready = Promise.withResolvers<void>()

  constructor() {
    super()
    this.#channel.addEventListener('message', ({ data }: MessageEvent<LightMessage>) => this.#hear(data))
    const resume = () => this.isPossible && this.joinedAs !== null && this.#start()
    events.addEventListener('change', resume)
    resume()
  }

  /** The name of this browser as a node, also while that node does not run. */
  get joinedAs(): string | null {
    return localStorage.getItem(JOINED)
  }

  /** Whether the browser lets this page be a node. Its keys need a page that came over TLS or from this machine. */
  get isPossible(): boolean {
    return window.isSecureContext && 'locks' in navigator
  }

  /** @throws {ApiError} why the node does not do it */
  async ask(request: LightRequest): Promise<unknown> {
    this.#start()
    await this.#ready.promise
    const id = crypto.randomUUID()
    const answer = Promise.withResolvers<unknown>()
    this.#answers.set(id, answer)
    tell(this.#channel, { type: 'ask', id, request })
    return answer.promise.finally(() => this.#answers.delete(id))
  }

  #start(): void {
    if (this.#worker !== undefined) return
    this.#worker = new Worker(scriptUrl(), { type: 'module' })
    serveWebRtc(this.#worker)
    this.#worker.addEventListener('error', () => this.#fail())
  }

  /** The serving node may be down while the worker loads. Loading is then retried when it is back, or at the next request. */
  #fail(): void {
    const error = new ApiError('E_INTERNAL', t('The light node could not be loaded.'), t('Reload the page'))
    this.#ready.promise.catch(() => undefined)
    this.#ready.reject(error)
    for (const answer of this.#answers.values()) answer.reject(error)
    this.#ready = Promise.withResolvers()
    this.#worker?.terminate()
    this.#worker = undefined
  }

  #hear(message: LightMessage): void {
    if (message.type === 'answer') {
      const { id, value, error } = message
      if (error === undefined) this.#answers.get(id)?.resolve(value)
      else this.#answers.get(id)?.reject(new ApiError(error.code, error.message, error.hint))
    }
    if (message.type !== 'state') return
    this.state = message.state
    this.#ready.resolve()
    if (message.state.name !== null) localStorage.setItem(JOINED, message.state.name)
    else if (message.state.problem === null) localStorage.removeItem(JOINED)
    this.dispatchEvent(new Event('change'))
  }
}

let policy: Policy | undefined

/** Where the browser supports Trusted Types, the content security policy allows only this script, under this name. */
function scriptUrl(): string {
  const { trustedTypes } = window as { trustedTypes?: { createPolicy(name: string, rules: Policy): Policy } }
  policy ??= trustedTypes?.createPolicy(CHANNEL, { createScriptURL: () => SCRIPT })
  return policy?.createScriptURL('') ?? SCRIPT
}

interface Policy {
  createScriptURL(input: string): string
}

export const light = new Light()
