import { randomBytes } from 'node:crypto'
import { z } from 'zod'
import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { channelMap, channelSet, MAX_CHANNELS, whatsappSet } from './commands.ts'
import { secretOf } from './formats.ts'
import { kind, type Destination } from './routes.ts'
import { openBox, sealBox } from './sealed.ts'
import { SharedMap } from './shared-map.ts'
import type { Message } from './types.ts'
import { digitsOf } from './whatsapp.ts'

/** The sealed text must fit into one value of the agreed state. */
const MAX_DESTINATION_BYTES = 2600
const record = z.object({ kind, host: z.string(), box: z.string() })
type ChannelRecord = z.output<typeof record>

/** The settings that only some kinds have, with their flags. */
const ONLY_FOR = [
  ['secret', '--secret', ['webhook']],
  ['room', '--room', ['matrix']],
  ['number', '--number', ['signal']],
  ['recipients', '--recipients', ['signal', 'whatsapp']],
] as const

/** The channels of a cell, or those of a node that has no cell. */
export class Directory {
  readonly #node: NodeContext
  readonly #map: SharedMap<ChannelRecord>

  constructor(node: NodeContext) {
    const cell = node.cellState
    this.#node = node
    this.#map = new SharedMap(
      '',
      record,
      node.store('channels'),
      cell && {
        cell,
        entries: (tree) => channelMap.entries(tree),
        request: (key, text) =>
          text !== null && JSON.parse(text).kind === 'whatsapp'
            ? requestOf(whatsappSet, { key, text })
            : requestOf(channelSet, { key, text }),
      },
    )
  }

  open(): Promise<void> {
    return this.#map.open()
  }

  all(): Map<string, ChannelRecord> {
    return this.#map.all()
  }

  /** @throws {CodedError} E_NO_CHANNEL */
  get(name: string): ChannelRecord {
    const found = this.all().get(name)
    if (found !== undefined) return found
    throw new CodedError('E_NO_CHANNEL', `there is no channel ${name}`, { hint: `${kairos('channel ls')} lists them` })
  }

  /** After a restart this node may not have applied the channel yet. @throws if its cell cannot confirm the removal */
  async findUnlessRemoved(name: string): Promise<ChannelRecord | undefined> {
    if (!this.all().has(name)) await this.#map.catchUp()
    return this.all().get(name)
  }

  async destination(name: string, { box }: ChannelRecord): Promise<Destination> {
    return JSON.parse((await openBox(this.#node, `channel ${name}`, box)).toString()) as Destination
  }

  /** A WhatsApp request reaches one person, so each recipient gets a message of their own. @param to - only this one */
  async recipients(name: string, found: ChannelRecord, to?: string): Promise<Pick<Message, 'to'>[]> {
    if (found.kind !== 'whatsapp' && to !== undefined) throw notWhatsApp(name)
    if (found.kind !== 'whatsapp') return [{}]
    const all = new Set((await this.destination(name, found)).recipients!.map(digitsOf))
    if (to !== undefined && !all.has(digitsOf(to))) throw badRecipient(`${to} is not a recipient of ${name}`)
    return (to === undefined ? [...all] : [digitsOf(to)]).map((one) => ({ to: one }))
  }

  /** @returns the signing key, if one was made */
  async add(name: string, given: Destination, replaces: boolean): Promise<string | null> {
    const { host } = checkedUrl(given)
    const secret = given.kind === 'webhook' && given.secret === undefined ? secretOf(randomBytes(32)) : null
    const bytes = Buffer.from(JSON.stringify({ ...given, ...(secret !== null && { secret }) }))
    need(bytes.length <= MAX_DESTINATION_BYTES, `the URL and the keys are longer than ${MAX_DESTINATION_BYTES} bytes`)
    await this.#map.catchUp()
    const all = this.all()
    if (all.has(name) && !replaces)
      throw new CodedError('E_CHANNEL_EXISTS', `the channel ${name} already exists`, { hint: 'add --replace' })
    if (!all.has(name) && all.size >= MAX_CHANNELS)
      throw new CodedError('E_CHANNEL_LIMIT', `there are already ${MAX_CHANNELS} channels`, {
        hint: `remove one with ${kairos('channel rm NAME')}`,
      })
    await this.#map.set(name, { kind: given.kind, host, box: await sealBox(this.#node, `channel ${name}`, bytes) })
    return secret
  }

  async remove(name: string): Promise<void> {
    this.get(name)
    await this.#map.set(name, null)
  }
}

export const notWhatsApp = (name: string): CodedError => badRecipient(`${name} is not a WhatsApp channel`)

function badRecipient(message: string): CodedError {
  return new CodedError('E_INVALID_INPUT', message, { hint: 'leave out --to, or change the channel' })
}

/** No error repeats the URL, because it is a secret. */
function checkedUrl(to: Destination): URL {
  const url = URL.parse(to.url)
  need(url?.protocol === 'https:' || url?.protocol === 'http:', 'the URL must begin with https:// or http://')
  need(url!.host.length <= 260, 'the host name is too long')
  for (const [field, flag, only] of ONLY_FOR) {
    const isFor = only.some((one) => one === to.kind)
    need(to[field] === undefined || isFor, `${flag} goes only with --${only.join(' or --')}`)
    need(to[field] !== undefined || !isFor || field === 'secret', `--${to.kind} needs ${flag}`)
  }
  need(!['matrix', 'whatsapp'].includes(to.kind) || to.accessToken !== undefined, `--${to.kind} needs --access-token`)
  if (to.kind === 'whatsapp') {
    need(/\/\d+(\/messages)?\/*$/.test(url!.pathname), 'the URL of WhatsApp must end with the id of the phone number')
    need(
      to.recipients!.every((one) => /^\+?[1-9]\d{5,14}$/.test(one)),
      'write WhatsApp numbers with the country code, such as +15551234567',
    )
  }
  need(to.room?.startsWith('!') ?? true, '--room takes the id of a room, which begins with "!"')
  need(to.kind !== 'ntfy' || url!.pathname !== '/', 'the URL of ntfy must end with the topic')
  return url!
}

function need(condition: boolean, message: string): void {
  if (!condition) throw new CodedError('E_INVALID_INPUT', message, { hint: `see ${kairos('channel add --help')}` })
}
