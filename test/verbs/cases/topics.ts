import type { Cases } from '../scene.ts'

export const CASES: Cases = {
  'topic pub': { args: ['sensors.kitchen', '21.5'], says: /published 1 message/, has: 'published' },
  'topic sub': { args: ['sensors.>'], says: /subscribed to sensors/, has: false, isEndless: true },
}
