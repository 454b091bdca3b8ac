/**
 * The code that runs inside QuickJS beside an agent's script. It evaluates to a function that takes the host's `log` and
 * the JSON of `Opening`, and returns the function through which the worker drives steps. The script can tamper with all
 * of this, so the node trusts nothing that comes out of it (outcome.ts).
 */
export default (log, opening) => {
  const { parse, stringify } = JSON
  const { main, name, index, args, profile, state, seed } = parse(opening)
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

  const runtime = takeRuntime((_, text) => {
    for (const line of text.split('\n', 100)) log(line.slice(0, 1000))
  })
  const { checkJson, toJson, show, throwUnhandled } = runtime
  const copy = (value, place, use = 'kept') => (value === undefined ? undefined : parse(toJson(value, place, use)))
  // JSON would turn NaN into null, which cancels a timer.
  const delayOf = (delay) => (typeof delay === 'string' || Number.isFinite(delay) ? delay : 'invalid')
  const paramsOf = (skill, params) => copy(params, 'the parameters of ' + skill, 'output')

  const me = {
    name,
    index,
    args,
    // A change would be lost with the instance, so the profile is frozen.
    profile: parse(stringify({ thoughts: [], preferences: {}, values: [], ...profile }), (_, value) => Object.freeze(value)),
    state: Object.fromEntries(state.map(([key, text]) => [key, parse(text)])),
    memory: {},
    from: null,
    log: (...values) => console.log(...values),
    after: (name, delay, data) =>
      void step.timers.push({ name, delay: delayOf(delay), data: copy(data, 'the data of the timer ' + name) }),
    cancel: (name) => void step.timers.push({ name, delay: null }),
    send: (to, method, arg) => void step.sends.push({ to, method, arg: copy(arg, 'the message to ' + to) }),
    do: (skill, params = {}, tag) =>
      void step.effects.push({ skill, params: paramsOf(skill, params), tag: copy(tag, 'the tag of ' + skill) }),
    call: (skill, params = {}) =>
      new Promise((resolve, reject) => step.calls.push({ skill, params: paramsOf(skill, params), resolve, reject })),
  }

  runtime.send = async ({ url, method, headers, redirect }) => {
    const { body, encoding, ...head } = await me.call('fetch', { url, method, redirect, headers: Object.fromEntries(headers) })
    const bytes = encoding === undefined ? new TextEncoder().encode(body) : Uint8Array.fromBase64(body)
    return runtime.part('http').responseFrom(head, bytes)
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
    checkJson(me.state, 'me.state', 'kept')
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
    // A call that the method has not awaited is still part of the step.
    if (calls.length > 0) {
      step.asked = calls.splice(0)
      return { calls: step.asked.map(({ skill, params }) => ({ skill, params })) }
    }
    throwUnhandled()
    if (!('reply' in step)) throw new Error('the step waits for a promise that nothing can settle')
    checkJson(reply, 'the reply', 'output')
    return { done: { ...changes(), reply, timers, sends, effects } }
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
}
