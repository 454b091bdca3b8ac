import type { Cases } from '../scene.ts'

export const CASES: Cases = {
  'https status': { says: /no public port/, has: 'certificates' },
  'https renew': { says: /gets no certificates from an authority/, has: false, codes: [4] },
}
