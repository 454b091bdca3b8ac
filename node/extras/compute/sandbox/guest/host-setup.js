// oxlint-disable no-extend-native -- it completes the built-in types of the engine

/** Runs when an instance of runtime 2 is made, so it only plants the methods that load their part on first use. */
export default (runtime, host) => {
  const { part } = runtime
  const inSource = (stack) => (typeof stack === 'string' ? host.inSource(stack) : stack)
  const method = (owner, name, value) => Object.defineProperty(owner, name, { value, writable: true, configurable: true })
  Object.assign(runtime, { host, inSource })

  const { get } = Object.getOwnPropertyDescriptor(Error.prototype, 'stack')
  const { captureStackTrace } = Error
  Object.defineProperty(Error.prototype, 'stack', { get() { return inSource(get.call(this)) } })
  method(Error, 'captureStackTrace', function capture(error, above = capture) {
    captureStackTrace(error, above)
    error.stack = inSource(error.stack)
  })

  for (const name of ['toString', 'toTimeString']) {
    const short = Date.prototype[name]
    method(Date.prototype, name, function () { return short.call(this).replace(/GMT\+0000$/, '$& (Coordinated Universal Time)') })
  }

  for (const [type, ...names] of [
    [Date, 'toLocaleString', 'toLocaleDateString', 'toLocaleTimeString'],
    [String, 'localeCompare', 'toLocaleUpperCase', 'toLocaleLowerCase'],
    [Number, 'toLocaleString'], [BigInt, 'toLocaleString'], [Array, 'toLocaleString'], [Object.getPrototypeOf(Int8Array), 'toLocaleString'],
  ])
    for (const name of names)
      method(type.prototype, name, function (...args) { return part('intl').methods[type.name](name, this, ...args) })
}
