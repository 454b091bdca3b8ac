import { CodedError } from './errors.ts'

/** Schemas and `JSON.stringify` recurse, and overflow the stack at a few thousand levels. */
const MAX_LEVELS = 256

function isDeeper(value: unknown, levels: number): boolean {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return false
  return levels === 0 || (Array.isArray(value) ? value : Object.values(value)).some((one) => isDeeper(one, levels - 1))
}

/** @throws {CodedError} E_PARAMETER if objects and lists are nested too deeply */
export function refuseDeepNesting(params: unknown): void {
  if (isDeeper(params, MAX_LEVELS))
    throw new CodedError('E_PARAMETER', `the input is nested deeper than the limit of ${MAX_LEVELS} levels`, {
      hint: 'use fewer objects and lists within each other',
    })
}
