import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { beforeEach, describe, expect, test } from 'vitest'
import { loadDefinitions } from '#cli/documents/load-definitions.ts'
import { splitText } from '#shared/documents/split-text.ts'
import { InvalidInput, UsageError } from '#cli/command/failures.ts'
import { temporaryFolder } from '../kit/folders.ts'

const NOTHING = Readable.from([])
const FILE = (file: string): { readonly file: string } => ({ file })
let folder = ''

beforeEach(() => {
  folder = temporaryFolder()
})

async function put(name: string, text: string | Uint8Array): Promise<string> {
  const path = join(folder, name)
  await mkdir(join(path, '..'), { recursive: true })
  await writeFile(path, text)
  return path
}

const upstream = (name: string): string =>
  `kind: Upstream\nname: ${name}\nspec:\n  targets:\n    - url: http://127.0.0.1:1\n`

async function issuesOf(paths: readonly string[], stdin = ''): Promise<readonly string[]> {
  try {
    await loadDefinitions(paths, { stdin: Readable.from([Buffer.from(stdin)]) })
  } catch (error) {
    if (!(error instanceof InvalidInput)) throw error
    return error.issues.map(({ place, path, message }) =>
      [place.replace(`${folder}/`, ''), path, message].filter((part) => part !== '').join(' | '),
    )
  }
  throw new Error('the input is valid')
}

describe('source locations', () => {
  test('a YAML issue has its line and column', async () => {
    const text = `# a comment\n---\n${upstream('a')}---\nkind: Api\nname: b\nspec:\n  routes:\n    - path: /x\n      pth: /y\n  upstream: a\n`
    const path = await put('two.yaml', text)
    expect(await issuesOf([path])).toEqual([
      'two.yaml:14:7 | spec.routes.0.pth | unknown field, did you mean "path"?',
    ])
  })

  test('a JSON issue has its line and column, even after tabs', async () => {
    const text = `[\n\t{"kind": "Upstream", "name": "a",\n\t "spec": {"targets": [{"url": "http://x"},\n\t\t{"url": 7}]}}]\n`
    const path = await put('list.json', text)
    expect(await issuesOf([path])).toEqual([
      expect.stringMatching(/^list\.json:4:4 \| spec\.targets\.1\.url \| /),
    ])
  })

  test('a missing field is reported at the object that should have it', async () => {
    const path = await put('m.yaml', 'kind: Api\nname: b\nspec:\n  routes:\n    - methods: [GET]\n')
    expect(await issuesOf([path])).toEqual(['m.yaml:5:7 | spec.routes.0.path | is required'])
  })

  test('a key with dots is found', () => {
    const { candidates } = splitText({
      file: 'x.yaml',
      text: 'labels:\n  a: 1\n  a.b/c: 2\nspec: {}\n',
    })
    expect(candidates[0]?.place('labels.a.b/c')).toBe('x.yaml:3:3')
    expect(candidates[0]?.place('labels.a.b/d')).toBe('x.yaml:2:3')
  })

  test('all issues of all files are reported at once', async () => {
    await put('d/a.yaml', 'kind: Nothing\nname: A_\n')
    await put('d/sub/b.json', '{"kind": "Api",}')
    await put('d/sub/c.yml', 'a: [1\nb: 2\n')
    const issues = await issuesOf([join(folder, 'd')])
    expect(issues).toHaveLength(4)
    expect(issues[0]).toMatch(/^d\/a\.yaml:1:1 \| kind \| must be one of/)
    expect(issues[1]).toMatch(/^d\/a\.yaml:2:1 \| name \| /)
    expect(issues[2]).toMatch(/^d\/sub\/b\.json:1:16 \| /)
    expect(issues[3]).toMatch(/^d\/sub\/c\.yml:2:1 \| /)
  })

  test.for([
    ['{"a": 1\n', 2, 1],
    ['{"a": 1,\n  "b": tru}', 2, 11],
    ['[1, 2,]', 1, 7],
    ['{"a": {"b": 1},\n "c": 2, "a": 3}', 2, 10],
  ] as const)('malformed JSON %j is reported at %i:%i', async ([text, line, column]) => {
    const path = await put('x.json', text)
    const [issue] = await issuesOf([path])
    expect(issue).toMatch(new RegExp(`^x\\.json:${line}:${column} `))
  })

  test('a duplicate member is refused in YAML too', async () => {
    const path = await put('x.yaml', 'kind: Api\nkind: Upstream\n')
    expect(await issuesOf([path])).toEqual([expect.stringMatching(/^x\.yaml:2:1 .*duplicate key/)])
  })

  test('aliases that expand too far are refused without expanding them', async () => {
    const bomb = ['a0: &a0 [x, x, x, x, x, x, x, x, x, x]']
    for (let i = 1; i <= 8; i++) {
      bomb.push(`a${i}: &a${i} [${Array.from({ length: 10 }, () => `*a${i - 1}`).join(', ')}]`)
    }
    const path = await put('bomb.yaml', bomb.join('\n'))
    expect(await issuesOf([path])).toEqual([expect.stringMatching(/alias/i)])
  })
})

