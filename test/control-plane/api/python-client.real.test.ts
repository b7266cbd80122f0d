// Goal: a client that openapi-python-client generates from GET /openapi.json is complete, and works against a node.
import '../../kit/test-plugins.ts'
import { execFile } from 'node:child_process'
import { globSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { call } from '../../conformance/api-client.ts'
import { startCluster } from '../../nodes/cluster.ts'
import { pathOf } from '../../programs.ts'
import { needs } from '../../skips/needs.ts'
import { temporaryFolder } from '../../kit/folders.ts'

/** The generator does not know the media type of streams. The hooks only format the code. */
const CONFIG = { content_type_overrides: { 'application/x-ndjson': 'text/plain' }, post_hooks: [] }

const SCRIPT = `
import importlib, json, pkgutil, sys
import raftway
from raftway import Client, models as m
from raftway.api.cluster import get_cluster
from raftway.api.config import explain, get_config, get_history, transact
from raftway.api.consumers import create_key
from raftway.api.definitions import delete_api, get_api, list_apis, put_api

for module in pkgutil.walk_packages(raftway.__path__, 'raftway.'):
    importlib.import_module(module.name)

client = Client(base_url=sys.argv[1])
spec = {'routes': [{'path': '/pets'}], 'upstream': {'targets': [{'url': 'http://10.0.0.1'}]}, 'plugins': {'test-key': {}}}
created = put_api.sync_detailed('pets', client=client, body=m.PutApiBody.from_dict({'spec': spec}))
operation = m.PutConsumerOperation.from_dict({'op': 'put', 'kind': 'Consumer', 'name': 'ada', 'spec': {}})
transact.sync(client=client, body=m.TransactBody(operations=[operation], message='from Python'))
key = create_key.sync('ada', client=client, body=m.CreateKeyBody(name='first'))
print(json.dumps({
    'status': created.status_code,
    'spec': get_api.sync('pets', client=client).spec.to_dict() == spec,
    'listed': [api.name for api in list_apis.sync(client=client).items],
    'config': sorted(type(each).__name__ for each in get_config.sync(client=client).definitions),
    'key': [key.key.name, key.secret[:4]],
    'message': get_history.sync(client=client).items[1].message,
    'matched': explain.sync(client=client, url_query='/pets').matched.api,
    'leader': get_cluster.sync(client=client).leader,
    'deleted': delete_api.sync('pets', client=client).name,
    'missing': get_api.sync('pets', client=client).code,
}))
`

test(
  'a generated Python client has every call, and works',
  needs('openapi-python-client'),
  async () => {
    const running = await startCluster(1)
    onTestFinished(() => running.close())
    const cwd = temporaryFolder()
    const python = (...args: string[]) =>
      promisify(execFile)(pathOf('openapi-python-client'), args, { cwd })
    const { text } = await call(running.url(0), 'GET /openapi.json')
    await writeFile(join(cwd, 'openapi.json'), text)
    await writeFile(join(cwd, 'config.json'), JSON.stringify(CONFIG))

    // The generator warns of every endpoint, response and model that it skips.
    const generate =
      'generate --path openapi.json --config config.json --meta none --output-path raftway --fail-on-warning'
    await python('-m', 'openapi_python_client', ...generate.split(' '))
    expect(globSync('raftway/api/*/[a-z]*.py', { cwd })).toHaveLength(
      text.split('"operationId"').length - 1,
    )

    expect(JSON.parse((await python('-c', SCRIPT, running.url(0))).stdout)).toEqual({
      status: 201,
      spec: true,
      listed: ['pets'],
      config: ['Api', 'Consumer'],
      key: ['first', 'rwk_'],
      message: 'from Python',
      matched: 'pets',
      leader: 'n1',
      deleted: 'pets',
      missing: 'DEFINITION_NOT_FOUND',
    })
  },
)
