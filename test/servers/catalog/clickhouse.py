"""Starts ClickHouse's own HTTP server, which the chDB library contains. Arguments: port, folder.

CLICKHOUSE_USER and CLICKHOUSE_PASSWORD define the administrator, as in the official image.
"""
import os
import sys
from pathlib import Path

from chdb import _chdb

port, folder = sys.argv[1:]
user, password = os.environ["CLICKHOUSE_USER"], os.environ["CLICKHOUSE_PASSWORD"]

# The library reads config.xml from the working folder, and logs in as `default` without a password.
os.chdir(folder)
Path("config.xml").write_text(f"""<clickhouse>
  <listen_host>{os.environ.get("LISTEN_HOST", "127.0.0.1")}</listen_host>
  <http_port>{port}</http_port>
  <users_config>config.xml</users_config>
  <profiles><default/></profiles>
  <users>
    <default><password/><grants><query>GRANT SYSTEM LISTEN ON *.*</query><query>GRANT SELECT ON system.numbers</query></grants></default>
    <{user}><password>{password}</password><access_management>1</access_management></{user}>
  </users>
</clickhouse>""")

# The server listens only while the call runs, so the second statement never ends. The format becomes its default.
WAIT = "SELECT sum(sleepEachRow(1)) FROM system.numbers SETTINGS max_block_size = 1"
_chdb.query(f"SYSTEM START LISTEN HTTP; {WAIT}", "TabSeparated", path="data")
