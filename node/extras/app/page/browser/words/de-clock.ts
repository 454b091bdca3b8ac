/** The German texts of the mesh clock. */
export const deClock = {
  'Mesh time': 'Mesh-Zeit',
  'All nodes of the mesh share this time.': 'Alle Knoten des Mesh teilen diese Zeit.',
  'Compared with': 'Verglichen mit',
  'Its clock': 'Seine Uhr geht',
  'knows mesh time': 'kennt die Mesh-Zeit',
  'does not know mesh time yet': 'kennt die Mesh-Zeit noch nicht',
  'without a quorum': 'ohne Quorum',
  'Its error against true UTC is unknown.': 'Ihre Abweichung von der wahren UTC ist unbekannt.',
  'It is within {0} of true UTC.': 'Sie weicht höchstens {0} von der wahren UTC ab.',
  'The clock of this node’s machine is {0}.': 'Die Rechneruhr dieses Knotens geht {0}.',
  '{0} slow': '{0} nach',
  '{0} fast': '{0} vor',
} as const
