/** The German texts of updates. */
export const deUpdate = {
  'Update to {0}': 'Aktualisierung auf {0}',
  'The cell is installing it on one member after the other.':
    'Die Zelle installiert sie auf einem Mitglied nach dem anderen.',
  'The update has halted.': 'Die Aktualisierung wurde angehalten.',
  'The members are going back to the earlier release.': 'Die Mitglieder kehren zur früheren Version zurück.',
  'The update was rolled back.': 'Die Aktualisierung wurde zurückgenommen.',
  'The cell has confirmed the release.': 'Die Zelle hat die Version bestätigt.',
  'The trial ends on {0}.': 'Die Probezeit endet am {0}.',
  'does not have the release yet': 'hat die Version noch nicht',
  'has the release, and runs the earlier program': 'hat die Version und führt das frühere Programm aus',
  'restarts with the release': 'startet mit der Version neu',
  'runs the release on trial': 'führt die Version auf Probe aus',
  'has passed, and will keep the release': 'hat die Probe bestanden und wird die Version behalten',
  'is up to date': 'ist aktuell',
  'has failed': 'ist gescheitert',
} as const
