/** The German texts of the mesh clock. */
export const deClock = {
  'Mesh time': 'Zeit des Netzes',
  'in step': 'im Takt',
  'not in step yet': 'noch nicht im Takt',
  'without a quorum': 'ohne Quorum',
  'needs an upgrade': 'braucht eine neuere Version',
  'Nobody vouches for its distance from UTC.': 'Niemand bürgt für ihren Abstand zu UTC.',
  'It is within {0} of UTC.': 'Sie weicht höchstens {0} von UTC ab.',
  'The node’s machine is {0}.': 'Der Rechner des Knotens geht {0}.',
  '{0} slow': '{0} nach',
  '{0} fast': '{0} vor',
} as const
