// Command cel rewrites the files of src/cel that come from the CEL environment of device selectors: the signatures in
// declarations.txt, and the result of each expression in tests/*.jsonl. To add a case, append a line with "expr" and "on".
//
//	go -C tests/peer run ./cel ../../src/cel
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/google/cel-go/common/types"
	dracel "k8s.io/dynamic-resource-allocation/cel"
)

// A selectorCase is a line of a results file.
type selectorCase struct {
	Expression string `json:"expr"`
	// The line of the device in devices.jsonl, from 0.
	Device int `json:"on"`
	// Whether DRAListTypeAttributes is enabled.
	Lists bool `json:"lists,omitempty"`

	CompileError string  `json:"compileError,omitempty"`
	Error        string  `json:"error,omitempty"`
	Match        *bool   `json:"match,omitempty"`
	Cost         *uint64 `json:"cost,omitempty"`
}

// The names in declarations.txt of the types whose own names have dots.
var shortTypeNames = map[string]string{
	"google.protobuf.Duration":               "duration",
	"google.protobuf.Timestamp":              "timestamp",
	"kubernetes.NamedFormat":                 "format",
	"kubernetes.Quantity":                    "quantity",
	"kubernetes.Semver":                      "semver",
	"kubernetes.URL":                         "url",
	"kubernetes.authorization.Authorizer":    "authorizer",
	"kubernetes.authorization.Decision":      "decision",
	"kubernetes.authorization.GroupCheck":    "group_check",
	"kubernetes.authorization.PathCheck":     "path_check",
	"kubernetes.authorization.ResourceCheck": "resource_check",
	"net.CIDR":                               "cidr",
	"net.IP":                                 "ip",
	"optional_type":                          "optional",
}

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: cel DIRECTORY")
	}
	directory := os.Args[1]

	check(os.WriteFile(filepath.Join(directory, "declarations.txt"), declarations(), 0o644))

	var devices []dracel.Device
	for _, line := range readLines(filepath.Join(directory, "tests/devices.jsonl")) {
		var device dracel.Device
		check(json.Unmarshal(line, &device))
		devices = append(devices, device)
	}
	for _, name := range []string{"results.jsonl", "generated_results.jsonl", "libraries.jsonl"} {
		rewriteResults(filepath.Join(directory, "tests", name), devices)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal("error: ", err)
	}
}

func readLines(path string) [][]byte {
	text, err := os.ReadFile(path)
	check(err)
	return slices.Collect(bytes.Lines(text))
}

func compile(expression string, lists bool) dracel.CompilationResult {
	features := dracel.Features{EnableConsumableCapacity: true, EnableListTypeAttributes: lists}
	return dracel.GetCompiler(features).CompileCELExpression(expression, dracel.Options{DisableCostEstimation: true})
}

// declarations lists the functions by name. Their overloads keep their order, which decides when several match.
func declarations() []byte {
	functions := compile("true", true).Environment.Functions()

	var text bytes.Buffer
	for _, name := range slices.Sorted(maps.Keys(functions)) {
		if functions[name].IsDeclarationDisabled() {
			continue
		}
		for _, overload := range functions[name].OverloadDecls() {
			arguments := overload.ArgTypes()
			receiver := ""
			if overload.IsMemberFunction() {
				receiver = typeName(arguments[0]) + "."
				arguments = arguments[1:]
			}
			fmt.Fprintf(&text, "%s %s %s(%s) -> %s\n", name, overload.ID(), receiver, typeNames(arguments), typeName(overload.ResultType()))
		}
	}
	return text.Bytes()
}

func typeName(t *types.Type) string {
	name := t.DeclaredTypeName()
	if short, ok := shortTypeNames[name]; ok {
		name = short
	}
	if len(t.Parameters()) == 0 {
		return name
	}
	return name + "(" + typeNames(t.Parameters()) + ")"
}

func typeNames(list []*types.Type) string {
	var names []string
	for _, t := range list {
		names = append(names, typeName(t))
	}
	return strings.Join(names, ", ")
}

// rewriteResults evaluates each case of a file again. A line whose result is the same stays as it is.
func rewriteResults(path string, devices []dracel.Device) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)

	for _, line := range readLines(path) {
		var stored selectorCase
		check(json.Unmarshal(line, &stored))

		if result := evaluate(stored, devices[stored.Device]); reflect.DeepEqual(result, stored) {
			text.Write(line)
		} else {
			check(encoder.Encode(result))
		}
	}
	check(os.WriteFile(path, text.Bytes(), 0o644))
}

func evaluate(input selectorCase, device dracel.Device) selectorCase {
	result := selectorCase{Expression: input.Expression, Device: input.Device, Lists: input.Lists}

	compiled := compile(input.Expression, input.Lists)
	if compiled.Error != nil {
		result.CompileError = compiled.Error.Error()
		return result
	}

	matches, details, err := compiled.DeviceMatches(context.Background(), device)
	if details != nil {
		result.Cost = details.ActualCost()
	}
	if err != nil {
		result.Error = err.Error()
	} else {
		result.Match = &matches
	}
	return result
}
