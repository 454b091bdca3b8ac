import type { Cases } from '../scene.ts'

export const CASES: Cases = {
  'https status': { says: /no public port/, has: 'certificates' },
  'https setup': { args: ['no name'], says: /is not a name or an address/, has: false, codes: [3] },
  'https renew': { says: /is not set up to get certificates from an authority/, has: false, codes: [4] },
}
