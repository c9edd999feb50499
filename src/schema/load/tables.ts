// firedrill's own tables in SQL databases. Keys are rows of firedrill_set, and items are rows of firedrill_items.

export const tableNames = ['firedrill_set', 'firedrill_items'] as const
export type TableName = (typeof tableNames)[number]

export const rowPrivileges: Readonly<Record<TableName, readonly string[]>> = {
  firedrill_set: ['SELECT', 'INSERT', 'DELETE'],
  firedrill_items: ['SELECT', 'INSERT', 'UPDATE', 'DELETE'],
}

/**
 * The table comments that mark firedrill's tables on an external system. firedrill creates `temporary` tables itself,
 * and an administrator creates `permanent` ones in advance.
 */
export const ownershipMarks = { temporary: 'firedrill: temporary', permanent: 'firedrill: permanent' } as const
export type OwnershipMark = (typeof ownershipMarks)[keyof typeof ownershipMarks]
