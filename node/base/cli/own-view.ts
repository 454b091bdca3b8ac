import { codeOf } from '../../../protocols/shared/errors.ts'
import type { Role } from '../../../protocols/admission/index.ts'
import { showId } from '../http/identity-routes.ts'
import type { Client } from './client.ts'
import { noteCut, type Io } from './io.ts'

/** Some roles answer a verb only from what they keep themselves, where a full node answers for its cell. */
export interface OwnView {
  /** A plural, such as `pins`. */
  what: string
  roles: readonly Role[]
}

/** Says that the node cannot know the rest, so that nobody takes its answer for the cell's. @returns its role if so */
export function noteOwnView(io: Io, role: Role | undefined, { what, roles }: OwnView): Role | undefined {
  if (role === undefined || !roles.includes(role)) return undefined
  noteCut(io, `This ${role} node has only its own ${what}, and cannot know those of its cell. Ask a full node.`)
  return role
}

/** @returns undefined if the token may not ask */
export async function askRole(client: Client): Promise<Role | undefined> {
  try {
    return (await client.ask(showId)).role
  } catch (error) {
    if (codeOf(error) === 'E_FORBIDDEN') return undefined
    throw error
  }
}
