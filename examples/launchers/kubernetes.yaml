# Three peers of run "demo", each a pod. Needs the image of ./Containerfile, a volume claim
# "bench" (the storage under test), and the key as a secret, which pods see as a file:
#   paceline keygen run.key && kubectl create secret generic paceline-key --from-file=run.key
#   kubectl apply -f kubernetes.yaml && kubectl rollout status statefulset/paceline
# Submit a plan in any pod, which has a peer and the key. Only /tmp is writable there:
#   kubectl exec -i paceline-0 -- sh -c 'cat > /tmp/plan.yaml &&
#     paceline submit /tmp/plan.yaml --run-id demo --agents 3 --out /tmp/results' < plan.yaml
apiVersion: v1
kind: Service
metadata:
  name: paceline
spec:
  # Gives each pod a host name (paceline-0.paceline) before it is ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: paceline }
  ports: [{ name: mesh, port: 4001 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: paceline
spec:
  serviceName: paceline
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: paceline }
  template:
    metadata:
      labels: { app: paceline }
    spec:
      automountServiceAccountToken: false
      securityContext: { runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
      # One peer per host, because two on the same host would compete.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector: { matchLabels: { app: paceline } }
      containers:
        - name: peer
          image: registry.example/paceline:0.2.0
          args:
            - node
            - --run-id=demo
            - --name=$(POD)
            - --listen=0.0.0.0:4001
            - --join=paceline-0.paceline:4001
            - --allow=file:///mnt/bench/
            - --out=/tmp/results
            - --log=json
          env:
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: PACELINE_HOME, value: /opt/paceline }
            - { name: PACELINE_SECRET_FILE, value: /run/paceline/run.key }
          ports: [{ name: mesh, containerPort: 4001 }]
          resources:
            requests: { cpu: "2", memory: 1Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: key, mountPath: /run/paceline, readOnly: true }
            - { name: bench, mountPath: /mnt/bench }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: key
          # 0440: readable by root and by the group of the pod's user.
          secret: { secretName: paceline-key, defaultMode: 288 }
        - name: bench
          persistentVolumeClaim: { claimName: bench }
        - name: tmp
          emptyDir: {}
