# SPDX-License-Identifier: Apache-2.0
"""HTTP requests, each on a new connection."""

import http.client
import ssl
from collections.abc import Mapping
from contextlib import closing
from typing import NamedTuple
from urllib.parse import urlsplit


class Response(NamedTuple):
    status: int  # 0 if there was no answer
    text: str


def request(url: str, body: str | None = None, headers: Mapping[str, str] | None = None,
            tls: ssl.SSLContext | None = None, method: str = "", seconds: float = 10) -> Response:
    host = urlsplit(url).netloc
    connection = (http.client.HTTPSConnection(host, timeout=seconds, context=tls) if tls
                  else http.client.HTTPConnection(host, timeout=seconds))
    try:
        with closing(connection):
            connection.request(method or ("GET" if body is None else "POST"),
                               url.partition(host)[2], body, headers or {})
            response = connection.getresponse()
            return Response(response.status, response.read().decode(errors="replace"))
    except (OSError, http.client.HTTPException) as error:
        return Response(0, repr(error))
