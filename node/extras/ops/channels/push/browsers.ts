import { hash, randomUUID } from 'node:crypto'
import { z } from 'zod'
import { requestOf } from '../../../../../consensus/cell-state/index.ts'
import type { PushAnswer, PushRequest, Subscription } from './schemas.ts'
import { elsewhere, suggest } from '../../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import { holds } from '../../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { SYSTEM_TRANSPORT, type Transport } from '../../../files/ipfs/index.ts'
import { MAX_BROWSERS, pushMap, pushSet } from '../commands.ts'
import type { Envelope } from '../formats.ts'
import { openBox, sealBox } from '../sealed.ts'
import type { Failure } from '../send.ts'
import { SharedMap } from '../shared-map.ts'
import { keyPair } from './message.ts'
import { checkSubscription, sendPush, type Sender } from './send.ts'

/** `member` has subscribed, and `id` is a hash of the subscription, which `box` holds. */
const browser = z.object({ member: z.string(), id: z.string(), host: z.string(), box: z.string() })
export type Browser = z.output<typeof browser>
const vapid = z.object({ key: z.string(), box: z.string() })
const VAPID = 'vapid'

/** The browsers that get notifications, by the names of their channels. A node without a cell keeps its own. */
export class Browsers {
  readonly #node: NodeContext
  readonly #map: SharedMap<Browser>
  readonly #keys: SharedMap<z.output<typeof vapid>>
  readonly #isTaken: (name: string) => boolean
  readonly #transport: Transport
  readonly #changing = new Semaphore(1)

  /** @param isTaken - whether another kind of channel has this name */
  constructor(node: NodeContext, isTaken: (name: string) => boolean, transport = SYSTEM_TRANSPORT) {
    const cell = node.cellState
    const shared = <T>(prefix: string, schema: z.ZodType<T>): SharedMap<T> =>
      new SharedMap(
        prefix,
        schema,
        node.store('push'),
        cell && {
          cell,
          entries: (tree) => pushMap.entries(tree),
          request: (key, text) => requestOf(pushSet, { key, text, was: pushMap.get(cell.tree, key) ?? null }),
        },
      )
    this.#node = node
    this.#map = shared('browser/', browser)
    this.#keys = shared('key/', vapid)
    this.#isTaken = isTaken
    this.#transport = transport
  }

