# SPDX-License-Identifier: Apache-2.0
"""Runs the commands of tests/go/nacos/clients with PyPI's nacos-sdk-python, which uses gRPC."""

import asyncio
import os
import sys

from v2 import nacos  # type: ignore[import-not-found]

GROUP = "DEFAULT_GROUP"


def say(kind: str, text: str) -> None:
    print(f"{kind}\t{text.encode().hex()}", flush=True)


async def heard(_namespace: str, _group: str, _data_id: str, content: str) -> None:
    say("heard", content or "")


async def run(service: nacos.NacosConfigService, verb: str, data_id: str, content: str = "",
              md5: str = "") -> str:
    config = nacos.ConfigParam(data_id=data_id, group=GROUP, content=content, cas_md5=md5)
    if verb == "get":
        return str(await service.get_config(config))
    if verb in ("publish", "cas"):
        return str(await service.publish_config(config)).lower()
    if verb == "remove":
        return str(await service.remove_config(config)).lower()
    if verb == "listen":
        await service.add_listener(data_id, GROUP, heard)
        return "true"
    raise ValueError(f"unknown command {verb}")


async def heard_instances(instances: list[nacos.Instance]) -> None:
    say("instances", " ".join(sorted(instance.ip for instance in instances)))


async def run_naming(naming: nacos.NacosNamingService, verb: str, name: str, ip: str = "") -> str:
    if verb == "subscribe":
        await naming.subscribe(
            nacos.SubscribeServiceParam(service_name=name, subscribe_callback=heard_instances))
        return "true"
    if verb == "query":
        # A call during a reconnect starts a second one, which can end the client's registrations.
        if await naming.server_health():
            await naming.list_services(nacos.ListServiceParam())
        return "true"
    if verb == "join":
        joining = nacos.RegisterInstanceParam(service_name=name, ip=ip, port=80)
        return str(await naming.register_instance(joining)).lower()
    leaving = nacos.DeregisterInstanceParam(service_name=name, ip=ip, port=80)
    return str(await naming.deregister_instance(leaving)).lower()


async def main() -> None:
    options = (nacos.ClientConfigBuilder().server_address(os.environ["NACOS_SERVERS"])
               .username(os.environ["NACOS_USER"]).password(os.environ["NACOS_PASSWORD"])
               .cache_dir(os.path.abspath("cache")).log_dir(os.path.abspath("logs")).build())
    # A read must come from a server, or fail.
    options.disable_use_config_cache = True
    service = await nacos.NacosConfigService.create_config_service(options)
    naming = None
    while line := await asyncio.to_thread(sys.stdin.readline):
        words = [bytes.fromhex(word).decode() for word in line.split("\t")]
        try:
            if words[0] in ("join", "leave", "query", "subscribe"):
                naming = naming or await nacos.NacosNamingService.create_naming_service(options)
                say("ok", await run_naming(naming, *words))
            else:
                say("ok", await run(service, *words))
        # The client cancels the calls that are under way when it reconnects.
        except (nacos.NacosException, asyncio.CancelledError) as error:
            say("error", str(error))
    await service.shutdown()


if __name__ == "__main__":
    asyncio.run(main())
