import { elsewhere, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { LIMITED_TO, NOT_FOR_LIMITED } from '../../../protocols/shared/released-texts.ts'
import type { Caller } from '../http/caller.ts'
import { covers, splitRight } from '../http/right-list.ts'
import type { Resource } from '../http/rights.ts'

/** The rights in the certificate of a limited member. It is undefined for every other member. */
export type Limit = readonly string[] | undefined

/** What a limited member needs: one of these actions, or nothing but its membership. */
export type Need = readonly string[] | typeof EVERYBODY

export const EVERYBODY = 'everybody'
/** No limited member may do this. */
export const NOBODY: Need = []
/** A node owns its signals, so adding one and feeding it are the same to its peers. */
export const SIGNAL_WRITERS = ['signal.write', 'signal.push']
/** `pin.own` covers only the pins that the node has made itself. */
export const PIN_WRITERS = ['pin.write', 'pin.own']

/**
 * What a light ticket allows by default: to add, pin and read content, to query peers and to report as a site.
 * `folder.sync` gives nothing of a folder until an owner shares that folder with the node.
 */
export const LIGHT_RIGHTS = [
  'content.add',
  'content.read',
  'pin.own',
  'pin.read',
  'name.read',
  'folder.sync',
  'signal.write',
  'status.read',
  'coherence.read',
  'chain.read',
]

export interface LimitAction {
  /** Peers can check a prefix only if each request or message names what it is about. */
  takesPrefix?: true
  /** Matches the prefixes that only a token can have. */
  onlyForTokens?: RegExp
  /** The action also covers what the node knows by itself, so only its peers refuse it. */
  isAlsoLocal?: true
  /** The actions that allow a call of the node's own API, if the action is not the only one. */
  allowedBy?: readonly string[]
}

export interface StreamRule {
  /** For a stream that the limited member opens. */
  from: Need
  /** For a stream that another node opens to it. */
  to: Need
  /** Tells the reference whom the protocol's own handler serves. */
  callers?: string
  /** The name that the prefix of the right must cover. */
  resource?: string
}

export const both = (need: Need, callers = 'mesh'): StreamRule => ({ from: need, to: need, callers })
/** The rule of a protocol that other nodes serve to the limited member, and never open to it. */
export const served = (need: Need, callers = 'mesh'): StreamRule => ({ from: need, to: NOBODY, callers })

/** Returns the names in a message, which the prefixes of its author must cover. It throws for a malformed message. */
export type NameReader = (data: Uint8Array) => string[]

export interface TopicRule {
  hear: Need
  publish: Need
  /**
   * Keeps a topic with data from witnesses and relays. `mesh` leaves all full and light nodes. `cell` leaves those of the
   * cell whose name ends the topic, and other cells publish there what they share with that cell.
   */
  readers?: 'mesh' | 'cell'
  namesIn?(): Promise<NameReader>
}

/** A feature's rules for limited members. They are refused whatever no feature declares. */
export interface LimitRules {
  /** The actions that a ticket can allow. */
  actions: LimitAction
  /** By protocol, with `MESH` for the mesh id. If an action takes a prefix, the handler must check each request too. */
  streams: StreamRule
  /** By the part of a topic's name that comes before the mesh id. */
  gossip: TopicRule
}

/** @param resource - if it is omitted, the action for any resource is enough */
export function holds(limit: Limit, need: Need, resource?: Resource): boolean {
  if (limit === undefined || need === EVERYBODY) return true
  const rights = limit.map(splitRight)
  return need.some((action) => covers(rights, action, resource))
}

/** Tells an everyday machine of the operator from one that was invited for a single task, such as a sensor or a guest. */
export function hasDefaultRights(limit: Limit): boolean {
  return LIGHT_RIGHTS.every((right) => holds(limit, right === 'pin.own' ? PIN_WRITERS : [right], ''))
}

/** Describes a limit for people, in the words of `kairos invite --allow`. */
export function limitText(limit: readonly string[]): string {
  if (!LIGHT_RIGHTS.every((right) => limit.includes(right))) return limit.join(' ')
  const more = limit.filter((right) => !LIGHT_RIGHTS.includes(right))
  return `the default rights${more.length === 0 ? '' : ` and ${more.join(' ')}`}`
}

/** @throws {CodedError} E_FORBIDDEN, naming the right that is missing */
export function requireRight(limit: Limit, need: Need, resource?: Resource): void {
  if (!holds(limit, need, resource)) throw lacking(limit!, need[0], resource)
}

/** The caller in whose name a full node works for a limited member. */
export function callerWithin(limit: readonly string[], name: string): Caller {
  return {
    name,
    right: 'admin',
    may: (action, resource) => holds(limit, [action], resource),
    refusal: (action, resource) =>
      action === undefined || holds(limit, [action], resource) ? undefined : lacking(limit, action, resource),
  }
}

function lacking(limit: readonly string[], action: string | undefined, resource?: Resource): CodedError {
  const details = { kind: 'limited-node' } as const
  if (action === undefined)
    return new CodedError('E_FORBIDDEN', NOT_FOR_LIMITED, {
      hint: 'use a node that is not limited',
      details,
    })
  const name = (typeof resource === 'object' ? resource.prefix : (resource ?? '')).slice(0, 100)
  const right = name !== '' && holds(limit, [action]) ? `${action}:${name}` : action
  return new CodedError('E_FORBIDDEN', `this node lacks the right ${right}; ${LIMITED_TO} ${limitText(limit)}`, {
    hint: suggest`use another node, or join with a ticket from ${elsewhere('invite', ['--role', 'light', '--allow', ...(hasDefaultRights(limit) ? ['default', action] : [action, '…'])])}`,
    details,
  })
}
