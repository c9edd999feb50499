import { test } from 'node:test'
import { stepsOf } from '#test/docs/guide.ts'
import { follow, read, setUpGuides } from '#test/rigs/guides.ts'

setUpGuides()

void test('the tutorial, and the common tasks', (context) =>
  follow(context, stepsOf(read('tutorial.md') + read('how-to/common-tasks.md')), 'anywhere'))
void test('your app', (context) => follow(context, stepsOf(read('how-to/your-app.md')), 'examples/apps/sqlalchemy'))
void test('your cache', (context) =>
  follow(context, stepsOf(read('how-to/your-cache.md')), 'examples/apps/redis-cache'))
