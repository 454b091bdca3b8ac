// Keeps the name `site` at the newest good version of the name `site-next`, and tells the channel `ops`.
// A version is good if it has a file index.html that is not empty.
//
//   kairos agent start release release.ts --on name --every 1m \
//     --allow name.read:site --allow name.set:site --allow content.read --allow notify:ops
//
// If a public pin follows `site`, add --allow pin.public.
// Other names: --arg from=NAME --arg to=NAME --arg channel=NAME --arg needs=FILE
import type { Agent, Me } from './kairos-agent.d.ts'

interface State {
  /** The last version that was judged. */
  judged: string
  released: string
}

const settingsOf = (me: Me<State>) => ({
  from: 'site-next',
  to: 'site',
  channel: 'ops',
  needs: 'index.html',
  ...me.args,
})

/** Returns undefined if the skill fails with one of these codes. Any other error fails the step, and a later one tries again. */
const unless = (codes: string[]) => (error: { code: string }) => {
  if (!codes.includes(error.code)) throw error
}

async function review(me: Me<State>): Promise<void> {
  const { from, to, channel, needs } = settingsOf(me)
  const cid = (await me.call('names.get', { name: from }).catch(unless(['E_NAME_UNKNOWN'])))?.cid
  if (typeof cid !== 'string' || cid === me.state.judged) return
  const start = await me
    .call('cat', { path: `${cid}/${needs}`, length: 1 })
    .catch(unless(['E_PATH_NOT_FOUND', 'E_IS_DIRECTORY', 'E_NOT_UNIXFS']))
  me.state.judged = cid
  if (start) me.do('names.set', { name: to, cid }, cid)
  else me.do('notify', { channel, text: `${to} was not changed: ${cid} has no ${needs}, or it is empty` })
}

export default {
  event: ({ data }, me) => (data.name === settingsOf(me).from ? review(me) : undefined),
  // Events can be lost, so the agent also looks regularly and after it has moved.
  tick: (_, me) => review(me),
  gap: (_, me) => review(me),
  result({ skill, tag: cid, error }, me) {
    const { to, channel } = settingsOf(me)
    if (skill !== 'names.set') return
    if (error === undefined) me.state.released = cid
    const text = error ? `${to} could not be set to ${cid}: ${error.message}` : `${to} now points at ${cid}`
    me.do('notify', { channel, text })
  },
  status: (_, me) => me.state,
} satisfies Agent<State>
