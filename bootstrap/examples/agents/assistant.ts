// Answers WhatsApp messages with a model of the cell, in the character that profile.json describes.
// The function in webhook.ts sends it the messages. docs/extras/functions.md, "An assistant on WhatsApp", has all steps.
//
//   kairos agent start assistant assistant.ts --profile profile.json --arg model=smol \
//     --allow model.use:smol --allow notify:whatsapp
//
// Another channel: --arg channel=NAME
// The model may use the skills that the profile names and that --allow grants.
import type { Agent, Me } from './kairos-agent.d.ts'

interface Profile {
  name?: string
  thoughts: string[]
  preferences: Record<string, string>
  values: string[] | Record<string, unknown>
  /** The skills that the model may choose, each with its risk from 0 to 1. */
  skills?: Record<string, number>
  /** The greatest risk that the assistant takes without asking. */
  autonomy?: number
}

interface Action {
  skill: string
  params: object
}

/** The turn of a tool is the outcome of an action. */
type Turn = { role: 'user' | 'assistant'; content: string } | { role: 'tool'; content: string; action: Action }

/** The work on one message. `done` counts the actions that the model has chosen for it. */
interface Task {
  person: string
  done: number
  action?: Action
}

interface State {
  /** The ids of the latest messages. WhatsApp may deliver one again days later. */
  seen: string[]
  /** Each question has a number, so that a late "yes" cannot approve another action. */
  questions: number
  [chat: `chat/${string}`]: Turn[]
  [asked: `asked/${string}`]: { number: number; untilMs: number; task: Required<Task> }
}

const KEPT_IDS = 500
const KEPT_TURNS = 8
const KEPT_CHARS = 1000
const MAX_TEXT_CHARS = 4000
const MAX_ACTION_CHARS = 3000
const MAX_ACTIONS = 4
const APPROVAL_MS = 3_600_000

const cut = (text: string, length: number): string => text.slice(0, length).toWellFormed()
/** The name of a tool cannot have a dot. */
const toolOf = (skill: string): string => skill.replaceAll('.', '_')
const outcome = (action: Action, content: string): Turn => ({ role: 'tool', action, content })

/** Outcomes are counted apart from the conversation, so that talk does not push them out. */
function remember(me: Me<State>, person: string, turn: Turn): void {
  const turns = [...(me.state[`chat/${person}`] ?? []), { ...turn, content: cut(turn.content, KEPT_CHARS) }]
  const alike = ({ role }: Turn): Turn[] => turns.filter((other) => (other.role === 'tool') === (role === 'tool'))
  me.state[`chat/${person}`] = turns.filter((one) => alike(one).slice(-KEPT_TURNS).includes(one))
}

function say(me: Me<State>, person: string, text: string): void {
  me.do('notify', { channel: me.args['channel'] ?? 'whatsapp', to: person, text: cut(text, MAX_TEXT_CHARS) })
}

/** Without `--profile`, the key profiles/NAME may hold the profile. profile.schema.json can guard that key. */
async function profileOf({ profile, name, call }: Me<State>): Promise<Profile> {
  if (Object.values(profile).some((field) => Object.keys(field ?? {}).length > 0)) return profile
  return call('kv.get', { key: `profiles/${name}` }).then(
    ({ value }) => ({ ...profile, ...JSON.parse(value) }),
    () => profile,
  )
}

function instructions({ name = 'an assistant', thoughts, preferences, values }: Profile): string {
  const shown = (one: unknown): string => (typeof one === 'string' ? one : JSON.stringify(one))
  return [
    `You are ${name}, and you answer in a chat.`,
    ...[values].flat().map((one) => `You value: ${shown(one)}`),
    ...thoughts.map((one) => `You think: ${shown(one)}`),
    ...Object.entries(preferences).map(([topic, choice]) => `Your preferred ${topic}: ${shown(choice)}`),
  ].join('\n')
}

async function toolsOf(me: Me<State>, { skills = {} }: Profile): Promise<object[]> {
  const tools: object[] = []
  for (const skill of Object.keys(skills))
    await me.call('skills.describe', { skill }).then(
      (described) => tools.push({ type: 'function', function: { name: toolOf(skill), ...described } }),
      (error) => me.log(`${skill} is not offered to the model: ${error.message}`),
    )
  return tools
}

