# Runs `dengine recover` on the volume of one stopped pod of the Helm chart. For the steps, see "Recover from one volume" in README.md.
# If the StatefulSet is not named "dengine", change claimName below.
apiVersion: v1
kind: ConfigMap
metadata: { name: dengine-recover }
data:
  # This file is never used to start a node, so its addresses do not matter.
  dengine.toml: |
    [cluster]
    node_id = NUMBER
    listen_address = "127.0.0.1:9081"
    initial_cluster = [{ id = NUMBER, address = "127.0.0.1:9081" }]
---
apiVersion: v1
kind: Pod
metadata: { name: dengine-recover }
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext:
    runAsNonRoot: true
    fsGroup: 1654
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: recover
      image: IMAGE
      args: [recover, --config, /etc/dengine/dengine.toml, --yes]
      workingDir: /var/lib/dengine
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: data, mountPath: /var/lib/dengine }
        - { name: config, mountPath: /etc/dengine }
        - { name: tmp, mountPath: /tmp }
  volumes:
    - { name: data, persistentVolumeClaim: { claimName: data-dengine-NUMBER } }
    - { name: config, configMap: { name: dengine-recover } }
    - { name: tmp, emptyDir: {} }
