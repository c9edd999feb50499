// The examples on which the commands are timed.

export interface App {
  /** The first part of its rows' names. */
  readonly name: string
  /** A folder of `examples/`. */
  readonly example: string
  /** The service that receives the requests. */
  readonly service: string
  /** The URL of the service `db`, without its host. */
  readonly database: { readonly account: string; readonly name: string }
  /** Files to overwrite with others of the example. */
  readonly replacedFiles?: Readonly<Record<string, string>>
  /** The exit code of `region-loss` without a `second-region` block, and that of `database-failover`. */
  readonly exitCodes: { readonly regionLoss: number; readonly databaseFailover: number }
}

export const attachments: App = {
  name: 'attachments',
  example: 'apps/attachments',
  service: 'app',
  database: { account: 'notes:not-a-real-secret', name: 'notes' },
  exitCodes: { regionLoss: 1, databaseFailover: 1 },
}

/** The app of the tutorial, after its fix. */
export const tutorial: App = {
  name: 'tutorial',
  example: 'apps/node-postgres',
  service: 'app',
  database: { account: 'notes:not-a-real-password', name: 'notes' },
  replacedFiles: { 'pool.cjs': 'fixed/pool.cjs' },
  exitCodes: { regionLoss: 0, databaseFailover: 0 },
}

export const gitea: App = {
  name: 'gitea',
  example: 'apps/gitea',
  service: 'gitea',
  database: { account: 'gitea:not-a-real-secret', name: 'gitea' },
  exitCodes: { regionLoss: 1, databaseFailover: 1 },
}

/** Do not tune firedrill to this app. It shows whether a gain on the others is general. */
export const miniflux: App = {
  name: 'miniflux',
  example: 'apps/miniflux',
  service: 'miniflux',
  database: { account: 'miniflux:not-a-real-secret', name: 'miniflux' },
  exitCodes: { regionLoss: 0, databaseFailover: 1 },
}
