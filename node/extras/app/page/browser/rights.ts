/** What the node behind the page may do, so that the page offers nothing that would be refused. */
import type { ReactiveControllerHost } from 'lit'
import type { DocumentOf } from '../../../../base/http/route.ts'
import type { showId } from '../../../../ops/status/routes.ts'
import { get } from './api.ts'
import { Live } from './live.ts'

export type Self = DocumentOf<typeof showId>

export const readSelf = (host: ReactiveControllerHost): Live<Self> =>
  new Live(host, (signal) => get<typeof showId>('/api/v1/id', {}, signal), { kept: 'self' })

/** Whether a full or light node has one of these rights. While the node is not known, it may well have it. */
export function may(self: Self | undefined, ...actions: string[]): boolean {
  if (self !== undefined && self.role !== 'full' && self.role !== 'light') return false
  return self?.allow?.some((right) => actions.includes(right.split(':')[0]!)) ?? true
}

/** The same for a right that may be limited to the names that begin with a prefix. */
export function mayFor(self: Self | undefined, action: string, name: string): boolean {
  const covers = (right: string) =>
    right === action || (right.startsWith(`${action}:`) && `${action}:${name}`.startsWith(right))
  return may(self, action) && (self?.allow?.some(covers) ?? true)
}

export const mayPin = (self: Self | undefined): boolean => may(self, 'content.add') && may(self, 'pin.write', 'pin.own')
