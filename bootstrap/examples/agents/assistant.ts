// Answers WhatsApp messages with a model of the cell, in the character that profile.json describes.
// The function in webhook.ts sends it the messages. docs/functions.md, "An assistant on WhatsApp", has all steps.
//
//   kairos schema add profile profile.schema.json --bind kv:profiles/
//   kairos kv put profiles/assistant --file profile.json
//   kairos agent start assistant assistant.ts --arg model=smol \
//     --allow kv.read:profiles/assistant --allow model.use:smol --allow notify:whatsapp
//
// Another channel: --arg channel=NAME
import type { Agent, Me } from './kairos-agent.d.ts'

interface Turn {
  role: 'user' | 'assistant'
  content: string
}

interface State {
  /** The ids of the latest messages. WhatsApp may deliver one again days later. */
  seen: string[]
  [chat: `chat/${string}`]: Turn[]
}

const KEPT_IDS = 500
const KEPT_TURNS = 8
const KEPT_CHARS = 1000
const MAX_REPLY_CHARS = 4000

const cut = (text: string, length: number): string => text.slice(0, length).toWellFormed()

function remember(me: Me<State>, person: string, { role, content }: Turn): void {
  const turns = [...(me.state[`chat/${person}`] ?? []), { role, content: cut(content, KEPT_CHARS) }]
  me.state[`chat/${person}`] = turns.slice(-KEPT_TURNS)
}

/** The cell has checked the profile against its schema, and a change takes effect with the next message. */
async function instructions(me: Me<State>): Promise<string> {
  const { value } = await me.call('kv.get', { key: `profiles/${me.name}` })
  const { name, thoughts, preferences, values } = JSON.parse(value)
  return [
    `You are ${name}, and you answer in a chat.`,
    ...values.map((one: string) => `You value: ${one}`),
    ...thoughts.map((one: string) => `You think: ${one}`),
    ...Object.entries(preferences).map(([topic, choice]) => `Your preferred ${topic}: ${choice}`),
  ].join('\n')
}

export default {
  async message({ id, from, text }: { id: string; from: string; text: string }, me) {
    if (me.state.seen?.includes(id)) return
    const system = { role: 'system', content: await instructions(me) }
    const messages = [system, ...(me.state[`chat/${from}`] ?? []), { role: 'user', content: text }]
    me.state.seen = [...(me.state.seen ?? []), id].slice(-KEPT_IDS)
    remember(me, from, { role: 'user', content: text })
    // A model may take longer than a step, so it is asked as an effect.
    me.do('chat.completions', { model: me.args['model'], messages, max_tokens: 500 }, from)
  },
  result({ skill, tag: person, value, error }, me) {
    if (error !== undefined) me.log(`${skill} failed: ${error.message}`)
    if (skill !== 'chat.completions') return
    const answer: string | undefined = value?.choices[0]?.message.content?.trim()
    if (answer) remember(me, person, { role: 'assistant', content: answer })
    const text = cut(answer || 'Sorry, I cannot answer right now.', MAX_REPLY_CHARS)
    me.do('notify', { channel: me.args['channel'] ?? 'whatsapp', to: person, text })
  },
} satisfies Agent<State>
