// Helia's entry also imports HTTP gateways and WebRTC, which take a second and 45 MB to load. Every build replaces this
// file with the one export (bootstrap/build/helia-light.js), and a node that runs from the sources skips them here.
import { registerHooks } from 'node:module'
import type * as helia from 'helia'

const UNUSED = ['@helia/http', '@helia/libp2p']
const STAND_IN = { url: 'data:text/javascript,export let withHTTP, withLibp2p', shortCircuit: true }

/** The query makes this a module of its own, so that other importers of Helia still get all of it. */
const entry = `${import.meta.resolve('helia')}?light`
const hooks = registerHooks({
  resolve: (name, context, next) =>
    context.parentURL === entry && UNUSED.includes(name) ? STAND_IN : next(name, context),
})
export const { createHeliaLight } = (await import(entry).finally(() => hooks.deregister())) as typeof helia
