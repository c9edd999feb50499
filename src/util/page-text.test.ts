import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorText, visibleText } from './page-text.ts'

test('the visible text has no markup, scripts, comments or hidden elements', () => {
  const page = `<head><style>a > b {}</style></head><!-- <p>old</p> --><p title="a > b">Fish &amp; <b>ch</b>ips</p>
    <p hidden>no</p><script>if (a < b) x("</p>")</script><div>end`
  assert.equal(visibleText(page), 'Fish & chips end')
  assert.equal(visibleText('{ "a":\n"<b>1</b>" }'), '{ "a": "<b>1</b>" }')
})

test('the error text of a page starts with its alerts, and has no navigation', () => {
  const page = `<title>New page</title><nav><h1>Menu</h1></nav><p>Intro</p><h1>New page</h1>
    <template><p class="error">unused</p></template><ul class="errorlist"><li>Enter a valid slug.</ul>`
  assert.equal(errorText(page, String), 'Enter a valid slug. | New page | Intro')
})

test('the error text of JSON is its messages, or else the body', () => {
  assert.equal(errorText('{"id":"1","errors":[{"message":"No database","path":["a"]}]}', String), 'No database')
  assert.equal(errorText('{"slug":["invalid"]}', String), '{"slug":["invalid"]}')
})

test('the error text is short, and hides a secret that the page has escaped', () => {
  assert.equal(
    errorText('<p>wrong: a&amp;b</p>', (text) => text.replaceAll('a&b', '***')),
    'wrong: ***',
  )
  assert.equal(errorText('<p>a'.repeat(10) + '<i>word '.repeat(5000), String).length, 301)
})
