// Counts, and remembers the total when its node is lost.
//
//   kairos agent test counter.ts add=2 add=3 total
//   kairos agent start counter counter.ts
//   kairos agent ask counter add 2
import type { Agent } from './kairos-agent.d.ts'

export default {
  add(amount: number = 1, me) {
    if (typeof amount !== 'number') throw new TypeError('add needs a number')
    return (me.state.total = (me.state.total ?? 0) + amount)
  },
  total: (_, me) => me.state.total ?? 0,
} satisfies Agent<{ total: number }>
