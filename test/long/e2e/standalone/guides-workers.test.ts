import { test } from 'node:test'
import { stepsOf } from '#test/docs/guide.ts'
import { follow, read, setUpGuides } from '#test/rigs/guides.ts'

setUpGuides()

void test('your worker', (context) => follow(context, stepsOf(read('how-to/your-worker.md')), 'examples/apps/celery'))
