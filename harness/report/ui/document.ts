// Wraps a report in one HTML file that works offline.
import { hash } from 'node:crypto'
import { type ComponentChild, h } from 'preact'
import { renderToString } from 'preact-render-to-string'
import { bundle } from '../bundle.ts'

export function renderDocument(title: string, ...content: ComponentChild[]): string {
  const script = bundle('harness/report/browser/main.ts')
  const style = bundle('harness/report/ui/report.css')
  // Reports quote untrusted logs. Only our own script may run, and nothing may be loaded or sent.
  const policy = `default-src 'none'; base-uri 'none'; form-action 'none'; style-src 'unsafe-inline'; script-src 'sha256-${hash('sha256', script, 'base64')}'`
  const head = [
    h('meta', { charset: 'utf-8' }),
    h('meta', { 'http-equiv': 'Content-Security-Policy', content: policy }),
    h('meta', { name: 'viewport', content: 'width=device-width, initial-scale=1' }),
    h('title', {}, title),
    h('style', { dangerouslySetInnerHTML: { __html: style } }),
  ]
  const body = [h('main', {}, content), h('script', { dangerouslySetInnerHTML: { __html: script } })]
  return `<!doctype html>\n${renderToString(h('html', { lang: 'en' }, h('head', {}, head), h('body', {}, body)))}\n`
}
