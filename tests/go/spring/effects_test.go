// SPDX-License-Identifier: Apache-2.0

package spring

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"datum.dev/tests/configuration/rig"
	"datum.dev/tests/must"
)

// A type, a new object, and a statement that gives the object o the value v, or only looks at it.
var effectStores = [][3]string{
	{"List<String>", "new ArrayList<>()", "o.add(v)"},
	{"List<String>", "new ArrayList<>()", "Collections.addAll(o, v)"},
	{"List<String>", "new ArrayList<>()", "List.of(v).forEach(o::add)"},
	{"List<String>", "new ArrayList<>()", "new ArrayList<>(o).add(v)"},
	{"List<String>", "new ArrayList<>()", "o.stream().collect(Collectors.toList()).add(v)"},
	{"Map<String, String>", "new TreeMap<>()", `o.merge("a", v, String::concat)`},
	{"Map<String, String>", "new TreeMap<>()", `o.getOrDefault("a", v).replace("a", v)`},
	{"Map<String, Box>", `Map.of("a", new Box())`, `o.get("a").text = v`},
	{"Map<String, Box>", `Map.of("a", new Box())`, "o.forEach((key, box) -> box.remember(v))"},
	{"String[]", "new String[1]", "o[(int) (1L * v.length() / 9.0)] = v"},
	{"String[]", "new String[1]", "Arrays.fill(o, v)"},
	{"StringBuilder", "new StringBuilder()", "o.append(v)"},
	{"AtomicReference<String>", "new AtomicReference<>()", "o.getAndSet(v)"},
	{"Box", "new Box()", "o.self().remember(v)"},
	{"Box", "new Box()", "o.copy().remember(v)"},
}

// The ways from a method to the statement S on the object PLACE.
var effectRoutes = []string{
	"var o = PLACE; S;",
	"T o = v.isEmpty() ? null : PLACE; try { throw new Error(); } catch (Error e) { S; }",
	"near(PLACE, v); } void near(T o, String v) { far(0L, o, v); } static void far(long n, T o, String v) { S;",
	"var o = PLACE; new Runnable() { public void run() { S; } }.run();",
	"var o = PLACE; Optional.of(v).ifPresent(it -> { S; });",
	"new Wrap(PLACE).use(v); } record Wrap(T o) { void use(String v) { S; }",
}

// The starter must say that a method keeps its value exactly if a run of the method does.
func compareEffectsWithRuns(t *testing.T) {
	t.Parallel()
	var cases strings.Builder
	count := 0
	for _, store := range effectStores {
		for _, route := range effectRoutes {
			for _, place := range []string{"own", "shared", "make()"} {
				body := strings.NewReplacer("T ", store[0]+" ", "PLACE", place, "S;", store[2]+";").Replace(route)
				fmt.Fprintf(&cases, `static class Case%d implements Case { %[2]s own = make(); static %[2]s shared = make();
					static %[2]s make() { return %s; } public void call(String v) { %s }
					public String toString() { return Arrays.deepToString(new Object[] {own, shared, %[4]q}); } }
					`, count, store[0], store[1], body)
				count++
			}
		}
	}
	project := t.TempDir()
	must.Succeed(t, os.WriteFile(project+"/Runs.java", fmt.Appendf(nil, `package dev.datum.spring;
		import java.util.*; import java.util.concurrent.atomic.*; import java.util.stream.*;
		public class Runs {
			interface Case { void call(String v); }
			static class Box {
				String text; void remember(String v) { text = v; } Box self() { return this; }
				Box copy() { Box other = new Box(); other.text = text; return other; }
				public String toString() { return text; }
			}
			%s
			public static void main(String[] none) throws Exception {
				int wrong = 0;
				for (int i = 0; i < %d; i++) {
					Case one = (Case) Class.forName("dev.datum.spring.Runs$Case" + i).getDeclaredConstructor().newInstance();
					one.call("kept");
					if (Caches.mayKeep(one.getClass(), "call") != one.toString().contains("kept")) {
						System.out.println(++wrong + " is misjudged: " + one);
					}
				}
				System.exit(Math.min(wrong, 1));
			}
		}`, cases.String(), count), 0o600))
	rig.Shell(t, project, fmt.Sprintf("export CLASSPATH='.:%s/lib/*'; javac -proc:none -d . Runs.java; java dev.datum.spring.Runs", springProject(t)))
}
