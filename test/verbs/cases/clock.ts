import type { Cases } from '../scene.ts'

export const CASES: Cases = {
  'time status': { says: /Z .*; UTC not vouched for; this machine is/, has: 'boundMs' },
  'time sources': { says: /VALIDATOR|only validator/, has: 'sources' },
  'time stamp': { args: async (scene) => [await scene.file('a report')], says: /saved to .*\.stamp/, has: 'sha256' },
  'time verify': {
    async args(scene) {
      const file = await scene.file('a report')
      return [file, await scene.saved('time', 'stamp', file)]
    },
    says: /existed by/,
    has: 'existedBy',
  },
  'time trust': { says: /already trusted/, has: 'done' },
  'time reset': { says: /Nothing has|Mesh time/, has: 'done' },
}
