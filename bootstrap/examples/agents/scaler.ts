// Scales the collective `jury` with the coherence of the sensors, from `min` members at |T|² = 0 to `max` at |T|² = 1.
//
//   kairos agent start scaler scaler.ts --every 10s --allow coherence.read --allow collective.scale:jury
//
// Other values: --arg collective=NAME --arg min=1 --arg max=16
import type { Agent } from './kairos-agent.d.ts'

export default {
  async tick(_, me) {
    const { collective = 'jury', min = 1, max = 16 } = me.args
    const { global } = await me.call('coherence')
    const wanted = Number(min) + Math.min(1, global?.magnitudeSquared ?? 0) * (Number(max) - Number(min))
    // The margin keeps a value between two sizes from adding and removing a member at every tick.
    if (me.state.count !== undefined && Math.abs(wanted - me.state.count) < 0.75) return
    me.state.count = Math.round(wanted)
    me.do('collective.scale', { name: collective, count: me.state.count })
  },
  result({ error }, me) {
    // The next tick tries again.
    if (error !== undefined) delete me.state.count
  },
  count: (_, me) => me.state.count ?? null,
} satisfies Agent<{ count: number }>
