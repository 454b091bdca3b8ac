export const paceTopic = (meshId: string): string => `/kairos/pace/1/${meshId}`
