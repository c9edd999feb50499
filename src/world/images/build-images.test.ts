import assert from 'node:assert/strict'
import { test } from 'node:test'
import { requiredImages } from './build-images.ts'

test('a stack needs only its own images, the node image and their parents', () => {
  assert.deepEqual(requiredImages(['pod']), ['debian', 'runtime', 'node', 'pod'])
  assert.deepEqual(requiredImages(['kafka']), ['debian', 'runtime', 'node', 'java', 'kafka'])
})

test('an image with its own testbed replaces the node image', () => {
  assert.deepEqual(requiredImages(['services']), ['debian', 'runtime', 'services'])
})

test('only a clock variant needs the clock library', () => {
  assert.deepEqual(requiredImages(['clock-pod']), ['debian', 'runtime', 'node', 'pod', 'clock', 'clock-pod'])
})
