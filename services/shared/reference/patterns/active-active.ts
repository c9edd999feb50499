// Every region is the primary of one data set, which serves its nearest users, and a standby for the other data sets.
import { firstDataSet } from '../data-set.ts'
import type { Pattern } from './pattern.ts'

export const activeActive: Pattern = {
  level: 4,
  summary: 'every region accepts writes for its own users, and a failover moves only the users of the failed region',
  implies: ({ regions, home }) => ({
    'more-data-sets': Object.fromEntries(
      regions.filter((region) => region !== home).map((region, index) => [`${firstDataSet}${index + 2}`, region]),
    ),
  }),
  usersHaveHomes: true,
  standby: null,
}
