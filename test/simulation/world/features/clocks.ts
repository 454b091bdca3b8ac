/** Clocks leap ahead and back. When the faults end, the operators set them right. */
import type { Feature } from '../types.ts'
import type { World } from '../world.ts'

const UNITS_MS = { seconds: 1000, minutes: 60_000, days: 86_400_000 }

export function createFeature(world: World): Feature {
  return {
    faults: { clock: 2 },
    actions: {
      'the clock of {node} leaps {2..400} {seconds|minutes|days} {ahead|back}': {
        kind: 'clock',
        run({ machine }, count, unit, direction) {
          machine.clockErrorMs += count * UNITS_MS[unit] * (direction === 'ahead' ? 1 : -1)
          world.clockLeapsMs += count * UNITS_MS[unit]
        },
      },
      'the clock of {node} is set right': {
        kind: 'clock',
        needs: ['the clock of {node} leaps {2..400} {minutes|days} {ahead|back}'],
        allows: ({ machine }) => machine.clockErrorMs !== 0,
        run: ({ machine }) => (machine.clockErrorMs = 0),
      },
    },
    remedies: [
      { advice: /kairos time trust|If that time is right/, follow: ({ node }) => world.type(node, 'time trust') },
      { advice: /kairos time reset/, follow: ({ node }) => world.type(node, 'time reset') },
    ],
    endFaults() {
      for (const { machine } of world.nodes) machine.clockErrorMs = 0
    },
  }
}
