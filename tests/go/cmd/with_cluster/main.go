// SPDX-License-Identifier: Apache-2.0

// with_cluster starts a cluster and runs a command. The environment of the command has ENDPOINTS
// (host:port, separated by commas), LEADER, FOLLOWER, and SCHEME (http or https). With -tls it also
// has CACERT, CERT and KEY, which are paths of PEM files for the client. With -users,
// authentication is on, and the users root and app have the password PASSWORD. The exit code is that
// of the command. With -kill, one member after another is killed with kill -9 and restarted. The
// command can also ask for the next kill, by sending SIGUSR1 to the process WITH_CLUSTER_PID.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"datum.dev/tests/launcher"
)

func main() {
	members := flag.Int("members", 3, "number of members")
	server := flag.String("server", os.Getenv(launcher.ServerVariable), "the binary of the server")
	tls := flag.Bool("tls", false, "use TLS, with certificates on both sides")
	flags := flag.String("flags", "", "more flags for the servers, separated by spaces")
	users := flag.Bool("users", false, "turn on authentication")
	pause := flag.Duration("kill", 0, "time between two kills; 0: no kills")
	flag.Usage = func() {
		fmt.Fprintln(flag.CommandLine.Output(), "usage: with_cluster [flags] -- command argument...")
		flag.PrintDefaults()
	}
	flag.Parse()
	if flag.NArg() == 0 || *server == "" {
		flag.Usage()
		os.Exit(2)
	}
	options := launcher.Options{Members: *members, Binary: *server, Flags: strings.Fields(*flags),
		TLS: *tls}
	os.Exit(run(options, *users, *pause, flag.Args()))
}

// killAndRestart kills and restarts the members in turn until `ended` is closed.
func killAndRestart(cluster *launcher.Cluster, pause time.Duration, asked <-chan os.Signal,
	ended <-chan struct{}) error {
	for i := 0; ; i++ {
		var due <-chan time.Time
		if pause > 0 {
			due = time.After(pause)
		}
		select {
		case <-ended:
			return nil
		case <-due:
		case <-asked:
		}
		member := cluster.Member(i % len(cluster.Members))
		if err := member.Kill9(); err != nil {
			return err
		}
		time.Sleep(time.Second)
		if err := member.Restart(); err != nil {
			return err
		}
		fmt.Fprintln(os.Stderr, "with_cluster: killed and restarted", member.Name)
	}
}

// connection returns the variables that say how a client connects.
func connection(cluster *launcher.Cluster) []string {
	endpoints := "ENDPOINTS=" + strings.Join(cluster.Endpoints(), ",")
	files := cluster.Certificates
	if files == nil {
		return []string{endpoints, "SCHEME=http"}
	}
	return []string{endpoints, "SCHEME=https", "CACERT=" + files.CA,
		"CERT=" + files.ClientCertificate, "KEY=" + files.ClientKey}
}

func run(options launcher.Options, users bool, pause time.Duration, arguments []string) int {
	cluster, err := launcher.StartWith(options)
	if err != nil {
		fmt.Fprintln(os.Stderr, "with_cluster:", err)
		return 1
	}
	defer cluster.Close()
	deadline, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	leader, err := cluster.Leader(deadline)
	if err != nil {
		fmt.Fprintln(os.Stderr, "with_cluster:", err)
		return 1
	}
	follower := leader
	if options.Members > 1 {
		if follower, err = cluster.Follower(deadline); err != nil {
			fmt.Fprintln(os.Stderr, "with_cluster:", err)
			return 1
		}
	}
	if users {
		if err := cluster.TurnOnAuthentication(deadline); err != nil {
			fmt.Fprintln(os.Stderr, "with_cluster:", err)
			return 1
		}
	}
	command := exec.Command(arguments[0], arguments[1:]...)
	command.Stdin, command.Stdout, command.Stderr = os.Stdin, os.Stdout, os.Stderr
	command.Env = append(append(os.Environ(), connection(cluster)...),
		"LEADER="+leader.Endpoint(), "FOLLOWER="+follower.Endpoint(),
		fmt.Sprint("WITH_CLUSTER_PID=", os.Getpid()))
	if users {
		command.Env = append(command.Env, "PASSWORD="+launcher.Password)
	}
	ended, killer := make(chan struct{}), make(chan error, 1)
	asked := make(chan os.Signal, 1)
	signal.Notify(asked, syscall.SIGUSR1)
	go func() { killer <- killAndRestart(cluster, pause, asked, ended) }()
	err = command.Run()
	close(ended)
	if killed := <-killer; killed != nil {
		fmt.Fprintln(os.Stderr, "with_cluster:", killed)
		return 1
	}
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		for _, member := range cluster.Members {
			fmt.Fprintf(os.Stderr, "with_cluster: log of %s:\n%s\n", member.Name, member.LogTail(60))
		}
		return max(1, exit.ExitCode())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "with_cluster:", err)
		return 1
	}
	return 0
}
