import { CHANNEL, GATHER_MS } from '../../../../../../protocols/webrtc/constants.ts'

/** What the worker asks of its page. The two then talk over the port that comes with the request. */
export interface RtcRequest {
  type: 'webrtc'
  iceServers: string[]
}
export type FromPage = { channel: RTCDataChannel } | { offer: string } | { failure: string }
export type FromWorker = { answer: string } | { isDone: true }

/** A worker has no RTCPeerConnection. Its page makes them, and transfers each data channel to the worker. */
export function serveWebRtc(worker: Worker): void {
  worker.addEventListener('message', ({ data, ports: [port] }: MessageEvent<RtcRequest | undefined>) => {
    if (data?.type !== 'webrtc' || port === undefined) return
    connect(data, port).catch((error: unknown) => say(port, { failure: String(error) }))
  })
}

const say = (port: MessagePort, message: FromPage, transfer: Transferable[] = []): void =>
  port.postMessage(message, transfer)

async function connect({ iceServers }: RtcRequest, port: MessagePort): Promise<void> {
  const rtc = new RTCPeerConnection({ iceServers: iceServers.map((urls) => ({ urls })) })
  port.addEventListener('message', ({ data }: MessageEvent<FromWorker>) => {
    if ('answer' in data) {
      const described = rtc.setRemoteDescription({ type: 'answer', sdp: data.answer })
      return void described.catch((error: unknown) => say(port, { failure: String(error) }))
    }
    rtc.close()
    port.close()
  })
  port.start()
  rtc.addEventListener('connectionstatechange', () => {
    if (rtc.connectionState === 'failed') say(port, { failure: 'no path is left' })
  })
  // A channel can be transferred only in the task that has created it.
  const channel = rtc.createDataChannel(CHANNEL.label, CHANNEL.init)
  say(port, { channel }, [channel])
  await rtc.setLocalDescription()
  await new Promise<void>((resolve) => {
    setTimeout(resolve, GATHER_MS)
    rtc.addEventListener('icegatheringstatechange', () => rtc.iceGatheringState === 'complete' && resolve())
  })
  say(port, { offer: rtc.localDescription!.sdp })
}
