/** A script as the routes of agents take it. */
export const scriptOf = (source: string) => ({ main: 'agent.js', files: { 'agent.js': source } })

export const COUNTER = scriptOf(`export default {
  add: (amount = 1, me) => (me.state.total = (me.state.total ?? 0) + amount),
  total: (_, me) => me.state.total ?? 0,
}`)
