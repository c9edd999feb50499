/** The interactive client in each store's image, by service. */
export const connectCommands: Readonly<Record<string, readonly string[]>> = {
  postgres: ['psql', '-U', 'agent', '-h', '/var/run/postgresql', 'firedrill'],
  redis: ['redis-cli'],
}
