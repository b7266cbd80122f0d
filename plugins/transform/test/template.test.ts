// @module-tag slow
import { expect, test } from 'vitest'
import { parseBodyTemplate } from '../template/parse.ts'
import { renderBodyTemplate } from '../render.ts'
import type { OutputFormat } from '../template/syntax.ts'
import type { BodyData } from '../values.ts'
import { normalizedMs, processorMs } from '#test/processor-time.ts'

/** Renders a template. Returns the text, or the reason why rendering failed. */
function fill(
  template: string,
  value: unknown,
  format: OutputFormat = 'json',
  isXml = false,
): string {
  const parsed = parseBodyTemplate(template, format)
  if (!parsed.ok) return parsed.reason
  const data: BodyData = { value, isXml }
  const valueOf = ({ name, of }: { name: string; of: string }): string => `<${name} ${of}>`
  const rendered = renderBodyTemplate(parsed.template, { data, valueOf, bytes: 0, scale: 1 })
  return rendered.ok ? rendered.text : rendered.reason
}

const BODY = {
  name: 'a "b"\n',
  count: 0,
  list: ['x', 'y'],
  user: { id: 7, 'e-mail': 'a@b', tags: [] },
}

// The first group is what Tyk's documentation shows.
test.each([
  ['{"a": "{{.name}}"}', String.raw`{"a": "a \"b\"\n"}`],
  [
    '{"a": {{.name}}, "b": {{.user}}, "c": {{.none}}}',
    String.raw`{"a": "a \"b\"\n", "b": {"id":7,"e-mail":"a@b","tags":[]}, "c": null}`,
  ],
  ['[{{range $i, $e := .list}}{{if $i}}, {{end}}"{{$e}}"{{end}}]', '["x", "y"]'],
  ['{{ . | jsonMarshal }}', JSON.stringify(BODY)],
  ['"{{ .user | jsonMarshal }}"', String.raw`"{\"id\":7,\"e-mail\":\"a@b\",\"tags\":[]}"`],
  ['{{index .list 1}}{{index .user "e-mail"}}', '"y""a@b"'],
  ['{{range .list}}{{.}}{{$.count}}{{end}}', '"x"0"y"0'],
  ['{{range $key, $value := .user}}{{$key}}{{end}}', '"id""e-mail""tags"'],
  ['{{if .count}}1{{else if .user.tags}}2{{else}}3{{end}}', '3'],
  ['{{with .user}}{{.id}}{{else}}none{{end}}', '7'],
  ['{{range .user.tags}}a{{else}}b{{end}}', 'b'],
  ['a {{- 1 -}} b {{/* nothing */}}c', 'a1b c'],
  ['{{$n := 1}}{{if true}}{{$n = 2}}{{end}}{{$n}}', '2'],
  ['{{if and (eq .user.id 7) (not .count)}}y{{end}}', 'y'],
  ['{{if or .count (gt (len .list) 1)}}y{{end}}', 'y'],
  ['{{.none.at.all | default "d" | upper}}', '"D"'],
  ['{{join "," .list}}{{replace "@" " at " .user.e-mail}}', '"x,y""a at b"'],
  ['{{client.address}} {{header.x-a}}', '"<client.address >" "<header x-a>"'],
  ['{{`a\\b`}}{{"\\u00e9"}}', String.raw`"a\\b""é"`],
])('%s', (template, text) => {
  expect(fill(template, BODY)).toBe(text)
})

test.each<[OutputFormat, string, string]>([
  ['xml', '<a b="{{.}}">{{.}}</a>', '<a b="&lt;&quot;&amp;&#39; ü">&lt;&quot;&amp;&#39; ü</a>'],
  ['form', 'a={{.}}', "a=%3C%22%26'+%C3%BC"],
  ['csv', '{{.}};"{{.}}"', `"<""&' ü";"<""&' ü"`],
  ['text', '{{.}}', `<"&' ü`],
])('%s escapes values', (format, template, text) => {
  expect(fill(template, `<"&' ü`, format)).toBe(text)
})

test('a value becomes XML elements, with attributes and safe names', () => {
  const value = { order: [{ '-id': 1, item: 'a&b' }, 2], 'x y<': true, '1': null }
  expect(fill('<r>{{.}}</r>', value, 'xml')).toBe(
    '<r><_1></_1><order id="1"><item>a&amp;b</item></order><order>2</order><x_y_>true</x_y_></r>',
  )
})

test('an XML element that occurs once is a list of one', () => {
  const template = '{{range .a}}[{{.b}}]{{end}}{{len .a}}{{index .a 0 "b"}}'
  expect(fill(template, { a: { b: 'x' } }, 'text', true)).toBe('[x]1x')
  expect(fill(template, { a: [{ b: 'x' }, { b: 'y' }] }, 'text', true)).toBe('[x][y]2x')
})

