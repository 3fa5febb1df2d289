"""Follows docs/operate/company-login.md, with OAuth2 Proxy and a real OpenID Connect server."""

import http.cookiejar
import json
import os
import re
import shlex
import time
import urllib.error
import urllib.parse
import urllib.request

import pytest

from harness import install
from harness.deploy.containers import request
from harness.paths import free_port, spawn, wait_until
from harness.remedies.secure import SecureDrillCluster
from harness.security import oidc
from harness.security.logins import password_of
from harness.tiering.terminal import blocks

pytestmark = [pytest.mark.security, pytest.mark.soak, pytest.mark.needs("go", "node")]

PAGE = "operate/company-login.md"
CLIENT_ID = "ottla-console"
TOKEN_SECONDS = 15  # as in oidc_server.js


class Browser:
    """Keeps cookies, follows redirects, and fills in the provider's forms."""

    def __init__(self, url):
        self.url = url
        cookies = urllib.request.HTTPCookieProcessor(http.cookiejar.CookieJar())
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), cookies)

    def sign_in(self, name):
        page = self.opener.open(self.url, timeout=30).read().decode()
        for prompt in ("login", "consent"):
            action = re.search(r'<form [^>]*action="([^"]+)"', page)[1]
            form = urllib.parse.urlencode({"prompt": prompt, "login": name, "password": "any"})
            page = self.opener.open(action, form.encode(), timeout=30).read().decode()

    def call(self, path, body=None, headers=()):
        """Returns the status and the body of a request to the console's API."""
        headers = {"Accept": "application/json", "X-Ottla-Console": "1", "Origin": self.url, **dict(headers)}
        data = None if body is None else json.dumps(body).encode()
        try:
            response = self.opener.open(urllib.request.Request(f"{self.url}/api/v1/console/{path}", data, headers))
        except urllib.error.HTTPError as error:
            response = error
        return response.status, response.read().decode()

    def topics(self):
        status, body = self.call("topics")
        assert status == 200, body
        return [topic["name"] for topic in json.loads(body)["items"]]


@pytest.fixture
def site(directory, cleanup):
    """Starts the provider, a node and the proxy with the page's settings. Returns the cluster and the proxy's URL."""
    oidc.install_server()
    address = f"127.0.0.1:{free_port()}"
    provider = oidc.OidcServer(directory, [])
    cleanup.callback(provider.close)
    provider.add_application(CLIENT_ID, f"http://{address}/oauth2/callback")

    cluster = SecureDrillCluster(directory)
    cleanup.callback(cluster.kill_all)
    replacements = {
        "https://login.example.com": provider.issuer,
        "https://ottla.example.com": f"http://{address}",
        "https://node-1:9080": f"https://127.0.0.1:{cluster.node.http_port}",
        "127.0.0.1:4180": address,
        "CLIENT_SECRET": password_of(CLIENT_ID),
        "COOKIE_SECRET": "0123456789abcdef" * 2,
        'cookie_refresh = "2m"': 'cookie_refresh = "5s"',
    }

    def block(heading, language):
        text = "\n".join(blocks(PAGE, language)[heading])
        for example, actual in replacements.items():
            text = text.replace(example, actual)
        return text

    cluster.node.settings = dict(line.split("=", 1) for line in block("1. Accept tokens", "properties").splitlines())
    cluster.start()

    # The test has no HTTPS in front of the proxy.
    config = directory / "oauth2-proxy.cfg"
    config.write_text(block("2. Run the proxy", "toml") + "\ncookie_secure = false\n")
    environment = os.environ | {"SSL_CERT_FILE": str(cluster.files / "ca.pem")}
    proxy = spawn([install.oauth2_proxy(), "--config", config], directory / "proxy.log", environment)
    cleanup.callback(proxy.kill)
    wait_until(lambda: request(f"http://{address}/ping")[0] == 200, "the proxy does not start")

    for topic in ("orders", "salaries"):
        cluster.ottla("topic", "create", topic)
    cluster.ottla(*shlex.split(block("3. Grant access", "sh"))[1:])
    return cluster, f"http://{address}"


def test_each_person_has_their_own_permissions(site):
    cluster, url = site
    ann, admin = Browser(url), Browser(url)
    assert ann.call("session")[0] == 401

    ann.sign_in("ann")
    assert json.loads(ann.call("session")[1])["principal"] == "User:ann@example.com"
    wait_until(lambda: ann.topics() == ["orders"], "ann does not see exactly her topic")
    assert ann.call("topics/delete?confirm=orders", {"name": "orders"})[0] == 403

    # The provider's account "admin" is not the super user, and a header of the browser does not replace the token.
    admin.sign_in("admin")
    assert admin.topics() == []
    assert json.loads(admin.call("session", headers=cluster.http_headers)[1])["principal"] == "User:admin@example.com"

    cluster.ottla("acl", "add", "--principal", "ann@example.com", "--topic", "orders", "--operation", "delete")
    deadline = time.monotonic() + 2 * TOKEN_SECONDS
    while time.monotonic() < deadline:
        assert ann.topics() == ["orders"], "the session ends with its first token"
        time.sleep(1)

    assert ann.call("topics/delete?confirm=orders", {"name": "orders"})[0] == 200
    assert re.search(r"ottla::audit.*ann@example.com.*topic delete orders", cluster.node.log_file.read_text())
