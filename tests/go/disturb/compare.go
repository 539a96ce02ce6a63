// SPDX-License-Identifier: Apache-2.0

package disturb

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"sync"
	"time"
)

// Options are for Compare. `tools/dev disturb --help` explains them.
type Options struct {
	Datum, Etcd, Programs string
	Only                  *regexp.Regexp
	Rounds, Jobs          int
	Details               bool
}

// Compare prints the report, and fails if that has a finding. For each run, it starts this program
// with the arguments "play" and a Run in JSON. The program must then print the Scores in JSON.
func Compare(options Options) error {
	var rows []row
	var heavy []bool
	for _, c := range cells() {
		if options.Only.MatchString(c.title) {
			rows, heavy = append(rows, row{title: c.title}), append(heavy, c.heavy)
		}
	}
	if rows == nil {
		return fmt.Errorf("no row matches %q", options.Only)
	}
	var mutex sync.Mutex
	var runs sync.WaitGroup
	slots := make(chan bool, options.Jobs)
	start := func(i int, server, binary string, password bool, result *side) {
		weight := 1
		if heavy[i] {
			weight = max(1, options.Jobs/2)
		}
		for range weight {
			slots <- true
		}
		runs.Go(func() {
			name := fmt.Sprintf("the run on %s (password: %t)", server, password)
			scores, err := Run{rows[i].title, binary, options.Programs, password}.inOwnProcess()
			for range weight {
				<-slots
			}
			mutex.Lock()
			defer mutex.Unlock()
			fmt.Fprintf(os.Stderr, "%s %s: %s has ended\n", time.Now().Format(time.TimeOnly), rows[i].title, name)
			if result.add(scores, options.Rounds); err != nil {
				result.failures = append(result.failures, fmt.Sprintf("%s has failed: %v", name, err))
			}
		})
		// A start needs more CPU time than the rest of a run.
		time.Sleep(2 * time.Second)
	}
	for range options.Rounds {
		for i := range rows {
			// A heavy run would starve the others. It runs only beside its counterpart on the other server.
			if heavy[i] != heavy[(i+len(rows)-1)%len(rows)] {
				runs.Wait()
			}
			for _, password := range []bool{false, true} {
				start(i, "Datum", options.Datum, password, &rows[i].datum)
				start(i, "etcd", options.Etcd, password, &rows[i].etcd)
			}
		}
	}
	runs.Wait()
	if !report(os.Stdout, rows, options.Details) {
		return errors.New("the comparison has findings")
	}
	return nil
}

func (r Run) inOwnProcess() (scores Scores, err error) {
	directory, err := os.MkdirTemp("", "datum-disturb-")
	if err != nil {
		return nil, err
	}
	if os.Getenv("DATUM_KEEP_CLUSTERS") == "" {
		defer os.RemoveAll(directory)
	}
	argument, _ := json.Marshal(r)
	var log bytes.Buffer
	command := exec.Command("/proc/self/exe", "play", string(argument))
	command.Env, command.Stderr = append(os.Environ(), "TEST_TMPDIR="+directory), &log
	command.WaitDelay = 10 * time.Second
	Isolate(command)
	output, err := command.Output()
	if err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return nil, fmt.Errorf("%w: %s", err, bytes.TrimSpace(log.Bytes()[max(0, log.Len()-2000):]))
	}
	err = json.Unmarshal(output, &scores)
	return scores, err
}
