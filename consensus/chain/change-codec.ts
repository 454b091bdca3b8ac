import {
  cellName,
  keys,
  oneOf,
  onlyTrue,
  orNull,
  personName,
  record,
  refuse,
  whole,
  withOptionals,
  type Read,
} from './fields.ts'
import { MAX_CELL_VALIDATORS, MAX_FIRST_MEMBERS, MAX_OMEGA, MAX_TOTAL_WEIGHT } from './limits.ts'
import { readResolutionChange } from './resolutions.ts'
import type { Change, Policy } from './types.ts'

const requiredFields = {
  epochMs: whole(1, 86_400_000),
  idleEpochMs: whole(1, 864_000_000),
  trustingMs: whole(60_000, 31_536_000_000),
  collapseThreshold: whole(1, 2 ** 30 - 1),
  maxValidators: whole(1, MAX_CELL_VALIDATORS),
  doubleVote: oneOf('remove', 'note'),
}

const omega: Read<number> = (value) =>
  typeof value === 'number' && value > 0 && value <= MAX_OMEGA ? value : refuse('not an angular frequency')

const optionalFields = {
  arithmetic: oneOf('sites'),
  rhythm: orNull(omega),
  summaries: onlyTrue,
  reference: oneOf('oscillator', 'mesh', 'auto'),
  frequencyBandPpm: whole(1, 1_000_000),
  events: onlyTrue,
  clocks: onlyTrue,
  version: whole(9, 9) as Read<9>,
}
const policyFields = { ...requiredFields, ...optionalFields }

export const readPolicy: Read<Policy> = withOptionals(
  optionalFields,
  record<Omit<Policy, keyof typeof optionalFields>>(requiredFields),
)

const readSomePolicy: Read<Partial<Policy>> = (value) => {
  const names = Object.keys(value ?? {}).filter((name): name is keyof Policy => Object.hasOwn(policyFields, name))
  if (names.length === 0) refuse('a policy without a field')
  return record<Policy>(Object.fromEntries(names.map((name) => [name, policyFields[name]])) as typeof policyFields)(
    value,
  )
}

const operatorSet = record<Extract<Change, { type: 'operator-set' }>>({
  type: oneOf('operator-set'),
  name: personName,
  cell: cellName,
  weight: whole(0, MAX_TOTAL_WEIGHT - 1),
  members: keys(MAX_FIRST_MEMBERS),
})
const operatorRemove = record<Extract<Change, { type: 'operator-remove' }>>({
  type: oneOf('operator-remove'),
  cell: cellName,
})
const cellGeneration = record<Extract<Change, { type: 'cell-generation' }>>({
  type: oneOf('cell-generation'),
  cell: cellName,
  generation: whole(1),
  members: keys(MAX_FIRST_MEMBERS),
})
const cellMembers = record<Extract<Change, { type: 'cell-members' }>>({
  type: oneOf('cell-members'),
  cell: cellName,
  members: keys(MAX_FIRST_MEMBERS),
})
const policySet = record<Extract<Change, { type: 'policy-set' }>>({
  type: oneOf('policy-set'),
  policy: readSomePolicy,
})

export const readChange: Read<Change> = (value) => {
  const type = (value as { type?: unknown } | null)?.type
  if (type === 'operator-set') return operatorSet(value)
  if (type === 'cell-generation') return cellGeneration(value)
  if (type === 'cell-members') return cellMembers(value)
  if (type === 'resolution') return readResolutionChange(value)
  return type === 'operator-remove' ? operatorRemove(value) : policySet(value)
}
