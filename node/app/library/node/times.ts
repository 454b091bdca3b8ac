import { CodedError } from '../../../../protocols/shared/errors.ts'
import { timeOf } from '../../../base/cli/time-argument.ts'
import type * as types from './types.ts'

export function toUnixMs(time: types.Time): number {
  if (typeof time === 'string') return timeOf(time)
  const ms = new Date(time).getTime()
  if (!Number.isNaN(ms)) return ms
  throw new CodedError('E_INVALID_INPUT', `${String(time)} is not a time`, {
    hint: 'give a Date, Unix milliseconds, or a text such as 2026-03-01T12:00Z',
  })
}
