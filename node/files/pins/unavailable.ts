import { CodedError } from '../../../protocols/shared/errors.ts'
import type { PinOperations } from './types.ts'

const refuse = (): never => {
  throw new CodedError('E_NOT_IN_ROLE', 'this node keeps no pins', {
    hint: 'ask a full or light node of the mesh: kairos --path DIR, or --api URL',
  })
}

/** For roles that forward the content of others and keep none. */
export const NO_PINS: PinOperations = {
  add: refuse,
  addAndWait: refuse,
  remove: refuse,
  update: refuse,
  list: refuse,
  get: refuse,
  status: refuse,
  statuses: refuse,
  recover: refuse,
  verify: refuse,
  plan: refuse,
  export: refuse,
  import: refuse,
}

/** Returns the operations on a node's pins. They refuse every call in a role that keeps no content. */
export function pinsOf({ pins }: { pins: { operations: PinOperations } | undefined }): PinOperations {
  return pins?.operations ?? NO_PINS
}
