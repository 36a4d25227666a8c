# Runs sweep {name} in {of} parts as a Job (Kubernetes 1.29 or later). Save this as {name}.yaml.
#
# 1. From a checkout of Laggard, build an image with the recorder and etcd, and push it to your registry:
#        make images
#        printf 'FROM laggard/tools\nCOPY --from=laggard/etcd /usr/local/bin/etcd /usr/local/bin/\n' |
#            docker build --tag registry.example/laggard:1 -
#        docker push registry.example/laggard:1
# 2. Below, set `image` to that image and `claimName` to a ReadWriteMany PersistentVolumeClaim for the results.
# 3. kubectl apply --filename {name}.yaml
#
# Interrupted parts resume automatically. If the Job reaches its retry limit, restart the unfinished parts with:
#        kubectl replace --force --filename {name}.yaml
{config_map}apiVersion: batch/v1
kind: Job
metadata:
  name: {job}
spec:
  completionMode: Indexed
  completions: {of}
  parallelism: {of}
  backoffLimitPerIndex: 5
  template:
    metadata:
      labels:
        app: laggard
    spec:
      restartPolicy: Never
      # Run at most one part per node; the other parts wait.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels:
                app: laggard
      containers:
      - name: recorder
        image: registry.example/laggard:1
        workingDir: {folder}
        command: {command}
        # The recorder creates namespaces and mounts /proc in them. Without privileges this needs `procMount: Unmasked` and
        # `hostUsers: false`, which is incompatible with NFS volumes.
        securityContext:
          privileged: true
        # One CPU per member. No limits are set, because CPU throttling would distort the results.
        resources:
          requests:
            cpu: {members}
        volumeMounts:
        - {{name: results, mountPath: {results}}}
        - {{name: data, mountPath: {data}}}
        - {{name: machine-id, mountPath: /etc/machine-id, readOnly: true}}
{plan_mount}      volumes:
      - {{name: results, persistentVolumeClaim: {{claimName: results}}}}
      - {{name: data, emptyDir: {{}}}}
      # Identifies the node: a part that resumes on a different node restarts its unfinished repeat.
      - {{name: machine-id, hostPath: {{path: /etc/machine-id, type: File}}}}
{plan_volume}
