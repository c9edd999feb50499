import { test } from 'node:test'
import { stepsOf } from '#test/docs/guide.ts'
import { follow, read, setUpGuides } from '#test/rigs/guides.ts'

setUpGuides()

void test('lose a region', (context) => follow(context, stepsOf(read('learn/lose-a-region.md')), 'empty'))