function messagesOf(turn: Turn, at: number): object[] {
  if (turn.role !== 'tool') return [turn]
  const id = `call_${at}`
  const called = { name: toolOf(turn.action.skill), arguments: JSON.stringify(turn.action.params) }
  return [
    { role: 'assistant', content: '', tool_calls: [{ id, type: 'function', function: called }] },
    { role: 'tool', tool_call_id: id, content: cut(turn.content, MAX_TEXT_CHARS) },
  ]
}

/** Gives the model the next turn. A model may take longer than a step, so it is asked as an effect. */
async function think(me: Me<State>, { person, done }: Task, turn: Turn): Promise<void> {
  const profile = await profileOf(me)
  const tools = done < MAX_ACTIONS ? await toolsOf(me, profile) : []
  const turns = [...(me.state[`chat/${person}`] ?? []), turn]
  const messages = [{ role: 'system', content: instructions(profile) }, ...turns.flatMap(messagesOf)]
  remember(me, person, turn)
  const request = { model: me.args['model'], messages, max_tokens: 500, ...(tools.length > 0 && { tools }) }
  me.do('chat.completions', request, { person, done })
}

/** Performs the action that the model has chosen, or asks the person first. The model learns why an action is refused. */
async function act(me: Me<State>, before: Task, called: { name: string; arguments: string }): Promise<void> {
  const { skills = {}, autonomy = 0 } = await profileOf(me)
  const [skill = cut(called.name, 100), risk] =
    Object.entries(skills).find(([one]) => toolOf(one) === called.name) ?? []
  const task = { ...before, done: before.done + 1, action: { skill, params: {} } }
  try {
    if (typeof risk !== 'number') throw new Error('there is no such tool')
    const params = JSON.parse(called.arguments || '{}')
    if (JSON.stringify(params).length > MAX_ACTION_CHARS) throw new Error('the arguments are too long')
    await me.call('skills.check', { skill, params })
    task.action.params = params
  } catch (error) {
    return think(me, task, outcome(task.action, `Refused: ${(error as Error).message}`))
  }
  if (risk <= autonomy) return me.do(skill, task.action.params, task)
  const number = (me.state.questions = (me.state.questions ?? 0) + 1)
  me.state[`asked/${task.person}`] = { number, untilMs: Date.now() + APPROVAL_MS, task }
  say(
    me,
    task.person,
    `May I run ${skill} with ${JSON.stringify(task.action.params)}?\nAnswer "yes ${number}" within an hour.`,
  )
}

export default {
  async message({ id, from: person, text }: { id: string; from: string; text: string }, me) {
    if (me.state.seen?.includes(id)) return
    me.state.seen = [...(me.state.seen ?? []), id].slice(-KEPT_IDS)
    const asked = me.state[`asked/${person}`]
    const approved = /^\W*yes\s*(\d+)\W*$/i.exec(text)?.[1]
    if (approved !== undefined && !(asked?.number === Number(approved) && Date.now() < asked.untilMs))
      return say(me, person, `No action with the number ${approved} is waiting, so I did nothing.`)
    if (asked !== undefined) {
      delete me.state[`asked/${person}`]
      const { action } = asked.task
      if (approved !== undefined) return me.do(action.skill, action.params, asked.task)
      remember(me, person, outcome(action, 'Not done, because the person did not approve it.'))
    }
    await think(me, { person, done: 0 }, { role: 'user', content: text })
  },
  async result({ skill, tag, value, error }, me) {
    if (error !== undefined) me.log(`${skill} failed: ${error.message}`)
    const task: Task | undefined = tag ?? undefined
    if (task === undefined) return
    if (task.action !== undefined)
      return think(me, task, outcome(task.action, error ? `Failed: ${error.message}` : JSON.stringify(value ?? null)))
    const { content, tool_calls: calls } = value?.choices[0]?.message ?? {}
    if (calls?.[0] !== undefined && task.done < MAX_ACTIONS) return act(me, task, calls[0].function)
    const answer: string | undefined = content?.trim()
    if (answer) remember(me, task.person, { role: 'assistant', content: answer })
    say(me, task.person, answer || 'Sorry, I cannot answer right now.')
  },
} satisfies Agent<State>
