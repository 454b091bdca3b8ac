import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import type { EventLog } from '../../../base/host/events.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { serve, type Handler } from '../../../base/http/serve.ts'
import { checkAction, type Actions } from './actions.ts'
import type { Grant } from './blocks.ts'
import type { Certificates } from './certificates.ts'
import { policySet } from './commands.ts'
import type { Ledger } from './ledger.ts'
import { parseRules, validateRules } from './policy-rules.ts'
import { partsOf, type Policy } from './policy.ts'
import * as route from './routes.ts'
import type { Tokens } from './types.ts'
import type { Verifier } from './verifier.ts'

interface Parts extends Pick<Tokens, 'checkedRights'> {
  cell: CellState
  events: EventLog
  ledger: Ledger
  verifier: Verifier
  actions(): Promise<Actions>
  policy(): Policy | undefined
}

export function tokenHandlers({
  cell,
  ledger,
  certificates,
  verifier,
  actions,
  checkedRights,
}: Parts & { certificates: Certificates }): Handler[] {
  const grantOf = (caller: Caller): Grant => {
    const grant = verifier.grantOf(caller)
    if (grant !== undefined) return grant
    throw new CodedError('E_INVALID_INPUT', 'the call was not made with a capability token', {
      hint: 'give the token with --token or KAIROS_TOKEN',
    })
  }
  return [
    serve(route.createToken, async ({ params }) => {
      const { subject, allow, forSeconds, renewForSeconds, certificate, newAuthority } = params
      const rights = await checkedRights(allow)
      const issue = () => ledger.issue(subject, rights, forSeconds, renewForSeconds)
      return certificate || newAuthority ? certificates.certify(issue, newAuthority) : issue()
    }),
    serve(route.refreshToken, ({ caller, params }) => {
      const grant = grantOf(caller)
      return params.certificate ? certificates.certify(() => ledger.renew(grant)) : ledger.renew(grant)
    }),
    serve(route.showOwnToken, ({ caller }) => ledger.describe(grantOf(caller))),
    serve(route.listTokens, async ({ params }) => {
      if (params.stale !== true) await cell.read()
      return { tokens: ledger.rows() }
    }),
    serve(route.listActions, async () => ({
      actions: [...(await actions())].map(([action, prefix]) => ({ action, takesPrefix: prefix !== false })),
    })),
    serve(route.revokeToken, ({ params }) => ledger.revoke(params.name)),
  ]
}

export function policyHandlers({ cell, events, actions, policy }: Parts): Handler[] {
  return [
    serve(route.setPolicy, async ({ params }) => {
      const text = params.text.replace(/^\uFEFF/, '').toWellFormed()
      const rules = parseRules(text)
      validateRules(rules, [...(await actions()).keys()])
      await cell.submit(requestOf(policySet, { parts: partsOf(text) }))
      events.publish('policy', { rules: rules.length })
      return { text, rules: rules.map(({ name }) => name) }
    }),
    serve(route.showPolicy, async ({ params }) => {
      if (params.stale !== true) await cell.read()
      const { text = '', rules = [] } = policy() ?? {}
      return { text, rules: rules.map(({ name }) => name) }
    }),
    serve(route.checkPolicy, async ({ params: { subject, action, resource, prefix, stale } }) => {
      checkAction(await actions(), { action, prefix: '' })
      if (stale !== true) await cell.read()
      const touched = resource === undefined || prefix ? { prefix: resource ?? '' } : resource
      const rule = policy()?.forbidding(subject, action, touched) ?? null
      return { isAllowed: rule === null, rule }
    }),
  ]
}
