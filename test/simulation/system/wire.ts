/** Shows the tester what the nodes receive from their peers, after decryption and before they judge or drop it. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { basename } from 'node:path'

type Listener = (machine: string, protocol: string, bytes: Buffer) => void

/** Enough of a stream's past to find a marker that two packets share. */
const OVERLAP_BYTES = 256

/** Calls the listener for each piece of each later stream, maybe twice. A piece begins with the end of the previous one. */
export function watchStreams(listen: Listener): void {
  globalThis.watchStream = (home: string, stream) => {
    const [onData, dispatchEvent] = [stream.onData.bind(stream), stream.dispatchEvent.bind(stream)]
    let piece = Buffer.alloc(0)
    const hear = (data): void => {
      piece = Buffer.concat([piece.subarray(-OVERLAP_BYTES), data.subarray()])
      listen(basename(home), stream.protocol || 'a new stream', piece)
    }
    stream.onData = (data) => {
      hear(data)
      onData(data)
    }
    // A small frame goes round `onData` (patches/small-frames.ts).
    stream.dispatchEvent = (event) => {
      if (event.type === 'message') hear(event.data)
      return dispatchEvent(event)
    }
  }
}

interface Network {
  libp2p: any
  topics: string[]
  /** Runs work as a part of the node's process, as all that uses its libp2p must. */
  act<T>(work: () => T): T
}

/** @returns by machine, the network of each node that starts from now on */
export function collectNetworks(): Map<string, Network> {
  const networks = new Map()
  globalThis.watchNetwork = (home: string, libp2p, { topics }) =>
    networks.set(basename(home), {
      libp2p,
      topics: topics.map(({ topic }) => topic),
      act: AsyncLocalStorage.snapshot(),
    })
  return networks
}
