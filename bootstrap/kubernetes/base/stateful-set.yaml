apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kairos
spec:
  serviceName: kairos
  replicas: 3
  # After a power cut none is ready before a majority runs: they must not wait for each other.
  podManagementPolicy: Parallel
  template:
    metadata:
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '9464'
    spec:
      # The preStop hook may take two minutes of this time.
      terminationGracePeriodSeconds: 150
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        # Kairos refuses a key that its group can read, as it would be after a change of every file.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: kairos }
      containers:
        - name: kairos
          image: kairos-mesh
          # With the tag `latest`, the default would pull even an image that was loaded into the cluster.
          imagePullPolicy: IfNotPresent
          command: [sh, -c]
          args:
            - |
              # The first process gets only the signals that it traps, and a shell acts on them only while it waits.
              trap exit TERM
              if [ ! -e "$KAIROS_PATH/genesis" ]; then
                if [ "$POD" = "$FOUNDER" ]; then kairos init --name "$POD" --profile server
                else
                  until [ -s /ticket/ticket ]; do echo "$POD waits for the secret kairos-ticket"; sleep 5; done
                  kairos join "$(cat /ticket/ticket)" --name "$POD" --profile server
                fi &
                wait $! || exit
              fi
              exec kairos run
          env:
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: FOUNDER, value: '' }
            # The volume's own directory belongs to root.
            - { name: KAIROS_PATH, value: /data/node }
            - { name: KAIROS_NETWORK_ANNOUNCE, value: /dns4/$(POD).kairos/tcp/18789 }
            - { name: KAIROS_MONITORING_HOST, value: 0.0.0.0 }
            - { name: KAIROS_MONITORING_PORT, value: '9464' }
          ports:
            - { name: mesh, containerPort: 18789 }
            - { name: monitoring, containerPort: 9464 }
          lifecycle:
            # Kubernetes stops the pod when the hook has ended, whatever its exit code.
            preStop:
              exec:
                command: [sh, -c, '[ ! -e "$KAIROS_PATH/api" ] || kairos stable --without "$POD" --wait --timeout 2m']
          startupProbe:
            httpGet: { path: /healthz, port: monitoring }
            periodSeconds: 5
            failureThreshold: 360
          readinessProbe:
            httpGet: { path: /readyz, port: monitoring }
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: /healthz, port: monitoring }
            periodSeconds: 20
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            requests: { cpu: 250m, memory: 256Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: ticket, mountPath: /ticket, readOnly: true }
      volumes:
        - name: ticket
          secret: { secretName: kairos-ticket, optional: true }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
