// SPDX-License-Identifier: Apache-2.0

package surface

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// protoItems lists the fields, enum values and RPCs that protoc finds in the folder proto.
func protoItems(source string) ([]string, error) {
	files, err := filesBelow(source, "proto", ".proto")
	if err != nil {
		return nil, err
	}
	protoc := exec.Command("protoc", append([]string{"-I.", "-o/dev/stdout"}, files...)...)
	protoc.Dir, protoc.Stderr = source, os.Stderr
	output, err := protoc.Output()
	if err != nil {
		return nil, fmt.Errorf("protoc: %w", err)
	}
	var set descriptorpb.FileDescriptorSet
	if err := proto.Unmarshal(output, &set); err != nil {
		return nil, err
	}
	var items []string
	for _, file := range set.File {
		items = append(items, typeItems(file.GetPackage(), file.MessageType, file.EnumType)...)
		for _, service := range file.Service {
			for _, method := range service.Method {
				items = append(items, fmt.Sprintf("rpc %s.%s.%s %s -> %s", file.GetPackage(),
					service.GetName(), method.GetName(),
					argument(method.GetClientStreaming(), method.GetInputType()),
					argument(method.GetServerStreaming(), method.GetOutputType())))
			}
		}
	}
	return items, nil
}

func argument(stream bool, name string) string {
	if stream {
		return "stream " + name[1:]
	}
	return name[1:]
}

func typeItems(scope string, messages []*descriptorpb.DescriptorProto,
	enums []*descriptorpb.EnumDescriptorProto) []string {
	var items []string
	for _, enum := range enums {
		for _, value := range enum.Value {
			items = append(items, fmt.Sprintf("enum %s.%s.%s %d", scope, enum.GetName(),
				value.GetName(), value.GetNumber()))
		}
	}
	for _, message := range messages {
		name := scope + "." + message.GetName()
		items = append(items, typeItems(name, message.NestedType, message.EnumType)...)
		for _, field := range message.Field {
			kind := strings.TrimPrefix(field.GetTypeName(), ".")
			if kind == "" {
				kind = strings.ToLower(strings.TrimPrefix(field.GetType().String(), "TYPE_"))
			}
			if field.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REPEATED {
				kind = "repeated " + kind
			}
			items = append(items, fmt.Sprintf("field %s.%s %d %s", name, field.GetName(),
				field.GetNumber(), kind))
		}
	}
	return items
}

// filesBelow returns paths that are relative to `source`.
func filesBelow(source, folder, suffix string) ([]string, error) {
	var files []string
	err := filepath.WalkDir(filepath.Join(source, folder),
		func(path string, _ os.DirEntry, err error) error {
			if err == nil && strings.HasSuffix(path, suffix) {
				path, err = filepath.Rel(source, path)
				files = append(files, path)
			}
			return err
		})
	return files, err
}
