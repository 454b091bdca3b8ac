import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { ALL_RESOURCES, type OtherNeed } from '../../../base/http/rights.ts'
import { checkShare, shareRights } from '../../../mesh/shares/index.ts'
import type { MarkOptions } from '../schemas.ts'

/** Makes `confirmPublic` imply `public`. @throws {CodedError} E_FORBIDDEN, E_PARAMETER */
export function marksAskedBy(caller: Caller, marks: MarkOptions): MarkOptions {
  if (marks.confirmPublic !== true) return marks
  if (caller.may !== undefined)
    throw new CodedError('E_FORBIDDEN', 'only the owner of the node may confirm a publication', {
      hint: 'run the command without --token and KAIROS_TOKEN',
    })
  if (marks.public === false || marks.outside === true)
    throw new CodedError('E_PARAMETER', '--confirm-public cannot be combined with --no-public or --outside', {
      hint: 'fetch the content with --outside first, check it, and then confirm it',
    })
  return { ...marks, public: true }
}

/** The rights that a call needs to make content public or private, to share it, or to ask outside sources. */
export function markRights(options: MarkOptions & { share?: unknown }): OtherNeed[] {
  const actions = [options.public !== undefined && 'pin.public', options.outside === true && 'pin.outside']
  const needs = actions.filter((action) => action !== false).map((action) => ({ action, resource: ALL_RESOURCES }))
  return [...needs, ...shareRights(options)]
}

/** Checks `--share` before anything is pinned. @throws {CodedError} E_FORBIDDEN, E_INVALID_INPUT */
export async function requireMayShare(
  node: NodeContext,
  caller: Caller,
  { share, confirmShare }: { share: string[]; confirmShare?: boolean | undefined },
): Promise<void> {
  if (confirmShare === true && caller.may !== undefined)
    throw new CodedError('E_FORBIDDEN', 'only the owner of the node may confirm that content is shared', {
      hint: 'run the command without --token and KAIROS_TOKEN',
    })
  await checkShare(node, share)
}
