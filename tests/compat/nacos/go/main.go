// SPDX-License-Identifier: Apache-2.0

// Runs the commands of tests/go/nacos/clients with nacos-sdk-go, which uses gRPC.
package main

import (
	"bufio"
	"encoding/hex"
	"fmt"
	"log"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/nacos-group/nacos-sdk-go/v2/clients"
	"github.com/nacos-group/nacos-sdk-go/v2/clients/config_client"
	"github.com/nacos-group/nacos-sdk-go/v2/clients/naming_client"
	"github.com/nacos-group/nacos-sdk-go/v2/common/constant"
	"github.com/nacos-group/nacos-sdk-go/v2/model"
	"github.com/nacos-group/nacos-sdk-go/v2/vo"
)

func options() vo.NacosClientParam {
	options := vo.NacosClientParam{ClientConfig: &constant.ClientConfig{
		Username: os.Getenv("NACOS_USER"), Password: os.Getenv("NACOS_PASSWORD"),
		CacheDir: "cache", LogDir: "logs", AppendToStdout: true, LogLevel: "warn",
		// A read must come from a server, or fail.
		DisableUseSnapShot: true, NotLoadCacheAtStart: true, UpdateCacheWhenEmpty: true,
	}}
	for server := range strings.SplitSeq(os.Getenv("NACOS_SERVERS"), ",") {
		address := netip.MustParseAddrPort(server)
		options.ServerConfigs = append(options.ServerConfigs,
			*constant.NewServerConfig(address.Addr().String(), uint64(address.Port())))
	}
	return options
}

var naming = sync.OnceValue(func() naming_client.INamingClient {
	client, err := clients.NewNamingClient(options())
	if err != nil {
		log.Fatal(err)
	}
	return client
})

func say(kind string, text any) { fmt.Printf("%s\t%x\n", kind, fmt.Sprint(text)) }

func sayInstances(instances []model.Instance, _ error) {
	var addresses []string
	for _, instance := range instances {
		addresses = append(addresses, instance.Ip)
	}
	slices.Sort(addresses)
	say("instances", strings.Join(addresses, " "))
}

func run(configs config_client.IConfigClient, verb, name, content, md5 string) (any, error) {
	config := vo.ConfigParam{DataId: name, Group: "DEFAULT_GROUP", Content: content, CasMd5: md5}
	switch verb {
	case "get":
		return configs.GetConfig(config)
	case "publish", "cas":
		return configs.PublishConfig(config)
	case "remove":
		return configs.DeleteConfig(config)
	case "listen":
		config.OnChange = func(_, _, _, content string) { say("heard", content) }
		return true, configs.ListenConfig(config)
	case "register", "join":
		return naming().RegisterInstance(vo.RegisterInstanceParam{ServiceName: name, Ip: content,
			Port: 80, Weight: 1, Enable: true, Healthy: true, Ephemeral: verb == "join"})
	case "deregister", "leave":
		return naming().DeregisterInstance(vo.DeregisterInstanceParam{ServiceName: name, Ip: content,
			Port: 80, Ephemeral: verb == "leave"})
	case "subscribe":
		return true, naming().Subscribe(
			&vo.SubscribeParam{ServiceName: name, SubscribeCallback: sayInstances})
	}
	return nil, fmt.Errorf("unknown command %s", verb)
}

func main() {
	configs, err := clients.NewConfigClient(options())
	if err != nil {
		log.Fatal(err)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var words [4]string
		for i, word := range strings.Split(lines.Text(), "\t") {
			decoded, err := hex.DecodeString(word)
			if err != nil {
				log.Fatal(err)
			}
			words[i] = string(decoded)
		}
		if result, err := run(configs, words[0], words[1], words[2], words[3]); err != nil {
			say("error", err)
		} else {
			say("ok", result)
		}
	}
}
