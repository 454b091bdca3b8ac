export const clocksTopic = (meshId: string): string => `/kairos/clocks/1/${meshId}`
