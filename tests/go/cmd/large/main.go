// SPDX-License-Identifier: Apache-2.0

// Command large is `tools/dev bench large`.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"datum.dev/tests/launcher"
	"datum.dev/tests/restore/large"
)

var (
	server      = flag.String("server", "", "Datum's server")
	etcd        = flag.String("etcd", "", "also measure this etcd binary")
	gibibytes   = flag.Float64("gib", 2, "the size of all values")
	values      = flag.String("values", "4096,256", "the sizes of a value in bytes, separated by commas")
	only        = flag.String("only", "hashkv,save,restore,restore+start,learner", "jobs, separated by commas")
	cold        = flag.Bool("cold", false, "drop the files from the page cache before each job")
	load        = flag.String("load", "no", "whether clients call during Datum's jobs: no, yes or both")
	otherDisk   = flag.String("other-disk", "", "a directory for the backup and the learner, instead of TMPDIR")
	memoryBytes = flag.Int64("memory-bytes", 1<<30, "Datum's --memory-bytes")
)

// seconds has the time of each row that was printed.
type seconds map[string]float64

func settle(s *large.Subject) error {
	member := s.Cluster.Member(0)
	if err := member.WaitIdle(30 * time.Minute); err != nil {
		return err
	}
	syscall.Sync()
	if *cold {
		// The member may delete a file meanwhile, so errors of dd do not count.
		err := exec.Command("find", s.Cluster.Home(), s.Directory, "-ignore_readdir_race", "-type", "f", "-exec", "dd", "if={}", "iflag=nocache", "count=0", ";").Run()
		if err != nil {
			return err
		}
	}
	// Resets the peak of its memory.
	return os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", member.Pid()), []byte("5"), 0)
}

// measure returns the time of a job, and its other figures as text.
func measure(ctx context.Context, s *large.Subject, job large.Job, loaded bool) (float64, string, error) {
	if job.Name == "save" || job.Name == "learner" {
		_ = os.Remove(s.Backup())
	}
	err := settle(s)
	if err != nil {
		return 0, "", err
	}
	var took, usual, during time.Duration
	var peak int64
	timed := func() (err error) {
		began := time.Now()
		peak, err = job.Run(s, ctx)
		took = time.Since(began)
		return err
	}
	notes := ""
	if !loaded {
		err = timed()
	} else if usual, err = s.P99During(ctx, func() error { time.Sleep(5 * time.Second); return nil }); err == nil {
		during, err = s.P99During(ctx, timed)
		notes = fmt.Sprintf(", p99 %.1f ms (usual %.1f)", 1000*during.Seconds(), 1000*usual.Seconds())
	}
	if file, missing := os.Stat(s.Backup()); job.Name == "save" && missing == nil {
		notes += fmt.Sprintf(", file / live data %.2f", float64(file.Size())/float64(s.LiveBytes()))
	}
	if job.Online {
		own, unknown := s.Cluster.Member(0).Memory("VmHWM")
		peak, err = max(peak, own), errors.Join(err, unknown)
	}
	return took.Seconds(), fmt.Sprintf("peak %d MiB%s", peak>>20, notes), errors.Join(err, s.Tidy(ctx))
}

// measureAll prints a row for each job, with its ratio to the one in `base`.
func measureAll(ctx context.Context, name, binary string, s *large.Subject, loads []bool, base seconds) (all seconds, err error) {
	s.Flags = append(s.Flags, fmt.Sprint("--quota-backend-bytes=", 1<<40))
	if s.Etcdctl, err = launcher.Stock("etcdctl"); err != nil {
		return nil, err
	}
	if s.Directory, err = os.MkdirTemp(*otherDisk, "datum-large-"); err != nil {
		return nil, err
	}
	defer os.RemoveAll(s.Directory)
	if s.Cluster, err = launcher.Start(1, binary, s.Flags...); err != nil {
		return nil, err
	}
	defer s.Cluster.Close()
	if s.Client, err = s.Cluster.Member(0).Connect(); err != nil {
		return nil, err
	}
	defer s.Client.Close()
	if err := errors.Join(s.Fill(ctx), s.Age(ctx, 10*time.Second)); err != nil {
		return nil, err
	}
	all = seconds{}
	for _, loaded := range loads {
		for _, job := range large.Jobs {
			if !slices.Contains(strings.Split(*only, ","), job.Name) || loaded && !job.Online {
				continue
			}
			row, ratio, notes := job.Name, "", ""
			if loaded {
				row += " under load"
			}
			if all[row], notes, err = measure(ctx, s, job, loaded); err != nil {
				return nil, fmt.Errorf("%s of %s: %w", row, name, err)
			}
			if base[row] != 0 {
				ratio = fmt.Sprintf("%.2f", all[row]/base[row])
			}
			fmt.Printf("%6d  %-6s %-19s %7.2f %8s  %s\n", s.ValueBytes, name, row, all[row], ratio, notes)
		}
	}
	return all, nil
}

var modes = map[string][]bool{"no": {false}, "yes": {true}, "both": {false, true}}

func compare(ctx context.Context, valueBytes int) error {
	store := large.Store{Keys: max(1, int(*gibibytes*(1<<30))/valueBytes), ValueBytes: valueBytes}
	var base seconds
	if *etcd != "" {
		etcdutl, err := launcher.Stock("etcdutl")
		if err == nil {
			base, err = measureAll(ctx, "etcd", *etcd, &large.Subject{Store: store, Restorer: etcdutl}, modes["no"], nil)
		}
		if err != nil {
			return err
		}
	}
	_, err := measureAll(ctx, "datum", *server, &large.Subject{Store: store, Restorer: launcher.DatumctlBinary(),
		Flags: []string{fmt.Sprint("--memory-bytes=", *memoryBytes)}}, modes[*load], base)
	return err
}

func main() {
	log.SetFlags(0)
	flag.Parse()
	if modes[*load] == nil {
		log.Fatal("--load must be no, yes or both")
	}
	for name := range strings.SplitSeq(*only, ",") {
		if !slices.ContainsFunc(large.Jobs, func(job large.Job) bool { return job.Name == name }) {
			log.Fatalf("--only: there is no job %q", name)
		}
	}
	if strings.Contains(*only, "restore") {
		*only += ",save"
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	fmt.Printf("%6s  %-6s %-19s %7s %8s\n", "value", "server", "job", "seconds", "of etcd")
	for text := range strings.SplitSeq(*values, ",") {
		valueBytes, err := strconv.Atoi(text)
		// A hundred values must fit into one request.
		if err != nil || valueBytes < 1 || valueBytes > 15_000 {
			log.Fatalf("--values: %q is no number from 1 to 15000", text)
		}
		if err := compare(ctx, valueBytes); err != nil {
			log.Fatal(err)
		}
	}
}