test('templates cannot access inherited properties', () => {
  const names = [
    'constructor',
    '__proto__',
    'toString',
    'length',
    'valueOf',
    'constructor.constructor',
  ]
  for (const name of names) {
    for (const value of [{}, [], 'text', 1, { a: () => 1 }]) {
      expect(fill(`{{.${name}}}{{index . "${name}"}}`, value)).toBe('nullnull')
    }
  }
  expect(fill('{{constructor}}', {})).toMatch(/unknown word/)
  expect(fill('{{. | valueOf}}', {})).toMatch(/unknown word/)
})

test.each([
  ['{{', 'not a value'],
  ['{{.a', 'does not end'],
  ['{{if .a}}x', 'without {{end}}'],
  ['{{end}}', 'without a block'],
  ['{{if .a}}x{{else}}y', 'without {{end}}'],
  ['{{$x}}', 'unknown variable $x'],
  ['{{range $x := .a}}{{end}}{{$x}}', 'unknown variable $x'],
  ['\n{{name}}', 'dot: .name. Functions: and, or'],
  ['\n{{name}}', '(line 2)'],
  ['{{secret.a}}', 'only in headers'],
  ['{{eq .a}}', 'passes 1 values to eq, which takes 2 to 16'],
  ['{{.a | .b}}', 'not a function'],
  ['{{if .a}}"{{end}}', 'quotation'],
  ['{{define "x"}}{{end}}', 'unknown word "define"'],
  ['{{if 1}}'.repeat(100), 'deeper than'],
  [`{{${'('.repeat(100)}`, 'deeper than'],
])('%s is refused: %s', (template, reason) => {
  expect(fill(template, {})).toContain(reason)
})

test.each([
  ['loops in loops', '{{range $.a}}{{range $.a}}{{range $.a}}{{end}}{{end}}{{end}}'],
  ['long results', '{{range .a}}{{$.text}}{{$.text}}{{$.text}}{{$.text}}{{end}}'],
  ['long comparisons', '{{range .a}}{{if eq $.text $.text}}{{end}}{{end}}'],
  ['texts that grow', '{{$x := .text}}{{range .a}}{{$x = replace "a" $x $x}}{{end}}'],
  ['long lists of texts', '{{range .a}}{{$x := join $.text $.a}}{{end}}'],
  ['JSON again and again', '{{range .a}}{{$x := json $}}{{end}}'],
  ['conditions on large objects', '{{range .a}}{{range $.a}}{{if $.names}}{{end}}{{end}}{{end}}'],
  ['lengths of large objects', '{{range .a}}{{range $.a}}{{if len $.names}}{{end}}{{end}}{{end}}'],
  ['comparisons of objects', '{{range .a}}{{if eq $.names $.a}}{{end}}{{end}}'],
  ['objects as texts', '{{range .a}}{{$x := trim $.names}}{{end}}'],
  ['objects as names', '{{range .a}}{{$x := index $.a $.names}}{{end}}'],
  ['lists of nothing', '{{range .a}}{{$x := join "" $.empty}}{{end}}'],
  ['elements of XML', '{{range .a}}{{$x := xml $.names}}{{end}}'],
])('%s terminate quickly', async (_what, template) => {
  const a = Array.from({ length: 5_000 }, (_, at) => at)
  const names = Object.fromEntries(a.map((at) => [`name${at}`, at]))
  const body = { a, names, empty: a.map(() => ''), text: 'a'.repeat(500_000) }
  const run = () => expect(fill(template, body, 'text')).toMatch(/_MAX\)\. Raise bodyBytesMax/)
  // One run may have to collect the garbage of other files in this process.
  const ms = Math.min(await processorMs(run), await processorMs(run))
  // The bound is about 20 ms. The rest is for compiling and collecting garbage.
  expect(normalizedMs(ms)).toBeLessThan(200)
})

test('a body that is nested too deeply never ends the process', () => {
  let body: unknown = 1
  for (let at = 0; at < 100_000; at++) body = [body]
  expect(fill('{{.}}', body, 'xml')).toBe('is nested too deeply')
})

test('the names that XML repeats, and those of a long path, count as steps', () => {
  const repeated = { ['a'.repeat(100_000)]: Array.from({ length: 100_000 }, () => 0) }
  expect(fill('{{.}}', repeated, 'xml')).toContain('BODY_TEMPLATE_STEPS_MAX')
  const items = Array.from({ length: 1_000 }, () => 0)
  expect(fill(`{{range .}}{{${'.a'.repeat(5_000)}}}{{end}}`, items)).toContain(
    'BODY_TEMPLATE_STEPS_MAX',
  )
})
