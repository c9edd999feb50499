// Every region is home to the users who are near it. Each home is a data set of its own, and the other regions are its standbys.
import { firstDataSet } from '../data-set.ts'
import type { Pattern } from './pattern.ts'

export const activeActive: Pattern = {
  level: 4,
  summary: 'every region takes the writes of its own users, and a failover moves only those of the lost one',
  quoted: { rto: 'about 0', rpo: 'about 0' },
  implies: ({ regions, home }) => ({
    'more-data-sets': Object.fromEntries(
      regions.filter((region) => region !== home).map((region, index) => [`${firstDataSet}${index + 2}`, region]),
    ),
  }),
  usersHaveHomes: true,
  standby: null,
}
