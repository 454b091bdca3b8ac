/**
 * The code that runs inside QuickJS beside an agent's script. It evaluates to a function that takes the host's `log` and
 * the JSON of `Opening`, and returns the function through which the worker drives steps. The script can tamper with all
 * of this, so the node trusts nothing that comes out of it (outcome.ts).
 */
export const GUEST = String.raw`(log, opening) => {
  const { parse, stringify } = JSON
  const { main, name, index, args, state, seed } = parse(opening)
  const saved = new Map(state)
  let step

  // The engine seeds its generator from the clock, so members of a collective would share their numbers.
  let [a, b, c, d] = seed
  Math.random = () => {
    const sum = (a + b + d++) | 0
    a = b ^ (b >>> 9)
    b = (c + (c << 3)) | 0
    c = (((c << 21) | (c >>> 11)) + sum) | 0
    return (sum >>> 0) / 4294967296
  }

  const show = (value) => {
    try {
      return typeof value === 'object' && !(value instanceof Error) ? stringify(value) : String(value)
    } catch {
      return String(value)
    }
  }
  const print = (...values) => log(values.map(show).join(' ').slice(0, 1000))
  globalThis.console = { log: print, info: print, warn: print, error: print, debug: print }
  const copy = (value) => (value === undefined ? undefined : parse(stringify(value)))

  const me = {
    name,
    index,
    args,
    state: Object.fromEntries(state.map(([key, text]) => [key, parse(text)])),
    memory: {},
    from: null,
    log: print,
    after: (name, delay, data) => void step.timers.push({ name, delay: delay ?? 'missing', data: copy(data) }),
    cancel: (name) => void step.timers.push({ name, delay: null }),
    send: (to, method, arg) => void step.sends.push({ to, method, arg: copy(arg) }),
    do: (skill, params = {}, tag) => void step.effects.push({ skill, params: copy(params), tag: copy(tag) }),
    call: (skill, params = {}) =>
      new Promise((resolve, reject) => step.calls.push({ skill, params: copy(params), resolve, reject })),
  }

  let loading
  async function run({ method, arg, from }) {
    const { default: methods } = await (loading ??= import('./' + main))
    if (methods === null || typeof methods !== 'object')
      throw new TypeError('the script must export an object of methods by default')
    if (method === null) return Object.keys(methods).filter((key) => typeof methods[key] === 'function')
    if (!Object.hasOwn(methods, method)) throw new TypeError('the agent has no method ' + method)
    me.from = from
    return methods[method](arg, me)
  }

  function changes() {
    const now = new Map(Object.entries(me.state).map(([key, value]) => [key, stringify(value)]))
    const removed = [...saved.keys()].filter((key) => now.get(key) === undefined)
    const set = [...now].filter(([key, text]) => text !== undefined && text !== saved.get(key))
    for (const key of removed) saved.delete(key)
    for (const [key, text] of set) saved.set(key, text)
    // The next step must see the same values as a new instance would, so a Date becomes a string here.
    return { removed, set: set.map(([key, text]) => [key, (me.state[key] = parse(text))]) }
  }

  function report() {
    const { reply, timers, sends, effects, calls } = step
    if ('error' in step) throw step.error
    if ('reply' in step) return { done: { ...changes(), reply, timers, sends, effects } }
    if (calls.length === 0) throw new Error('the step waits for a promise that nothing can settle')
    step.asked = calls.splice(0)
    return { calls: step.asked.map(({ skill, params }) => ({ skill, params })) }
  }

  return (text) => {
    const { begin, answers } = parse(text)
    if (begin !== undefined) {
      const own = (step = { timers: [], sends: [], effects: [], calls: [] })
      run(begin).then((reply) => (own.reply = reply), (error) => (own.error = error))
    } else if (answers !== undefined) {
      answers.forEach(({ value, error }, at) => {
        if (error === undefined) step.asked[at].resolve(value)
        else step.asked[at].reject(Object.assign(new Error(error.message), { code: error.code }))
      })
    } else {
      try {
        return stringify(report())
      } catch (error) {
        const { name = 'Error', message = show(error), stack = '' } = error instanceof Error ? error : {}
        const cut = (text) => String(text).slice(0, 1000)
        return stringify({ thrown: { name: cut(name), message: cut(message), stack: cut(stack) } })
      }
    }
  }
}`
