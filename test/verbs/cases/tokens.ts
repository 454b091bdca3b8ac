import type { Cases } from '../scene.ts'

const issue = (s, name = s.name()) =>
  s.did('token', 'create', name, '--allow', 'name.set:site-', '--for', '1h', '--renew-for', '1d', '-q')
const RULE = '@id("locked") forbid (principal, action == Action::"name.set", resource == Area::"prod");'
const withPolicy = (args: string[]) => async (s) => (await s.did('policy', 'set', await s.file(RULE)), args)

export const CASES: Cases = {
  'token create': { args: (s) => [s.name(), '--allow', 'pin.read'], says: /may pin\.read until/, has: 'token' },
  'token narrow': {
    args: async (s) => [await issue(s), '--only', 'name.set:site-a'],
    says: /may name\.set site-a until/,
    has: 'token',
  },
  'token show': { args: async (s) => [await issue(s)], says: /may name\.set site- until/, has: 'rights' },
  'token ls': { args: async (s) => (await issue(s), []), says: /valid/, has: 'tokens' },
  'token actions': { says: /name\.set\[:PREFIX\]/, has: 'actions' },
  'token refresh': { args: async (s) => [await issue(s)], says: /may name\.set/, has: 'token' },
  'token revoke': { args: async (s) => [await issue(s)], says: /revoked 1 token/, has: 'revoked' },
  'policy set': { args: async (s) => [await s.file(RULE)], says: /1 rule/, has: 'rules' },
  'policy get': { args: withPolicy([]), says: /forbid/, has: 'text' },
  'policy check': { args: withPolicy(['shop', 'name.set', 'prod']), says: /"locked"/, has: 'rule', codes: [8] },
}