describe('splitting input into definitions', () => {
  const names = (text: string, file = 'x.yaml'): unknown[] =>
    splitText({ file, text }).candidates.map(({ value }) => (value as { name: unknown }).name)

  test('documents, arrays, exports and lists are split, and empty documents are skipped', () => {
    expect(names('name: a\n---\n---\n# nothing\n---\n- name: b\n- name: c\n')).toEqual([
      'a',
      'b',
      'c',
    ])
    expect(
      names('{"revision": 3, "definitions": [{"name": "a"}, {"name": "b"}]}', 'x.json'),
    ).toEqual(['a', 'b'])
    expect(names('items:\n- name: a\n')).toEqual(['a'])
    expect(names('')).toEqual([])
  })

  test('a definition with a member called items is not split', () => {
    expect(names('kind: Api\nname: a\nitems: [{name: b}]\n')).toEqual(['a'])
  })

  test('standard input may be JSON or YAML', async () => {
    const yaml = await loadDefinitions(['-'], { stdin: Readable.from([upstream('a')]) })
    const [{ definition } = { definition: null }] = yaml
    const json = await loadDefinitions(['-'], {
      stdin: Readable.from([JSON.stringify([definition])]),
    })
    expect(json.map((item) => item.definition)).toEqual([definition])
    expect(json[0]?.place('spec.targets.0')).toMatch(/^<stdin>:1:\d+$/)
  })

  test('YAML flow style on standard input is not read as malformed JSON', async () => {
    const stdin = Readable.from(['{kind: Upstream, name: a, spec: {targets: [{url: "http://h"}]}}'])
    expect(await loadDefinitions(['-'], { stdin })).toHaveLength(1)
  })
})

describe('files', () => {
  test('of a folder are read by name at every depth, without hidden and other files', async () => {
    await put('f/b.yaml', upstream('b'))
    await put('f/a/z.yml', upstream('z'))
    await put('f/a/y.json', '{"kind": "Plan", "name": "y", "spec": {}}')
    await put('f/.git/c.yaml', upstream('c'))
    await put('f/readme.md', '# no')
    await put('elsewhere/e.yaml', upstream('e'))
    await symlink(join(folder, 'elsewhere'), join(folder, 'f/link'))
    const paths = [join(folder, 'f')]
    await expect(loadDefinitions(paths, { stdin: NOTHING })).rejects.toThrow(
      /link\/e\.yaml is not inside/,
    )
    const inputs = await loadDefinitions(paths, { stdin: NOTHING }, { 'allow-files': folder })
    expect(
      inputs.map(({ place }) => place('').replace(`${folder}/f/`, '').replace(':1:1', '')),
    ).toEqual(['a/y.json', 'a/z.yml', 'b.yaml', 'link/e.yaml'])
  })

  test('a folder that contains itself is refused with a reason', async () => {
    await put('f/a.yaml', upstream('a'))
    await symlink(join(folder, 'f'), join(folder, 'f/self'))
    await expect(loadDefinitions([join(folder, 'f')], { stdin: NOTHING })).rejects.toThrow(
      /INPUT_DEPTH_MAX/,
    )
  })

  test('that are unreadable, binary or empty are refused by name', async () => {
    await expect(loadDefinitions([join(folder, 'no.yaml')], { stdin: NOTHING })).rejects.toThrow(
      /no\.yaml: no such file/,
    )
    await expect(loadDefinitions([folder], { stdin: NOTHING })).rejects.toThrow(/contains no/)
    const latin = await put('latin.yaml', Buffer.from([0x61, 0xe9, 0x0a]))
    await expect(loadDefinitions([latin], { stdin: NOTHING })).rejects.toThrow(
      /latin\.yaml is not UTF-8/,
    )
    await expect(loadDefinitions(['-', '-'], { stdin: NOTHING })).rejects.toThrow(UsageError)
  })

  test('a byte order mark is ignored', async () => {
    const path = await put('bom.yaml', `\ufeff${upstream('a')}`)
    expect(await loadDefinitions([path], { stdin: NOTHING })).toHaveLength(1)
  })

  test('a duplicate definition is refused with both locations', async () => {
    const one = await put('one.yaml', `${upstream('a')}---\n${upstream('b')}`)
    const two = await put('two.yaml', `# again\n${upstream('b')}`)
    await expect(loadDefinitions([one, two], { stdin: NOTHING })).rejects.toThrow(
      `Upstream/b comes twice: ${one}:7:1 and ${two}:2:1`,
    )
  })
})

