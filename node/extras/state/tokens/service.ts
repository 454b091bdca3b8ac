import { featureMapKeys } from '../../../../consensus/cell-state/index.ts'
import { command, suggest } from '../../../../protocols/shared/advice.ts'
import { declaredList } from '../../../base/host/catalog.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { bad, good, warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { secretsOf } from '../../../mesh/cell/index.ts'
import { actionsOf, checkAction, type Actions } from './actions.ts'
import { limitedCaller } from './caller.ts'
import { Certificates } from './certificates.ts'
import { MAX_TOKENS, records } from './commands.ts'
import { policyHandlers, tokenHandlers } from './handlers.ts'
import { checkExpiry } from './expiry.ts'
import { policyGates, withGates } from './gated.ts'
import { Ledger } from './ledger.ts'
import { createOnLightNode } from './light.ts'
import { authorizeNames } from '../../../files/names/index.ts'
import { agreedPolicy, type Policy } from './policy.ts'
import { parseRights } from '../../../base/http/right-list.ts'
import type { TokenRow } from './routes.ts'
import { answerTokenStatus } from './status-query.ts'
import { recordName, tokensAt, withdrawalOf } from './token-status.ts'
import type { Tokens } from './types.ts'
import { Verifier } from './verifier.ts'
import { withLastingExpiry } from './refusals.ts'

const POLICY_KEYS = featureMapKeys('policy')

export async function create(node: NodeContext): Promise<RunningFeature<Tokens>> {
  await node.load(policyGates)
  return node.cellState === undefined ? createOnLightNode(node) : createOnFullNode(node)
}

function createOnFullNode(node: NodeContext): RunningFeature<Tokens> {
  const cell = node.cellState!
  let agreed: { policy: Policy | undefined } | undefined
  const policy = () => (agreed ??= { policy: withGates(node, agreedPolicy(cell.tree)) }).policy
  let known: Actions | undefined
  const actions = async () => (known ??= actionsOf(await node.api.routes(), declaredList('actions')))
  const ledger = new Ledger(node, cell)
  const certificates = new Certificates(node, cell, secretsOf(node))
  const verifier = new Verifier(cell, node.clock.latest, policy)
  const onChange = (keys?: readonly string[]): void => {
    if (keys?.some((key) => key.startsWith(POLICY_KEYS)) ?? true) agreed = undefined
    verifier.onChange(keys)
  }
  const unsubscribe = cell.subscribe(onChange, onChange)
  const provides: Tokens = {
    authenticate: withLastingExpiry(node, (proof) => verifier.authenticate(proof)),
    certifyServer: (hosts, expires) => certificates.forServer(hosts, expires),
    callerOf: (holder) => limitedCaller({ ...holder, policy }),
    async checkedRights(texts) {
      const rights = parseRights(texts)
      for (const right of rights) checkAction(await actions(), right)
      return rights
    },
    withdrawalOf: (name, signer) => withdrawalOf(cell.tree, name, signer),
    tokensAt: (subject, index) => tokensAt(cell.tree, subject, index),
    retain: (tokenNames) => ledger.retain(tokenNames),
    endIssuedBy: (peerId) => ledger.endIssuedBy(peerId),
    seal: async (purpose, secret) => secretsOf(node).seal(purpose, secret),
    unseal: async (purpose, box) => secretsOf(node).unseal(purpose, box),
  }
  node.api.authorize(authorizeNames(node))
  const recorded = node.metrics.gauge('kairos_tokens_recorded_entries', 'Tokens that the cell has recorded')
  const rules = node.metrics.gauge('kairos_tokens_policy_entries', 'Rules of the policy of the cell')
  node.metrics.beforeScrape(() => {
    recorded.set(records.use(cell.tree).keys)
    rules.set(policy()?.rules.length ?? 0)
  })
  const parts = { cell, events: node.events, ledger, verifier, actions, policy, checkedRights: provides.checkedRights }
  return {
    provides,
    stop: async () => void unsubscribe(),
    handlers: [...tokenHandlers({ ...parts, certificates }), ...policyHandlers(parts)],
    answers: { tokens: answerTokenStatus(node) },
    tasks: [
      { name: 'end expired tokens', everyMs: 250, isPunctual: true, run: () => verifier.endStreams() },
      { name: 'forget expired tokens', everyMs: 600_000, delayMs: 60_000, run: () => ledger.forgetExpired() },
    ],
    checks: () => [
      ...checkTokens(ledger.rows()),
      ...checkExpiry(ledger.rows(), node.clock.latest(), (row) => records.get(cell.tree, recordName(row))!.lifetimeMs),
      ...checkPolicy(policy()),
    ],
  }
}

function checkTokens(rows: readonly TokenRow[]): Finding[] {
  const { length } = rows.filter(({ state }) => state === 'valid' || state === 'expired')
  if (length > MAX_TOKENS * 0.9) {
    const remedy = 'revoke unused tokens, issue tokens with shorter lifetimes, or let programs narrow one token instead'
    return [warning('tokens', `the cell records ${length} of at most ${MAX_TOKENS} tokens`, remedy)]
  }
  const valid = rows.filter(({ state }) => state === 'valid').map(({ subject }) => subject)
  const voided = new Set(rows.filter(({ state }) => state === 'void').map(({ subject }) => subject))
  const waiting = [...voided.difference(new Set(valid))]
  if (waiting.length === 0) return rows.length === 0 ? [] : [good('tokens', `${valid.length} valid`)]
  const message = `a recovery or restore voided the tokens of ${waiting.slice(0, 10).join(', ')}`
  return [
    warning(
      'tokens',
      message,
      suggest`issue new ones with ${command('token create', ['NAME', '--allow', 'RIGHT'], { if: 'chosen' })}, or revoke the old ones`,
    ),
  ]
}

function checkPolicy(policy: Policy | undefined): Finding[] {
  if (policy === undefined) return []
  if (policy.fault === undefined) return [good('policy', `rules in force: ${policy.rules.length}`)]
  const message = `this node cannot read the policy and refuses all tokens: ${policy.fault}`
  return [
    bad(
      'policy',
      message,
      suggest`upgrade this node, or replace the policy with ${command('policy set', ['FILE'], { if: 'chosen' })}`,
    ),
  ]
}
