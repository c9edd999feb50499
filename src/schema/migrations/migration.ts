// The type of a migration. See contributing/stored-formats.md.

export type StoredJson = Record<string, unknown>

/**
 * Converts one shape of a stored file to the next. It describes both shapes itself, and imports no schema and no
 * feature, because those keep changing.
 */
export interface Migration<Stored extends object = object> {
  /** The `schemaVersion` of the files that it reads. */
  readonly from: number
  /**
   * Only for the files of commit 3bbdf606, which have the same version numbers as those of the next release. Such a
   * migration recognizes its files by their shape, and does not raise the version.
   */
  recognizes?(stored: Stored): boolean
  /** Changes the parsed file in place. It may throw if the file is damaged. */
  migrate(stored: Stored): void
}
