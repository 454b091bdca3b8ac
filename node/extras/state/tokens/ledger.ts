import { randomBytes } from 'node:crypto'
import {
  execute,
  findDeparture,
  requestOf,
  type FeatureRequest,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { TokenBuckets } from '../../../../protocols/shared/token-bucket.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Grant } from './blocks.ts'
import {
  endOf,
  keys,
  MAX_TOKENS,
  records,
  tokenForget,
  tokenForgetEnded,
  tokenIssue,
  tokenRenew,
  tokenRevoke,
  tokenStolen,
  tokenStolenMore,
  type TokenRecord,
} from './commands.ts'
import { rightText, type Right } from '../../../base/http/right-list.ts'
import { requireTrustedTime } from '../../../mesh/time/index.ts'
import type { IssuedToken, TokenRow } from './routes.ts'
import { keyHash, recordName } from './token-status.ts'
import { mintToken } from './token.ts'

const FORGET_BATCH = 256
/** Each renewal is an agreed command. The burst lets many copies of a program share one token. */
const RENEWAL_BURST = 32
const RENEWALS_PER_LIFETIME = 32
const MAX_RENEWALS_PER_SECOND = 4

type Terms = Pick<Grant, 'id' | 'subject' | 'rights' | 'expires'>

/** The cell's record of its tokens. */
export class Ledger {
  readonly #node: Pick<NodeContext, 'clock' | 'membership' | 'events'>
  readonly #cell: CellState
  readonly #renewals = new TokenBuckets(MAX_TOKENS)
  readonly #retained: (() => Iterable<string>)[] = []

  constructor(node: Pick<NodeContext, 'clock' | 'membership' | 'events'>, cell: CellState) {
    this.#node = node
    this.#cell = cell
  }

  async issue(subject: string, rights: Right[], seconds: number, renewSeconds?: number): Promise<IssuedToken> {
    if (renewSeconds !== undefined && renewSeconds <= seconds)
      throw new CodedError('E_INVALID_INPUT', '--renew-for must be longer than the lifetime of the token', {
        hint: 'for example, use --for 1h --renew-for 30d',
      })
    requireTrustedTime(this.#node.clock)
    const lifetimeMs = Math.ceil(seconds * 1000)
    const renewUntil = renewSeconds === undefined ? null : this.#after(renewSeconds * 1000)
    const terms = { id: randomBytes(8).toString('hex'), subject, rights, expires: this.#after(lifetimeMs) }
    const { token, key } = this.#mint(terms)
    const fields = { name: recordName(terms), key, rights: rights.map(rightText), lifetimeMs, renewUntil }
    await this.#submitWithRoom(requestOf(tokenIssue, fields))
    this.#node.events.publish('token', { change: 'issued', subject, id: terms.id })
    return { ...documentOf(terms, renewUntil), token }
  }

  /** @throws {CodedError} E_TOKEN_NOT_RENEWABLE, E_TOKEN_BUSY */
  async renew(grant: Grant): Promise<IssuedToken> {
    const name = recordName(grant)
    const { lifetimeMs = 0, renewUntil = null } = records.get(this.#cell.tree, name) ?? {}
    const obstacle = obstacleToRenewal(grant, renewUntil)
    if (obstacle !== undefined)
      throw new CodedError('E_TOKEN_NOT_RENEWABLE', obstacle, {
        hint: `ask the operator for a new token: ${kairos('token create NAME --renew-for 30d')}`,
      })
    const ratePerSecond = Math.min(MAX_RENEWALS_PER_SECOND, (1000 * RENEWALS_PER_LIFETIME) / lifetimeMs)
    if (!this.#renewals.take(name, { ratePerSecond, burst: RENEWAL_BURST }, performance.now()))
      throw new CodedError(
        'E_TOKEN_BUSY',
        `a token can be renewed at most ${RENEWALS_PER_LIFETIME} times in its lifetime`,
        {
          hint: 'keep using the present token, and renew it when half of its lifetime has passed',
        },
      )
    const terms = { ...grant, expires: Math.min(this.#after(lifetimeMs), renewUntil!) }
    const { token, key } = this.#mint(terms)
    await this.#submitWithRoom(requestOf(tokenRenew, { name, key }))
    this.#node.events.publish('token', { change: 'renewed', subject: grant.subject, id: grant.id })
    return { ...documentOf(terms, renewUntil), token }
  }

  describe(grant: Grant): Omit<IssuedToken, 'token'> & { isRenewable: boolean } {
    const renewUntil = records.get(this.#cell.tree, recordName(grant))?.renewUntil ?? null
    return { ...documentOf(grant, renewUntil), isRenewable: obstacleToRenewal(grant, renewUntil) === undefined }
  }

  /** @param name - a subject, or the id of a token @throws {CodedError} E_TOKEN_UNKNOWN */
  async revoke(name: string): Promise<{ subject: string; revoked: number }> {
    await this.#cell.read()
    const names = [...records.keys(this.#cell.tree)]
    const isSubject = names.some((known) => known.startsWith(`${name}/`))
    const start = isSubject ? `${name}/` : names.find((known) => known.endsWith(`/${name}`))
    if (start === undefined)
      throw new CodedError('E_TOKEN_UNKNOWN', `the cell has no token with the subject or id ${name}`, {
        hint: `${kairos('token ls')} lists the tokens; those that have expired are forgotten`,
      })
    const revoked = await execute(this.#cell, tokenRevoke, { start })
    const subject = start.split('/')[0]!
    this.#node.events.publish('token', { change: 'revoked', subject, id: isSubject ? null : name })
    return { subject, revoked }
  }

  async endIssuedBy(peerId: string): Promise<string[]> {
    await this.#cell.read()
    const { tree } = this.#cell
    const isLive = ([, expires, by]: [string, number, string]) => by === peerId && expires > this.#node.clock.earliest()
    const ending = [...records.entries(tree)].filter(
      ([name, record]) =>
        endOf(tree, record) === undefined && (record.by === peerId || keys.get(tree, name)?.some(isLive)),
    )
    await this.#cell.submit(requestOf(tokenStolen, { peerId })).catch((error: unknown) => {
      if (!isFull(error)) throw error
      return this.#cell.submit(requestOf(tokenStolenMore, { peerId }))
    })
    return [...new Set(ending.map(([name]) => name.split('/')[0]!))]
  }

  /** As this node has applied them. */
  rows(): TokenRow[] {
    const { tree } = this.#cell
    const now = this.#node.clock.latest()
    const { membership } = this.#node
    return [...records.entries(tree)].map(([name, record]) => {
      const [subject = '', id = ''] = name.split('/')
      const expires = lastExpiry(keys.get(tree, name) ?? [])
      const issuer = record.by === membership.self.peerId ? membership.self : membership.member(record.by)
      return {
        ...documentOf({ id, subject, rights: [], expires }, record.renewUntil),
        rights: record.rights,
        state: shownEndOf(tree, record) ?? (now < expires ? 'valid' : 'expired'),
        created: new Date(record.time).toISOString(),
        issuer: issuer?.name ?? record.by,
      }
    })
  }

  /** The records of these tokens are never forgotten, because what they started depends on their status. */
  retain(tokenNames: () => Iterable<string>): void {
    this.#retained.push(tokenNames)
  }

  async forgetExpired(): Promise<void> {
    if (!this.#cell.isLeader) return
    const now = this.#node.clock.earliest()
    const kept = this.#keptNames()
    const expired = [...keys.entries(this.#cell.tree)]
      .filter(([name, all]) => lastExpiry(all) <= now && !kept.has(name))
      .map(([name]) => name)
    while (expired.length > 0)
      await this.#cell.submit(requestOf(tokenForget, { names: expired.splice(0, FORGET_BATCH) }))
  }

  /** The records of ended tokens explain a refusal, so they stay until their room is needed. */
  async #submitWithRoom(request: FeatureRequest): Promise<void> {
    try {
      await this.#cell.submit(request)
    } catch (error) {
      if (!isFull(error)) throw error
      const { tree } = this.#cell
      const kept = this.#keptNames()
      const ended = [...records.entries(tree)]
        .filter(([name, record]) => endOf(tree, record) !== undefined && !kept.has(name))
        .map(([name]) => name)
      while (ended.length > 0)
        await this.#cell.submit(requestOf(tokenForgetEnded, { names: ended.splice(0, FORGET_BATCH) }))
      await this.#cell.submit(request)
    }
  }

  #keptNames(): Set<string> {
    return new Set(this.#retained.flatMap((names) => [...names()]))
  }

  #mint(terms: Terms): { token: string; key: [hash: string, expires: number, by: string] } {
    const { token, key } = mintToken(terms)
    return { token, key: [keyHash(key), terms.expires, this.#node.membership.self.peerId] }
  }

  /** A Biscuit holds times in whole seconds. */
  #after(ms: number): number {
    return Math.ceil((this.#node.clock.latest() + ms) / 1000) * 1000
  }
}

/** The cell records every removal of an issuer as it records a theft. */
function shownEndOf(tree: Tree, record: TokenRecord): ReturnType<typeof endOf> {
  const [end, reason] = [endOf(tree, record), findDeparture(tree, record.by)?.reason ?? 'stolen']
  return end === 'stolen' && reason !== 'stolen' ? 'revoked' : end
}

const isFull = (error: unknown): boolean => ['E_FEATURE_FULL', 'E_STATE_FULL'].includes(codeOf(error))

function obstacleToRenewal({ isNarrowed, expires }: Grant, renewUntil: number | null): string | undefined {
  if (isNarrowed) return 'a narrowed token cannot be renewed; renew the original and narrow that'
  if (renewUntil === null) return 'the token was created without --renew-for'
  return expires < renewUntil ? undefined : `the token cannot be renewed beyond ${new Date(renewUntil).toISOString()}`
}

function lastExpiry(all: readonly (readonly [string, number, string])[]): number {
  return Math.max(0, ...all.map(([, expires]) => expires))
}

export function documentOf(
  { id, subject, rights, expires }: Terms,
  renewUntil: number | null,
): Omit<IssuedToken, 'token'> {
  const until = renewUntil === null ? null : new Date(renewUntil).toISOString()
  return { id, subject, rights: rights.map(rightText), expires: new Date(expires).toISOString(), renewUntil: until }
}