  async open(): Promise<void> {
    await Promise.all([this.#map.open(), this.#keys.open()])
  }

  all(): Map<string, Browser> {
    return this.#map.all()
  }

  /** @param member - this node for a browser that shows its page, or the light member that the browser is */
  async answer({ step, subscription }: PushRequest, member: string, signal: AbortSignal): Promise<PushAnswer> {
    if (step !== 'prepare' && subscription === undefined)
      throw new CodedError('E_INVALID_INPUT', `the step ${step} needs a subscription`)
    await this.#map.catchUp()
    if (step === 'prepare') await this.#prepare()
    if (step === 'subscribe') await this.#subscribe(subscription!, member, signal)
    const id = subscription && idOf(subscription)
    if (step === 'unsubscribe') await this.drop((one) => this.#isReplacedBy(one, member, id))
    const [channel = null] = [...this.all()].find(([, one]) => one.member === member && one.id === id) ?? []
    return { key: this.#keys.all().get(VAPID)?.key ?? null, channel, getsAlerts: this.mayReadAlerts(member) }
  }

  mayReadAlerts(member: string): boolean {
    const { membership } = this.#node
    if (member === membership.self.peerId) return true
    const known = membership.recall(member)
    return known !== undefined && holds(known.allow, ['alert.read'])
  }

  async deliver(to: Browser, message: Envelope, signal: AbortSignal): Promise<Failure | undefined> {
    const { membership } = this.#node
    const refuse = (problem: string): Failure => ({ problem, isFinal: true })
    if (message.to !== to.member) return refuse('the channel now leads to another member')
    if (to.member !== membership.self.peerId && membership.recall(to.member) === undefined)
      return refuse('the membership of its device has ended')
    if (message.alerts !== undefined && !this.mayReadAlerts(to.member)) return refuse('its device may not read alerts')
    const subscription = JSON.parse((await openBox(this.#node, `push ${to.member}`, to.box)).toString()) as Subscription
    const failure = await sendPush(subscription, message, await this.#sender(), signal)
    // Without a quorum the subscription stays, until the next message gets the same answer.
    if (failure?.isGone) await this.drop(({ box }) => box === to.box).catch(() => undefined)
    return failure
  }

  dropRemoved(): Promise<void> {
    const { membership } = this.#node
    return this.drop(({ member }) => membership.isRevoked(member, membership.self.cell))
  }

  drop(isMeant: (browser: Browser, name: string) => boolean): Promise<void> {
    return this.#changing.run(async () => {
      for (const name of this.all().keys()) {
        const found = this.all().get(name)
        if (found !== undefined && isMeant(found, name)) await this.#map.set(name, null)
      }
    })
  }

  /** Browsers bind their subscriptions to the key, so it is never replaced. */
  #prepare(): Promise<void> {
    return this.#changing.run(async () => {
      const exists = (): boolean => this.#keys.all().has(VAPID)
      if (exists()) return
      const pair = keyPair()
      const box = await sealBox(this.#node, 'push key', pair.getPrivateKey())
      if (exists()) return
      await this.#keys.set(VAPID, { key: pair.getPublicKey('base64url'), box }).catch((error: unknown) => {
        if (codeOf(error) !== 'E_CHANNEL_CHANGED') throw error
      })
    })
  }

  /** A first message shows the person that notifications work, and keeps out addresses that take none. */
  async #subscribe(subscription: Subscription, member: string, signal: AbortSignal): Promise<void> {
    checkSubscription(subscription)
    const [id, { host }] = [idOf(subscription), new URL(subscription.endpoint)]
    const text = `This browser now gets notifications through ${this.#nameFor(member, id)}.`
    const failure = await sendPush(subscription, { id: randomUUID(), text }, await this.#sender(), signal)
    if (failure !== undefined)
      throw new CodedError('E_CHANNEL_FAILED', `${host} did not accept a notification: ${failure.problem}`, {
        hint: failure.isFinal
          ? 'reset this page’s permission for notifications in the browser, and try again'
          : `check that ${this.#node.membership.self.name} can reach the internet, and try again`,
      })
    const box = await sealBox(this.#node, `push ${member}`, Buffer.from(JSON.stringify(subscription)))
    await this.#changing.run(() => this.#map.set(this.#nameFor(member, id), { member, id, host, box }))
  }

  /** Many browsers may show a node's page, but a light member is one browser. */
  #isReplacedBy(one: Browser, member: string, id: string | undefined): boolean {
    return one.member === member && (one.id === id || member !== this.#node.membership.self.peerId)
  }

  /** @throws {CodedError} E_CHANNEL_LIMIT */
  #nameFor(member: string, id: string): string {
    const all = this.all()
    for (const [name, one] of all) if (this.#isReplacedBy(one, member, id)) return name
    if (all.size >= MAX_BROWSERS)
      throw new CodedError('E_CHANNEL_LIMIT', `${MAX_BROWSERS} browsers already get notifications`, {
        hint: suggest`remove one with ${elsewhere('channel rm', ['NAME'])} on a full node`,
      })
    const { membership } = this.#node
    const called = (membership.recall(member) ?? membership.self).name.toLowerCase()
    const first = `push.${called.replace(/[^a-z0-9_-]+/g, '-').slice(0, 48)}`
    for (let number = 1; ; number++) {
      const name = number === 1 ? first : `${first}.${number}`
      if (!all.has(name) && !this.#isTaken(name)) return name
    }
  }

  async #sender(): Promise<Sender> {
    const kept = this.#keys.all().get(VAPID)
    if (kept === undefined) throw new CodedError('E_INVALID_INPUT', 'the step prepare must come first')
    const secret = await openBox(this.#node, 'push key', kept.box)
    return { vapid: keyPair(secret), transport: this.#transport, nowMs: this.#node.clock.system() }
  }
}

function idOf({ endpoint, p256dh, auth }: Subscription): string {
  return hash('sha256', `${auth}${p256dh}${endpoint}`, 'base64url').slice(0, 22)
}
