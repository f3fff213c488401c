package charttest

import (
	"cmp"
	"regexp"
	"slices"
)

// object has the fields that the tests read, of all kinds of Kubernetes objects.
type object struct {
	Kind     string
	Metadata struct {
		Name, UID, DeletionTimestamp string
		Labels, Annotations          map[string]string
	}
	Data map[string]string
	Spec struct {
		podSpec
		Template    *object
		JobTemplate *object

		PodManagementPolicy      string
		Selector                 map[string]any
		PublishNotReadyAddresses bool
		Ports                    []servicePort
		Ingress                  []ingressRule
		Resources                struct{ Requests struct{ Storage string } }
		VolumeName               string
	}
	Status struct {
		Phase, PodIP, HostIP string
		Conditions           []condition

		Succeeded, Failed, DisruptionsAllowed, ReadyReplicas int
	}
	fields map[string]any // the whole object, if it was rendered
}

type servicePort struct {
	Port, TargetPort, NodePort int
	Protocol                   string
}

type condition struct{ Type, Status string }

type podSpec struct {
	NodeName, Hostname, Subdomain, RestartPolicy, ServiceAccountName string

	SecurityContext            struct{ RunAsUser, FSGroup int }
	InitContainers, Containers []container
	Volumes                    []volume
}

type container struct {
	Name, Image   string
	Command, Args []string
	Env           []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef        struct{ FieldPath string }
			ConfigMapKeyRef struct{ Name, Key string }
		}
	}
	VolumeMounts []struct {
		Name, MountPath string
		ReadOnly        bool
	}
	ReadinessProbe *struct {
		HTTPGet struct {
			Path string
			Port int
		}
	}
}

type volume struct {
	Name                  string
	PersistentVolumeClaim *struct{ ClaimName string }
	ConfigMap             *struct{ Name string }
	Secret                *struct {
		SecretName  string
		DefaultMode uint32
		Items       []item
	}
	Projected *struct {
		Sources []struct {
			ServiceAccountToken *item
			ConfigMap           *struct {
				Name  string
				Items []item
			}
		}
	}
}

type item struct{ Key, Path string }

// pod returns the pod, or pod template, of an object, or nil if it has none.
func (o *object) pod() *object {
	switch {
	case o.Spec.JobTemplate != nil:
		return o.Spec.JobTemplate.pod()
	case o.Spec.Template != nil:
		return o.Spec.Template
	case o.Kind == "Pod":
		return o
	}
	return nil
}

func (o *object) ready() bool {
	return o.Metadata.DeletionTimestamp == "" && slices.Contains(o.Status.Conditions, condition{"Ready", "True"})
}

// selects reports whether a Service's selector matches a pod.
func (o *object) selects(pod *object) bool {
	for label, value := range o.Spec.Selector {
		if pod.Metadata.Labels[label] != value {
			return false
		}
	}
	return len(o.Spec.Selector) > 0
}

var reference = regexp.MustCompile(`\$\(\w+\)`)

// resolve returns a container's arguments and environment as the kubelet computes them. configMap
// returns the data of a ConfigMap.
func (c container) resolve(pod *object, configMap func(name string) map[string]string) (args, env []string) {
	fields := map[string]string{
		"metadata.name": pod.Metadata.Name, "spec.nodeName": pod.Spec.NodeName,
		"status.podIP": pod.Status.PodIP, "status.hostIP": cmp.Or(pod.Status.HostIP, "127.0.0.1"),
	}
	for label, value := range pod.Metadata.Labels {
		fields["metadata.labels['"+label+"']"] = value
	}
	values := map[string]string{}
	expand := func(text string) string {
		return reference.ReplaceAllStringFunc(text, func(r string) string {
			if value, ok := values[r]; ok {
				return value
			}
			return r
		})
	}
	for _, v := range c.Env {
		value := expand(v.Value)
		if path := v.ValueFrom.FieldRef.FieldPath; path != "" {
			value = fields[path]
		} else if ref := v.ValueFrom.ConfigMapKeyRef; ref.Name != "" {
			value = configMap(ref.Name)[ref.Key]
		}
		values["$("+v.Name+")"] = value
		env = append(env, v.Name+"="+value)
	}
	for _, arg := range c.Args {
		args = append(args, expand(arg))
	}
	return args, env
}
