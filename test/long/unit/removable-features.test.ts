import { test } from 'node:test'
import { readFeatureNeeds } from '#test/project/feature-needs.ts'
import { assertWorksWithout } from '#test/rigs/without-feature.ts'
import { checkout } from '#world/host/checkout.ts'

for (const feature of readFeatureNeeds(checkout).keys())
  void test(`the rest works without ${feature}`, () => assertWorksWithout(feature))