describe('typical beginner mistakes', () => {
  test('an upstream may be a single URL everywhere', async () => {
    const spec = {
      upstream: 'http://127.0.0.1:1',
      routes: [
        { path: '/a', upstream: 'https://a.test' },
        { path: '/b', mirror: { upstream: 'http://b.test' } },
        { path: '/c', split: { branches: [{ upstream: 'http://c.test' }, { upstream: 'named' }] } },
      ],
    }
    const stdin = Readable.from([JSON.stringify({ kind: 'Api', name: 'a', spec })])
    const [loaded] = await loadDefinitions(['-'], { stdin })
    const one = (url: string) => ({ targets: [{ url }] })
    expect(loaded?.definition.spec).toEqual({
      upstream: one('http://127.0.0.1:1'),
      routes: [
        { path: '/a', upstream: one('https://a.test') },
        { path: '/b', mirror: { upstream: one('http://b.test') } },
        {
          path: '/c',
          split: { branches: [{ upstream: one('http://c.test') }, { upstream: 'named' }] },
        },
      ],
    })
  })

  test('a path with braces in flow style is one issue, with a suggested fix', async () => {
    const text = 'kind: Api\nname: a\nspec:\n  routes: [{ path: /pets/{id} }]\n  upstream: x\n'
    expect(await issuesOf(['-'], text)).toEqual([
      '<stdin>:4:26 | a text with "{" must be in quotation marks within braces: { path: "/pets/{id}" }',
    ])
  })

  const secret = (value: string): string => `kind: Secret\nname: s\nspec: {value: ${value}}\n`

  test('a secret that is a number or a variable is explained without quoting it', async () => {
    expect(await issuesOf(['-'], secret('12345'))).toEqual([
      '<stdin>:3:8 | spec.value | must be text: put the number in quotation marks',
    ])
    expect(await issuesOf(['-'], secret('"${PASS}"'))).toEqual([
      '<stdin>:3:8 | spec.value | is the literal text ${PASS}: use --env PASS to substitute the variable, or set it in a file of -e or --variables',
    ])
  })

  test('only variables named with --env are replaced', async () => {
    const stdin = (): Readable => Readable.from([secret('"a-${PASS}-${home}"')])
    const env = { PASS: 'x: ${HOME}', HOME: '/root', home: '/root' }
    const [loaded] = await loadDefinitions(['-'], { stdin: stdin(), env }, { env: 'PASS' })
    expect(loaded?.definition.spec).toEqual({ value: 'a-x: ${HOME}-${home}' })
    await expect(
      loadDefinitions(['-'], { stdin: stdin(), env: {} }, { env: 'PASS' }),
    ).rejects.toThrow('the environment has no PASS')
  })
})

describe('values loaded from files', () => {
  const SECRET = 'kind: Secret\nname: a\nspec: { value: { file: texts/a.txt } }\n'

  async function specsOf(path: string): Promise<readonly unknown[]> {
    const loaded = await loadDefinitions([path], { stdin: NOTHING })
    return loaded.map(({ definition }) => definition.spec)
  }

  test('a file reference, relative to its definition, is accepted wherever a string is', async () => {
    await put('texts/a.txt', 'hush\n')
    await put('page.html', '<p>{{message}}</p>')
    const api = {
      kind: 'Api',
      name: 'a',
      spec: {
        routes: [
          { path: '/', plugins: { headers: { request: { set: { 'X-A': FILE('texts/a.txt') } } } } },
        ],
        upstream: 'http://127.0.0.1:1',
        errors: { templates: { html: FILE('page.html') } },
      },
    }
    expect(await specsOf(await put('secret.yaml', SECRET))).toEqual([{ value: 'hush' }])
    expect(await specsOf(await put('api.json', JSON.stringify(api)))).toMatchObject([
      {
        routes: [{ plugins: { headers: { request: { set: { 'X-A': 'hush' } } } } }],
        errors: { templates: { html: '<p>{{message}}</p>' } },
      },
    ])
  })

  test('a folder may contain the files that its definitions reference', async () => {
    await put('texts/a.txt', 'hush')
    await put('all/secret.yaml', 'kind: Secret\nname: a\nspec: { value: { file: ./text.yaml } }\n')
    await put('all/text.yaml', 'openapi: 3.1.0\n')
    expect(await specsOf(join(folder, 'all'))).toEqual([{ value: 'openapi: 3.1.0' }])
  })

  test('a missing file is reported where it is referenced', async () => {
    const path = await put('secret.yaml', SECRET)
    expect(await issuesOf([path])).toEqual([
      expect.stringMatching(/^secret\.yaml:3:\d+ \| spec\.value \| cannot read .*a\.txt: /),
    ])
  })

  test('an object stays an object where no string is expected', async () => {
    const text = 'kind: Upstream\nname: a\nspec: { targets: { file: texts/a.txt } }\n'
    await put('texts/a.txt', 'hush')
    expect(await issuesOf([await put('upstream.yaml', text)])).toEqual([
      expect.stringContaining('spec.targets | must be a list'),
    ])
  })
})
