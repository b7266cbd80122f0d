import { maven, QUICK_JAVA } from '../../install/recipe.ts'
import type { Server } from '../server.ts'

const VERSION = '2.19.6'

// Maven Central has the engine as a library, but not the distribution. This class starts a node from the library.
const COMPILE = `cat > TestNode.java <<'END'
import java.util.*;
import org.opensearch.common.settings.Settings;
import org.opensearch.node.*;
import org.opensearch.transport.Netty4Plugin;

class TestNode extends Node {
  TestNode(Map<String, String> settings) {
    super(InternalSettingsPreparer.prepareEnvironment(Settings.EMPTY, settings, null, () -> "test"), List.of(Netty4Plugin.class), false);
  }

  public static void main(String[] args) throws Exception {
    Map<String, String> settings = new HashMap<>();
    for (String arg : args) settings.put(arg.split("=", 2)[0], arg.split("=", 2)[1]);
    new TestNode(settings).start();
    Thread.currentThread().join();
  }
}
END
javac -proc:none -cp '*' -d . TestNode.java`

/** The engine and its HTTP API, without the optional modules. */
export const OPENSEARCH: Server = {
  name: 'opensearch',
  version: VERSION,
  license: 'Apache-2.0',
  about: 'one OpenSearch node',
  system: ['java', 'javac'],
  steps: [
    maven(
      `org.opensearch:opensearch:${VERSION}`,
      `org.opensearch.plugin:transport-netty4-client:${VERSION}`,
      'org.apache.logging.log4j:log4j-core:2.25.4',
    ),
    { using: 'mvn', script: COMPILE },
  ],
  async start({ dir, freePort, home, port, processes }) {
    const url = `http://127.0.0.1:${port}`
    const java = [
      ...QUICK_JAVA,
      '-Xmx1g',
      '-Dorg.apache.logging.log4j.level=WARN',
      '-cp',
      `${home}:${home}/*`,
    ]
    const settings = [
      `path.home=${dir}`,
      'discovery.type=single-node',
      'network.host=127.0.0.1',
      `http.port=${port}`,
      `transport.port=${await freePort()}`,
    ]
    await processes.serve('java', [...java, 'TestNode', ...settings], {
      ready: `${url}/_cluster/health?wait_for_status=yellow`,
    })
    return { url }
  },
}
